//go:build rig

package compat_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
)

// keys is the number of record keys. The value v has the key v modulo keys.
const keys = 16

// position is the partition and offset of a record.
type position struct {
	partition int32
	offset    int64
}

// marker is the type of a transaction marker. A client's record has noMarker.
type marker int

const (
	noMarker marker = iota
	abortMarker
	commitMarker
)

// entry is a record or a transaction marker as a consumer received it.
type entry struct {
	position
	producer int64
	marker   marker
	value    string
	// tentative is true if the group member that read the record has no confirmed offset commit for it, so the
	// record may be delivered again.
	tentative bool
}

// outcomes are the results of a topic's transactions, derived from the markers and not from what the broker returns
// to read_committed consumers.
type outcomes struct {
	committed       map[position]bool
	commits, aborts int // These count the markers that end at least one record.
	open            int // number of records without a marker
}

// outcomesOf derives the transaction outcomes from all entries of a topic. Each partition's entries must be in
// offset order.
func outcomesOf(log []entry) outcomes {
	type writer struct {
		partition int32
		producer  int64
	}
	o, open := outcomes{committed: map[position]bool{}}, map[writer][]position{}
	for _, e := range log {
		w := writer{e.partition, e.producer}
		switch {
		case e.marker == noMarker:
			open[w] = append(open[w], e.position)
			continue
		case len(open[w]) == 0:
		case e.marker == abortMarker:
			o.aborts++
		default:
			o.commits++
			for _, at := range open[w] {
				o.committed[at] = true
			}
		}
		delete(open, w)
	}
	for _, records := range open {
		o.open += len(records)
	}
	return o
}

// findings are the values that a read_committed consumer missed or wrongly received.
//
// A partly committed transaction shows up here too. If its input offsets are committed, its aborted records are
// lost. Otherwise its committed records are doubled.
type findings struct {
	lost, doubled []string
	uncommitted   []string // read, although no commit marker follows the record
	foreign       []string // read, but never produced
}

// judge compares the entries in `read` with the produced values, which are 0 to sent-1.
func judge(o outcomes, read []entry, sent int) findings {
	var f findings
	seen, kept := map[int]bool{}, map[int]bool{}
	for _, e := range read {
		v, err := strconv.Atoi(e.value)
		where := fmt.Sprintf("%s at %d/%d", e.value, e.partition, e.offset)
		switch {
		case e.marker != noMarker:
		case err != nil || v < 0 || v >= sent:
			f.foreign = append(f.foreign, where)
		case !o.committed[e.position]:
			f.uncommitted = append(f.uncommitted, where)
		case e.tentative:
			seen[v] = true
		case kept[v]:
			f.doubled = append(f.doubled, where)
		default:
			seen[v], kept[v] = true, true
		}
	}
	for v := range sent {
		if !seen[v] {
			f.lost = append(f.lost, strconv.Itoa(v))
		}
	}
	return f
}

// err returns an error that summarizes the findings, or nil if there are none.
func (f findings) err() error {
	if len(f.lost)+len(f.doubled)+len(f.uncommitted)+len(f.foreign) == 0 {
		return nil
	}
	some := func(all []string) string { return fmt.Sprintf("%d %q", len(all), all[:min(len(all), 5)]) }
	return fmt.Errorf("lost: %s, doubled: %s, read although not committed: %s, never sent: %s",
		some(f.lost), some(f.doubled), some(f.uncommitted), some(f.foreign))
}

// inOrder returns an error unless the consumer received the values of each key in the order in which they were
// produced.
func inOrder(read []entry) error {
	last := map[int]int{}
	for _, e := range read {
		v, err := strconv.Atoi(e.value)
		if e.marker != noMarker || err != nil {
			continue
		}
		if v < last[v%keys] {
			return fmt.Errorf("value %d at %d/%d comes after %d, which has the same key", v, e.partition, e.offset, last[v%keys])
		}
		last[v%keys] = v
	}
	return nil
}

// The judge function gets a transaction that is aborted and then repeated, and must detect each way of reading it
// wrongly.
func TestExactJudge(t *testing.T) {
	log := []entry{
		0: {position: position{0, 0}, value: "0"}, 1: {position: position{0, 1}, marker: abortMarker},
		2: {position: position{1, 0}, value: "1"}, 3: {position: position{1, 1}, marker: abortMarker},
		4: {position: position{0, 2}, value: "0"}, 5: {position: position{0, 3}, marker: commitMarker},
		6: {position: position{1, 2}, value: "1"}, 7: {position: position{1, 3}, marker: commitMarker},
		8: {position: position{1, 4}, value: "1", producer: 7}, 9: {position: position{1, 5}, marker: commitMarker},
	}
	if o := outcomesOf(log); o.commits != 2 || o.aborts != 2 || o.open != 1 {
		t.Errorf("the outcomes are %+v", o)
	}
	ended := func(at int, m marker) []entry {
		torn := slices.Clone(log)
		torn[at].marker = m
		return torn
	}
	unsure := log[6]
	unsure.tentative = true
	for name, c := range map[string]struct {
		log, read []entry
		want      [4]int // lost, doubled, uncommitted, foreign
	}{
		"exact":                       {log, log[4:8], [4]int{}},
		"a torn commit":               {ended(7, abortMarker), log[4:6], [4]int{1, 0, 0, 0}},
		"a torn abort":                {ended(3, commitMarker), log[2:8], [4]int{0, 1, 0, 0}},
		"aborted in place of its own": {log, log[2:6], [4]int{1, 0, 1, 0}},
		"open":                        {log, log[4:], [4]int{0, 0, 1, 0}},
		"never sent":                  {log, []entry{log[4], log[6], {value: "2"}}, [4]int{0, 0, 0, 1}},
		"again after a commit":        {log, []entry{log[4], log[6], log[6]}, [4]int{0, 1, 0, 0}},
		"again after a failed commit": {log, []entry{log[4], unsure, log[6]}, [4]int{}},
	} {
		f := judge(outcomesOf(c.log), c.read, 2)
		got := [4]int{len(f.lost), len(f.doubled), len(f.uncommitted), len(f.foreign)}
		if got != c.want || (f.err() == nil) != (got == [4]int{}) {
			t.Errorf("%s: %v (%v), want %v", name, got, f.err(), c.want)
		}
	}
	if inOrder([]entry{{value: "1"}, {value: "0"}, {value: "16"}}) != nil || inOrder([]entry{{value: "16"}, {value: "0"}}) == nil {
		t.Error("order is judged within a key, and only there")
	}
}
