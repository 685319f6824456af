package archivestatus

import (
	"fmt"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/units"
	"holdfast/internal/storage/objects"
)

// attachFindings describes the tiered partitions that depend on a restore point of an archive without this cluster as
// its owner.
func attachFindings(s archivecall.Status) []finding.Finding {
	var why *objects.Error
	if s.Watch != nil {
		why = s.Watch.AttachError
	}
	switch {
	case s.Recovered > 0:
		f := finding.TierAwaitsPoint.With(finding.Finding{
			Text: fmt.Sprintf("%s no clients until the newest restore point is attached",
				units.PluralAs(s.Recovered, "tiered partition serves", "tiered partitions serve")),
			Fix: "The controller tries again by itself. To go on without the records that only that point lists, set " +
				"remote.storage.enable=false on their topics."})
		if why != nil {
			f.Text += ": " + why.Text
		}
		return []finding.Finding{f}
	case s.Attached == 0:
		return nil
	case why != nil && why.Cause == archivecall.Expired:
		return []finding.Finding{finding.AttachedPointExpired.With(finding.Finding{Cause: string(why.Cause),
			Text: "readers of attached records get errors as the owner deletes their objects: " + why.Text,
			Fix: "Save the records that were written here, and restore a newer point into a new cluster. This cluster would copy the " +
				"whole history, after you have removed the attached topics with `holdfast topic delete --now`."})}
	case why != nil:
		return []finding.Finding{finding.AttachedUnreadable.With(finding.Finding{Cause: string(why.Cause), Fix: Fix(why.Cause),
			Text: "attached records may be unreadable: " + why.Text})}
	}
	return []finding.Finding{finding.TierAttached.With(finding.Finding{
		Text: fmt.Sprintf("%s old records from an archive that this cluster does not own, and can neither evict nor expire records",
			units.PluralAs(s.Attached, "tiered partition reads", "tiered partitions read")),
		Fix: "If the archive's owner is gone for good, run `holdfast archive claim`. In a drill, leave the archive alone."})}
}
