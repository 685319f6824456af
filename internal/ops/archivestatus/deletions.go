package archivestatus

import (
	"cmp"
	"fmt"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/units"
	"holdfast/internal/storage/objects"
)

// The causes of findings about deletions from the archive: Undeleted if a deletion fails, and Deleting if it is
// slow.
const (
	Undeleted objects.Cause = "undeleted"
	Deleting  objects.Cause = "deleting"
)

// behindMax is how long a deletion may take before it becomes a warning. The next sweep of expired objects is due
// by then.
const behindMax = 24 * time.Hour

var itemNames = map[archivecall.DeletionKind]string{archivecall.ExpiredPoints: "points", archivecall.OrphanedObjects: "uploads"}

// deletionFindings returns one finding for each kind of deletion that is slow or failing, taken from the broker
// with the highest severity. The severity is at most a warning, because backups continue.
func deletionFindings(s archivecall.Status) (all []Finding) {
	at := map[archivecall.DeletionKind]int{}
	for _, w := range s.Brokers {
		for _, d := range w.Deletions {
			t := deletionFinding(w, d)
			switch i, isKnown := at[d.Kind]; {
			case d.Error == nil && d.Behind < archivecall.FailureGrace:
			case !isKnown:
				at[d.Kind], all = len(all), append(all, t)
			case t.Severity == trouble.Warning && all[i].Severity != trouble.Warning:
				all[i] = t
			}
		}
	}
	return all
}

func deletionFinding(w archivecall.BrokerStatus, d archivecall.Deletion) Finding {
	if d.Error == nil {
		unit := cmp.Or(itemNames[d.Kind], "partitions")
		return Finding{Severity: trouble.After(d.Behind, behindMax), Cause: Deleting,
			Text: fmt.Sprintf("broker %d has been deleting %s for %s; %s left: %d",
				w.Broker, d.Kind, units.Duration(d.Behind), unit, d.Left),
			Fix: "It goes on by itself, and points are made meanwhile."}
	}
	fix := Fix(d.Error.Cause)
	if d.Error.Cause == objects.Denied {
		fix = "Let the brokers delete there, or remove the lock of the bucket."
	}
	return Finding{Severity: trouble.After(d.FailingFor, archivecall.FailureGrace), Cause: Undeleted,
		Text: fmt.Sprintf("broker %d cannot delete %s, and the store grows (%s): %s", w.Broker, d.Kind, d.Error.Cause, d.Error.Text),
		Fix:  "Backups do not wait for it, and it is tried again. " + fix}
}
