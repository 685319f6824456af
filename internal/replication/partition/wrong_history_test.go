package partition_test

import (
	"testing"

	"holdfast/internal/replication/partition"
)

// spoilHistory leaves A as a leader of release 0.7.0 could. A has matched with an uncommitted record of epoch 1, and so believes
// that offset 0 is of that epoch. B is stalled, and has a committed record of epoch 2 there, and an uncommitted one behind it.
func (x *execution) spoilHistory() {
	x.play("send:n kill:A send:n+ send:n stall:B start:A trim:1")
	a := x.members[0]
	var match partition.Replicated
	match.Epoch, match.From, match.HighWatermark, match.LogStart = a.Offsets().Epoch, 1, 1, 1
	x.must(a.Replicate(match))
	a.Log().AssignEpoch(match.Epoch) // As a record of that epoch would.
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
		"it leads":                        "sync elect:A sync start:B sync",
		"it leads blind, and then C does": "sync send:n+ kill:B blackout:A start:A start:C sync start:B sync elect:C sync",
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
