package group

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// missedRig is a rig whose catalog has the topic t, the topic that commitRequest uses.
type missedRig struct {
	*rig
	topics fakeCatalog
	// mutate lets a mutant alter a removal notice before the state machine receives it.
	mutate func(*Machine, *wire.TellRemovalsRequestRemoval)
}

var missedTopic = kafka.TopicID{1}

func newMissedRig(t testing.TB) *missedRig {
	topics, s := fakeCatalog{missedTopic: {Name: "t"}}, testSettings()
	s.Catalog = func() Catalog { return topics }
	return &missedRig{rig: newRig(t, s), topics: topics, mutate: func(*Machine, *wire.TellRemovalsRequestRemoval) {}}
}

// coded applies effects whose reply is an error code, and returns that code.
func (r *missedRig) coded(e Effects) kafka.ErrorCode {
	code, _ := e.Replies[0].Response.(kafka.ErrorCode)
	e.Replies = nil
	r.take(e)
	return code
}

func (r *missedRig) commitAt(group string, partition int32, offset int64) kafka.ErrorCode {
	q := commitRequest("", -1, offset)
	q.Group, q.Topics[0].Partitions[0].Partition = group, partition
	return commitCode(r.rig, r.commit(q))
}

// mustCommit commits an offset, and fails the test on error.
func (r *missedRig) mustCommit(group string, partition int32, offset int64) {
	if code := r.commitAt(group, partition, offset); code != kafka.ErrNone {
		r.t.Fatalf("commit of %d: %v", offset, code)
	}
}

func removal(partition int32, from, to int64, cause wire.MissedCause) wire.TellRemovalsRequestRemoval {
	return wire.TellRemovalsRequestRemoval{TopicID: missedTopic, Partition: partition, From: from, To: to, Cause: int8(cause)}
}

func (r *missedRig) tell(heard int, list ...wire.TellRemovalsRequestRemoval) kafka.ErrorCode {
	for i := range list {
		r.mutate(r.m, &list[i])
	}
	return r.coded(r.m.NoteRemovals(r.now, r.call(), NewRemovals(list), heard))
}

func (r *missedRig) retain(from, to int64) {
	_ = r.tell(0, removal(0, from, to, wire.MissedByRetention))
}

func (r *missedRig) accept(total int64) {
	_ = r.coded(r.m.AcceptMissed(r.now, r.call(), "g", []wire.DeleteGroupsRequestAccepted{{TopicID: missedTopic, Total: total}}))
}

// shown formats the missed records of group g: the total, each gap, and any offsets that the group may have
// skipped.
func (r *missedRig) shown() string {
	var words []string
	for _, t := range r.m.Missed("g") {
		words = append(words, fmt.Sprint(t.Total))
		for _, x := range t.Gaps {
			words = append(words, fmt.Sprintf("%s:%d-%d", wire.MissedCause(x.Cause), x.From, x.To))
			if x.SkippedTo > x.SkippedFrom {
				words = append(words, fmt.Sprintf("skipped:%d-%d", x.SkippedFrom, x.SkippedTo))
			}
		}
	}
	return strings.Join(words, " ")
}

