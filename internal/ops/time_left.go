package ops

import (
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/platform/units"
)

// TimeLeft formats the estimated time until all reassignments finish, or says that there is no progress or no estimate.
func TimeLeft(s reassignment.Status) string {
	if s.IsStalled() {
		return "no progress"
	}
	if !s.HasEstimate() {
		return "no time estimate"
	}
	return units.Estimate(s.SecondsLeft)
}
