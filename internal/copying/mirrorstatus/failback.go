package mirrorstatus

import (
	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
)

// Closed is the cause of the warning for a topic that an unfinished failback has closed for writes.
const Closed mirrorsource.Cause = "closed"

// LostAtSource is the cause of the problem that the source has lost records which a failback wrote to it.
const LostAtSource mirrorsource.Cause = "lost-at-source"

// failbackFindings reports the topics that an unfinished failback keeps closed for writes, and the failed-back
// topics of which this cluster may have the only copy.
func failbackFindings(s mirrorcall.Status) (found []occurrence) {
	for _, t := range s.Topics {
		if t.Failback.Phase == mirrorcall.FailingBack {
			found = append(found, occurrence{kind: finding.FailbackUnfinished, cause: Closed, topic: t.Name, resource: t.Name,
				predicate: "closed for a failback that has not ended, so writes are refused and retention waits",
				fix:       "If `holdfast mirror move-back LINK` is no longer running, run it again, or add --give-up"})
		}
		if t.Failback.Phase == mirrorcall.FailedBack && t.Failback.HasLoss() {
			found = append(found, occurrence{kind: finding.SourceLostRecords, cause: LostAtSource, topic: t.Name, resource: t.Name,
				predicate: "the source has lost records since the failback, so this cluster may have the only copy",
				fix: "Stop the clients there, and run `holdfast mirror move-back LINK` again. If the source has taken other records, " +
					"open the topic here with --give-up --force, and run `holdfast mirror save LINK`"})
		}
	}
	return found
}
