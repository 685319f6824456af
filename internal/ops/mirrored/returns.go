package mirrored

import (
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops/trouble"
)

// Closed is the cause of a way back that has not ended.
const Closed source.Cause = "closed"

// LostAtSource is the cause of records that have gone back, and that the source no longer has.
const LostAtSource source.Cause = "lost-at-source"

// ofReturns finds the topics that nobody can write to on either side, and the closed ones that may be the only copy.
func ofReturns(s mirrorcall.Status) (found []finding) {
	for _, t := range s.Topics {
		if t.Back.Phase == mirrorcall.Returning {
			found = append(found, finding{severity: trouble.Warning, cause: Closed, topic: t.Name, place: t.Name,
				predicate: "closed for a way back that has not ended, so writes are refused and retention waits",
				cure:      "If `holdfast mirror move-back LINK` is no longer running, run it again, or add --give-up"})
		}
		if t.Back.Phase == mirrorcall.Returned && t.Back.HasLoss() {
			found = append(found, finding{severity: trouble.Problem, cause: LostAtSource, topic: t.Name, place: t.Name,
				predicate: "the source has lost records since the way back, so this cluster may have the only copy",
				cure: "Stop the clients there, and run `holdfast mirror move-back LINK` again. If the source has taken other records, " +
					"open the topic here with --give-up --force, and run `holdfast mirror save LINK`"})
		}
	}
	return found
}
