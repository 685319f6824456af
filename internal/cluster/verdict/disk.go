package verdict

import (
	"fmt"
	"time"
)

// HangingDisk is the only check of a broker whose disk hangs.
func HangingDisk(dir string, since time.Duration) Check {
	return Check{Name: "disk", Cause: DiskHangs,
		Reason: fmt.Sprintf("the disk hangs: %s has finished no write in time for %v. The broker comes back "+
			"by itself when it does; check the volume and the kernel's log", dir, since.Round(time.Second))}
}

// FailedProbe warns that the delay of a disk is known only while records are written.
func FailedProbe(err error) Check {
	return Check{Name: "disk probe", OK: true, Reason: fmt.Sprintf("%v; a slow disk is noticed only while records are written", err)}
}
