//go:build rig

package production_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/tests/faults/cluster"
)

// awaitDirectWrite sends bursts of large records, and returns while the broker is writing one past the page cache as a follower. Such
// a write is so short that a fault at a random moment would nearly always miss it.
func (r *faultRun) awaitDirectWrite(n *cluster.Node) {
	const bursts, recordsEach = 20, 10
	for range bursts {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/syscall", n.Process().PID()))
		must(r.t, err)
		r.load.Burst(recordsEach)
		for began := time.Now(); time.Since(began) < time.Second; time.Sleep(100 * time.Microsecond) {
			if slices.ContainsFunc(threads, isInDirectWrite) {
				return
			}
		}
		if os.Getenv("HOLDFAST_RIG_MIXED") != "" { // The other version may have no direct writes.
			return
		}
	}
	r.t.Fatalf("broker %d was not seen in a direct write during %d large records", n.ID, bursts*recordsEach)
}

// isInDirectWrite reports whether a thread is blocked in pwritev, which a broker calls only for direct writes to segments.
func isInDirectWrite(syscallFile string) bool {
	call, err := os.ReadFile(syscallFile)
	return err == nil && bytes.HasPrefix(call, fmt.Append(nil, unix.SYS_PWRITEV, " "))
}
