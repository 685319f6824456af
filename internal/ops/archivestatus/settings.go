package archivestatus

import (
	"fmt"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/units"
	"holdfast/internal/storage/objects"
)

// TooManyPoints is the cause of the finding that the backup interval and history need more restore points than can
// be retained.
const TooManyPoints objects.Cause = "too-many-points"

// SettingsFinding returns a warning, and true, if the backup interval and history need more restore points than can
// be retained.
func SettingsFinding(interval, history time.Duration) (_ Finding, is bool) {
	needed := archivecall.PointsNeeded(interval, history)
	if needed <= archivecall.PointsKept {
		return Finding{}, false
	}
	return Finding{Severity: trouble.Warning, Cause: TooManyPoints,
		Text: fmt.Sprintf("archive.history.ms and archive.interval.ms need %d restore points, and %d can be kept: beyond those, one is "+
			"made only every %s", needed, archivecall.PointsKept, units.Duration(archivecall.EffectiveInterval(needed, interval, history))),
		Fix: fmt.Sprintf("Raise archive.interval.ms to %d, or lower archive.history.ms to %d.",
			(history.Milliseconds()+archivecall.PointsKept-1)/archivecall.PointsKept, interval.Milliseconds()*archivecall.PointsKept)}, true
}
