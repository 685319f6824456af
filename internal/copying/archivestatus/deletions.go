package archivestatus

import (
	"cmp"
	"fmt"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/units"
	"holdfast/internal/storage/objects"
)

// behindMax is how long a deletion may take before it becomes a warning. The next sweep of expired objects is due
// by then.
const behindMax = 24 * time.Hour

var itemNames = map[archivecall.DeletionKind]string{archivecall.ExpiredPoints: "points", archivecall.OrphanedObjects: "uploads"}

// deletionFindings returns one finding for each kind of deletion that is slow or failing, taken from the broker
// with the highest severity. The severity is at most a warning, because backups continue.
func deletionFindings(s archivecall.Status) (all []finding.Finding) {
	at := map[archivecall.DeletionKind]int{}
	for _, w := range s.Brokers {
		for _, d := range w.Deletions {
			t := deletionFinding(w, d)
			switch i, isKnown := at[d.Kind]; {
			case d.Error == nil && d.Behind < archivecall.FailureGrace:
			case !isKnown:
				at[d.Kind], all = len(all), append(all, t)
			case t.Severity == finding.Warning && all[i].Severity != finding.Warning:
				all[i] = t
			}
		}
	}
	return all
}

func deletionFinding(w archivecall.BrokerStatus, d archivecall.Deletion) finding.Finding {
	if d.Error == nil {
		unit := cmp.Or(itemNames[d.Kind], "partitions")
		return finding.BackupDeletionSlow.With(finding.Finding{Severity: finding.WarningAfter(d.Behind, behindMax),
			Text: fmt.Sprintf("broker %d has been deleting %s for %s; %s left: %d",
				w.Broker, d.Kind, units.Duration(d.Behind), unit, d.Left),
			Fix: "It goes on by itself, and points are made meanwhile."})
	}
	fix := Fix(d.Error.Cause)
	if d.Error.Cause == objects.Denied {
		fix = "Let the brokers delete there, or remove the lock of the bucket."
	}
	return finding.BackupDeletionFails.With(finding.Finding{Severity: finding.WarningAfter(d.FailingFor, archivecall.FailureGrace),
		Text: fmt.Sprintf("broker %d cannot delete %s, and the store grows (%s): %s", w.Broker, d.Kind, d.Error.Cause, d.Error.Text),
		Fix:  "Backups do not wait for it, and it is tried again. " + fix})
}
