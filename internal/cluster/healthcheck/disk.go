package healthcheck

import (
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/units"
)

// HangingDisk returns the failed check of a broker whose disk hangs. Such a broker reports no other checks.
func HangingDisk(dir string, since time.Duration) finding.Finding {
	return finding.DiskHangs.Newf("the disk hangs: %s has held writes up for %v. The broker comes back "+
		"by itself when the disk does; check the volume and the kernel's log", dir, units.Duration(since.Round(time.Second)))
}

// StalledDisk returns the check for a disk whose probe write has been pending as long as on a hung disk, while
// other writes to the device still complete.
func StalledDisk(dir string, delay time.Duration) finding.Finding {
	return finding.DiskStalled.Newf("a small write to %s has taken %s, while the device is busy with others. What this broker says "+
		"of the cluster may be out of date; check the volume, and who else writes to it", dir, units.Duration(delay))
}

// FailedProbe warns that the disk probe has failed, so that disk latency is measured only while records are
// written.
func FailedProbe(err error) finding.Finding {
	return finding.DiskProbeFailed.Newf("%v; a slow disk is noticed only while records are written", err)
}
