package ops

import "holdfast/internal/cluster/planner"

// TimeLeft is how long the moves of a plan will take.
func TimeLeft(s planner.Status) string {
	if s.IsStalled() {
		return "no progress"
	}
	return TimeText(s.SecondsLeft)
}
