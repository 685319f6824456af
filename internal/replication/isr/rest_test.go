package isr

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

func init() { sizetest.FixRapidSeed() }

// Applies random events. Whenever the leader reports that it is idle, a tick at any later time must change nothing,
// because idle leaders get no ticks.
func TestRests_TicksChangeNothing(t *testing.T) {
	rested := 0
	rapid.Check(t, func(t *rapid.T) {
		r := &rig{s: now}
		r.l = newRig(nil, rapid.IntRange(1, 3).Draw(t, "min ISR"), 0, 1, 2).l
		epoch := r.l.partitionEpoch
		for range rapid.IntRange(1, 30).Draw(t, "events") {
			follower := kafka.BrokerID(rapid.IntRange(1, 2).Draw(t, "follower"))
			at := max(0, r.l.end-kafka.Offset(rapid.IntRange(0, 3).Draw(t, "behind")))
			switch rapid.IntRange(0, 7).Draw(t, "event") {
			case 0:
				r.append(r.l.end + 1)
			case 1:
				r.fetch(follower, at)
			case 2:
				r.report(follower, at)
			case 3:
				r.l.Tick(r.s)
			case 4:
				r.l.Answered(Answer{LeaderEpoch: r.l.epoch, Number: r.l.number, Refused: true}, r.s)
			case 5:
				epoch++
				some := func(what string) []kafka.BrokerID {
					return slices.DeleteFunc(ids(0, 1, 2), func(id kafka.BrokerID) bool { return id != 0 && rapid.Bool().Draw(t, what) })
				}
				r.l.Changed(Change{PartitionEpoch: epoch, Replicas: ids(0, 1, 2), ISR: some("ISR"),
					Candidates: candidates(7, some("candidates")...), MinISR: r.l.minISR,
					PageCache: rapid.Bool().Draw(t, "page cache")}, r.s)
			default:
				r.pass(time.Duration(rapid.IntRange(1, 3).Draw(t, "pass")) * lagMax / joinShare)
			}
			if r.l.IsIdle(r.s) {
				rested++
				checkTickIsNothing(t, r.l, r.s)
			}
		}
	})
	if rested == 0 {
		t.Error("no leader ever rested")
	}
}

func checkTickIsNothing(t *rapid.T, l Leader, at time.Time) {
	for _, later := range []time.Duration{0, lagMax / joinShare / 2, lagMax / joinShare * 2, lagMax * 2, 100 * lagMax} {
		c := l
		c.replicas = slices.Clone(l.replicas)
		if e := c.Tick(at.Add(later)); e != (Effects{}) {
			t.Fatalf("it rests, and a tick %v later has effects: %+v", later, e)
		}
		if !reflect.DeepEqual(c, l) {
			t.Fatalf("it rests, and a tick %v later changes it from\n%+v to\n%+v", later, l, c)
		}
	}
}

// A partition without writes is idle. A partition whose followers lack records is not.
func TestRests_IdlePartitions(t *testing.T) {
	r := newRig(t, 2, 0, 1, 2)
	r.follow(1)
	if r.l.IsIdle(r.s) {
		t.Error("a follower has said nothing yet")
	}
	r.follow(2)
	if !r.l.IsIdle(r.s) {
		t.Error("all have everything")
	}
	r.append(11)
	if r.l.IsIdle(r.s) {
		t.Error("the followers lack a record")
	}
	r.follow(1)
	r.pass(2 * lagMax)
	if e := r.l.Tick(r.s); e.Propose == nil || !r.l.IsIdle(r.s) {
		t.Errorf("%+v: who is asked waits for the answer", e)
	}
}