func TestMissed_Traces(t *testing.T) {
	rest := UnreadRange{Group: "g", ID: kafka.TopicIDPartition{TopicID: missedTopic}, From: 10, To: 50}
	expire := func(r *missedRig) {
		r.advance(8 * 24 * time.Hour)
		o := r.m.begin(r.now)
		o.addUnread(rest)
		r.take(o.finish())
	}
	for name, c := range map[string]struct {
		do   func(*missedRig)
		want string
	}{
		"it has read all that went":             {func(r *missedRig) { r.retain(0, 10) }, ""},
		"passes are merged, also over a marker": {func(r *missedRig) { r.retain(0, 20); r.retain(21, 30) }, "20 retention:10-30"},
		"causes are not": {func(r *missedRig) {
			r.retain(0, 20)
			_ = r.tell(0, removal(0, 20, 30, wire.MissedByTrim))
			r.mustCommit("g", 0, 40)
		},
			"20 retention:10-20 trim:20-30 skipped:30-40"},
		"what was heard before is not looked at": {func(r *missedRig) { _ = r.tell(1, removal(0, 0, 20, wire.MissedByTrim)) }, ""},
		"only the first commit is kept": {func(r *missedRig) { r.retain(0, 20); r.mustCommit("g", 0, 90); r.mustCommit("g", 0, 99) },
			"10 retention:10-20 skipped:20-90"},
		"a commit inside the gap is not the first": {
			func(r *missedRig) { r.retain(0, 20); r.mustCommit("g", 0, 15); r.mustCommit("g", 0, 90) }, "10 retention:10-20 skipped:20-90"},
		"a seek back ends the doubt": {func(r *missedRig) { r.retain(0, 20); r.mustCommit("g", 0, 90); r.mustCommit("g", 0, 20) },
			"10 retention:10-20"},
		"a transaction commits": {func(r *missedRig) {
			r.retain(0, 20)
			r.m.CommitInTransaction(r.now, 0, TxnCommitRequest{CommitRequest: commitRequest("", -1, 90), Producer: effect.Producer{ID: 7}})
			r.m.EndTransaction(r.now, 0, Marker{Producer: 7, Commit: true, Written: true})
		}, "10 retention:10-20 skipped:20-90"},
		"what is accepted does not come back": {func(r *missedRig) { r.retain(0, 20); r.accept(10); r.retain(20, 25) },
			"5 retention:20-25"},
		"what was not seen is not accepted": {func(r *missedRig) { r.retain(0, 20); r.retain(20, 25); r.accept(10) },
			"15 retention:10-25"},
		"gaps outlive offsets": {func(r *missedRig) { r.retain(0, 20); r.advance(29 * 24 * time.Hour); r.want("group", r.state(), dead) },
			"10 retention:10-20"},
		"but not 30 days": {func(r *missedRig) { r.retain(0, 20); r.advance(31 * 24 * time.Hour) }, ""},
		"nor their group": {func(r *missedRig) { r.retain(0, 20); r.take(r.m.DeleteGroup(r.now, r.call(), "g")) }, ""},
		"nor their topic": {func(r *missedRig) {
			r.retain(0, 20)
			delete(r.topics, missedTopic)
			r.advance(time.Hour)
			r.want("memory", r.m.missed.weight, 0)
		}, ""},
		"it jumps after its offset expired": {func(r *missedRig) { expire(r); r.mustCommit("g", 0, 60) },
			"40 offsets-expired:10-50 skipped:10-60"},
		"it begins at the start": {func(r *missedRig) { expire(r); r.mustCommit("g", 0, 5); r.mustCommit("g", 0, 60) },
			"40 offsets-expired:10-50"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newMissedRig(t)
			r.mustCommit("g", 0, 10)
			c.do(r)
			r.want("gaps", r.shown(), c.want)
			r.advance(time.Millisecond)
			r.reload()
			r.want("gaps after a load", r.shown(), c.want)
		})
	}
}

func TestMissed_KeepsTheNewestAndCountsAllOnce(t *testing.T) {
	r := newMissedRig(t)
	var list []wire.TellRemovalsRequestRemoval
	for p := range int32(40) {
		r.mustCommit("g", p, 10)
		list = append(list, removal(p, 0, 20, wire.MissedByRetention))
	}
	_ = r.tell(0, list...)
	_ = r.tell(0, list...)
	got := r.m.Missed("g")[0]
	r.want("total, gaps, newest, count", fmt.Sprint(got.Total, len(got.Gaps), got.Gaps[gapsKept-1].Partition, r.m.TakeMissedCount()),
		"400 16 39 400")
}

