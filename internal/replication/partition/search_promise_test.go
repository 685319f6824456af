//go:build rig

package partition_test

import (
	"fmt"
	"runtime/debug"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sizetest"
)

// TestEveryShortHistory is the search at the depths of docs/reference/proof.md, or two less without HOLDFAST_RIG_FULL.
func TestEveryShortHistory(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(1600))
	for _, each := range []struct {
		name, opening, events string
		depth                 int
	}{
		{"basic", "", basicEvents, sizetest.Pick(4, 6)},
		{"all", "", allEvents, sizetest.Pick(2, 4)},
		{"large records'", "large send:p", largeEvents, sizetest.Pick(2, 4)},
	} {
		t.Run(each.name, func(t *testing.T) {
			s, began := &search{failuresMax: 2}, time.Now()
			s.exhaust(parseSequence(each.opening), parseAlphabet(each.events), each.depth)
			s.failWithFindings(t)
			rig.Record(t, rig.Result{Rounds: s.sequences, Other: int64(len(s.findings)), Seconds: time.Since(began).Seconds(),
				Figures: fmt.Sprintf("%s events to depth %d", each.name, each.depth)})
		})
	}
}
