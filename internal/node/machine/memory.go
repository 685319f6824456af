package machine

import (
	"os"
	"runtime/debug"

	"holdfast/internal/platform/vfs"
)

// ContainerMemory returns the lowest memory limit of the process's cgroups in bytes, or 0 if there is none below
// the machine's memory. Both of systemd's limits count, MemoryMax= and MemoryHigh=. Unless GOMEMLIMIT is set,
// ContainerMemory also makes the garbage collector keep below nine tenths of the limit.
func ContainerMemory() int64 { return limitMemory(vfs.MemoryLimits(vfs.OS{})) }

// limitMemory takes the result of vfs.MemoryLimits, which begins with the machine.
func limitMemory(limits []vfs.Memory) int64 {
	if len(limits) < 2 {
		return 0
	}
	lowest := limits[1].Total
	for _, m := range limits[2:] {
		lowest = min(lowest, m.Total)
	}
	if lowest > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(lowest - lowest/10)
	}
	return lowest
}
