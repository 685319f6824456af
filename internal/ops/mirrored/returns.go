package mirrored

import (
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops/trouble"
)

// Closed is the cause of a way back that has not ended.
const Closed source.Cause = "closed"

// ofReturns finds the topics that nobody can write to on either side.
func ofReturns(s mirrorcall.Status) (found []finding) {
	for _, t := range s.Topics {
		if t.Back.Phase == mirrorcall.Returning {
			found = append(found, finding{severity: trouble.Warning, cause: Closed, topic: t.Name, place: t.Name,
				predicate: "closed for a way back that has not ended, so writes are refused and retention waits",
				cure:      "If `holdfast mirror move-back LINK` is no longer running, run it again, or add --give-up"})
		}
	}
	return found
}
