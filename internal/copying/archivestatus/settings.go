package archivestatus

import (
	"fmt"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/units"
)

// SettingsFinding returns a warning, and true, if the backup interval and history need more restore points than can
// be retained.
func SettingsFinding(interval, history time.Duration) (_ finding.Finding, is bool) {
	needed := archivecall.PointsNeeded(interval, history)
	if needed <= archivecall.PointsKept {
		return finding.Finding{}, false
	}
	f := finding.BackupTooManyPoints.With(finding.Finding{
		Text: fmt.Sprintf("archive.history.ms and archive.interval.ms need %d restore points, and %d can be kept: beyond those, one is "+
			"made only every %s", needed, archivecall.PointsKept,
			units.Duration(archivecall.EffectiveInterval(needed, interval, history))),
		Fix: fmt.Sprintf("Raise archive.interval.ms to %d, or lower archive.history.ms to %d.",
			(history.Milliseconds()+archivecall.PointsKept-1)/archivecall.PointsKept, interval.Milliseconds()*archivecall.PointsKept)})
	return f, true
}
