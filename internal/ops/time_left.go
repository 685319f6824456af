package ops

import (
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/platform/units"
)

// TimeLeft formats the estimated time until all reassignments finish, or returns "no progress" if they are stalled.
func TimeLeft(s reassignment.Status) string {
	if s.IsStalled() {
		return "no progress"
	}
	return units.Estimate(s.SecondsLeft)
}