func TestMissed_IsBoundedAndTakesNoRoomFromCommits(t *testing.T) {
	r := newMissedRig(t)
	const groups = 300
	for i := range groups {
		r.mustCommit(fmt.Sprint(i, strings.Repeat("x", 30_000)), 0, 10)
	}
	r.now += millis(48 * time.Hour) // The groups look abandoned.
	before, tries := r.m.Weight(), 1
	for ; r.tell(0, removal(0, 0, 20, wire.MissedByTrim)) != kafka.ErrNone; tries++ {
	}
	if kept := len(r.m.missed.of); tries < 2 || kept == 0 || kept == groups || r.m.missed.weight > missedRoom || r.m.Weight() != before {
		t.Errorf("%d batches for %d groups, which weigh %d", tries, kept, r.m.missed.weight)
	}
	r = newMissedRig(t)
	r.mustCommit("g", 0, 10)
	r.now += millis(48 * time.Hour)
	r.m.Limit(r.m.Weight())
	r.retain(0, 20)
	r.want("gaps and count at the limit", fmt.Sprint(r.shown(), r.m.TakeMissedCount()), "10")
}

// missedIsWrong reports whether any short history of a forward-only group yields a wrong total. The total must
// equal the offsets removed before the group committed them, since the last accept.
func missedIsWrong(t *testing.T, bend func(*Machine, *wire.TellRemovalsRequestRemoval)) bool {
	const actions, depth = 5, 5
	for history := range 3125 {
		r := newMissedRig(t)
		r.mutate = bend
		r.mustCommit("g", 0, 1)
		var at, from, start, want int64 = 1, 0, 0, 0
		for range depth {
			switch history % actions {
			case 0:
				at += 3
				r.mustCommit("g", 0, at)
			case 1:
				from, start = start, start+2
				want += max(0, start-max(at, from))
				r.retain(from, start)
			case 2: // the leader resends the notice after a lost response
				r.retain(from, start)
			case 3:
				r.accept(want)
				want, from = 0, start
			case 4:
				r.reload()
			}
			history /= actions
			if total, _, _ := strings.Cut(r.shown()+" ", " "); total != fmt.Sprint(want) && (total != "" || want > 0) {
				return true
			}
		}
	}
	return false
}

func TestMissed_ModelHoldsAndRefutesMutants(t *testing.T) {
	if missedIsWrong(t, func(*Machine, *wire.TellRemovalsRequestRemoval) {}) {
		t.Error("the total is wrong")
	}
	for name, bend := range map[string]func(*Machine, *wire.TellRemovalsRequestRemoval){
		"a gap begins at the commit, whatever went before": func(_ *Machine, x *wire.TellRemovalsRequestRemoval) { x.From = 0 },
		"a gap ends behind the last record":                func(_ *Machine, x *wire.TellRemovalsRequestRemoval) { x.To++ },
		"a repetition counts": func(m *Machine, _ *wire.TellRemovalsRequestRemoval) {
			if h := m.missed.get(missedKey{"g", missedTopic}); h != nil {
				h.countedTo, h.gaps[len(h.gaps)-1].partition = nil, 1
			}
		},
	} {
		if !missedIsWrong(t, bend) {
			t.Errorf("mutant %q was not refuted", name)
		}
	}
}

func FuzzReplayMissed(f *testing.F) {
	key := encodeMissedKey(missedKey{"g", missedTopic})
	f.Add(key[2:], encodeHistory(&gapHistory{total: 5, gaps: []gap{{from: 1, to: 6, cause: wire.MissedByTrim, skippedTo: 9}}}))
	f.Add(key[2:], encodeHistory(&gapHistory{}))
	f.Add(key[2:], []byte{0, 1})
	f.Add(key[3:], []byte{})
	f.Fuzz(func(t *testing.T, rest, value []byte) {
		m := New(testSettings())
		if err := m.Replay(append(key[:2:2], rest...), value, 1); err != nil {
			return
		}
		for _, topics := range m.missed.of {
			for _, h := range topics {
				if again := encodeHistory(h); !bytes.Equal(again, value) {
					t.Fatalf("%x is written as %x", value, again)
				}
			}
		}
		m.Loaded(1)
		m.Expire(2, time.Hour)
	})
}
