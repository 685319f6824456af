//go:build rig

package compat_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
)

// keys is how many keys the values 0, 1, 2, ... are spread over: that of v is v modulo keys.
const keys = 16

// position is where a record is.
type position struct {
	partition int32
	offset    int64
}

// marker says how a transaction ended; a record of a client is none.
type marker int

const (
	noMarker marker = iota
	abortMarker
	commitMarker
)

// entry is a record or a marker as a reader got it.
type entry struct {
	position
	producer int64
	marker   marker
	value    string
	// tentative: the member of a group that read it was not told that its offset is committed, so it may come again.
	tentative bool
}

// outcomes are the transactions of a topic as its markers tell them, whatever the broker tells readers.
type outcomes struct {
	committed       map[position]bool
	commits, aborts int // markers that end at least one record
	open            int // records without a marker
}

// outcomesOf takes everything that a topic holds, each partition in its order.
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

// findings are the values that a reader of committed records must not have got as it did.
//
// A torn transaction is among them: where the offsets of its input are committed, its aborted records
// are lost, and where they are not, its committed records are doubled.
type findings struct {
	lost, doubled []string
	uncommitted   []string // read, although no commit marker follows
	foreign       []string // never sent
}

// judge compares what was read with the values below sent.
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

// err is nil if nothing was found.
func (f findings) err() error {
	if len(f.lost)+len(f.doubled)+len(f.uncommitted)+len(f.foreign) == 0 {
		return nil
	}
	some := func(all []string) string { return fmt.Sprintf("%d %q", len(all), all[:min(len(all), 5)]) }
	return fmt.Errorf("lost: %s, doubled: %s, read although not committed: %s, never sent: %s",
		some(f.lost), some(f.doubled), some(f.uncommitted), some(f.foreign))
}

// inOrder is nil if one reader got the values of each key in the order in which they were sent.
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

// TestExactJudge shows the judge a transaction that is aborted and then repeated, and each way to get it wrong.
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
