package topics

import (
	"testing"
	"time"
)

func TestMoveWaitText_DoubtsOnlyAReassignmentThatStaysUnlisted(t *testing.T) {
	to := []int32{1, 2}
	for want, got := range map[string]string{
		"the partitions are moving to brokers [1 2]":                                  moveWaitText(to, to, time.Second),
		"the partitions are moving to brokers [1 2]; broker 2 is down: start it":      moveWaitText(to, to[:1], 0),
		"no reassignment to brokers [1 2] is running; somebody may have cancelled it": moveWaitText(to, to, time.Minute),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
