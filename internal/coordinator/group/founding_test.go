package group

import (
	"testing"
	"time"
)

// TestGeneration_GoesOnAboveTheLostOnes: a group that comes back from a surviving copy may
// have had later generations elsewhere. None of their numbers is given again.
func TestGeneration_GoesOnAboveTheLostOnes(t *testing.T) {
	settings := testSettings()
	settings.GenerationFloor = 1 << 24
	r := newRig(t, settings)
	q := joinRequest("")
	q.NewMemberID = "a"
	r.join(q)
	r.join(joinRequest("a"))
	r.advance(9 * time.Second)
	if got := r.m.groups["g"].generation; got != 1<<24+1 {
		t.Errorf("the first generation is %d", got)
	}
	r.sync("a", 1<<24+1, "a", "all")
	r.join(joinRequest("a")) // it leads, and joins again: another one begins
	if got := r.m.groups["g"].generation; got != 1<<24+2 {
		t.Errorf("the next generation is %d", got)
	}
}
