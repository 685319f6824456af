package partition_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// spoilHistory leaves A as a leader of release 0.7.0 could. A has matched with an uncommitted record of epoch 1, and so believes
// that offset 0 is of that epoch. B is stalled, and has a committed record of epoch 2 there, and an uncommitted one behind it.
func (x *execution) spoilHistory() {
	x.play("send:p kill:A send:q+ send:n stall:B start:A trim:1")
	a := x.members[0]
	var match partition.Replicated
	match.Epoch, match.From, match.HighWatermark, match.LogStart = a.Offsets().Epoch, 1, 1, 1
	x.noteApplied(a, a.Replicate(match))
	x.commit([]kafka.BrokerID{1, 3}, kafka.NoBroker)
}

func (x *execution) play(line string) {
	for _, e := range parseSequence(line) {
		x.do(e)
	}
}

// A replica whose epochs below the log start are wrong must not keep another one offline.
func TestWrongHistory_KeepsNoFollowerOffline(t *testing.T) {
	for name, line := range map[string]string{
		"it follows":                      "sync start:B sync",
		"it leads":                        "elect:A sync start:B sync",
		"it leads blind, and then C does": "elect:A blackout:A start:A start:B sync kill:A start:C sync start:A sync",
	} {
		found := attempt(mutant{}, func(x *execution) {
			x.spoilHistory()
			x.play(line)
			for _, m := range x.members {
				if m.Err() != nil || !x.isInISR(m) {
					t.Errorf("%s: %s is not in sync, want all three: %s, %v", name, m.name, x.describe(m), m.Err())
				}
			}
		})
		if found.kind != "" {
			t.Errorf("%s: %v", name, found)
		}
	}
}

// A wrong follower takes the producers of a correct leader, but a correct follower does not take those of a wrong one.
func TestWrongHistory_DoesNotSpread(t *testing.T) {
	for line, correct := range map[string]string{"sync start:B sync": "ABC", "elect:A sync start:B sync": "BC"} {
		found := attempt(mutant{}, func(x *execution) {
			x.spoilHistory()
			x.play(line)
			for _, name := range correct {
				x.compareProducers(x.members[name-'A'])
			}
		})
		if found.kind != "" {
			t.Errorf("after %q: %v", line, found)
		}
	}
}
