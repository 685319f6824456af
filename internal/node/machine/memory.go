package machine

import (
	"os"
	"runtime/debug"
	"slices"

	"holdfast/internal/platform/membudget"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/record"
)

// These are the sizes of the budgets of package record, unless the container's limit lowers them.
const (
	decompressionBytes = 512 << 20
	searchBytes        = 128 << 20
)

var decompressionBudget, searchBudget = membudget.New(decompressionBytes), membudget.New(searchBytes)

// LimitDecompression gives package record its budgets. The program calls it before it starts any goroutine.
// ContainerMemory later changes only their sizes.
func LimitDecompression() { record.SetBudgets(decompressionBudget, searchBudget) }

// ContainerMemory returns the lowest memory limit of the process's cgroups in bytes, or 0 if there is none within
// the machine's memory. Both of systemd's limits count, MemoryMax= and MemoryHigh=. Unless GOMEMLIMIT is set,
// ContainerMemory also makes the garbage collector keep below nine tenths of the limit. It fits the
// budgets for decompression to the limit.
func ContainerMemory() int64 { return limitMemory(vfs.MemoryLimits(vfs.OS{})) }

// limitMemory takes the result of vfs.MemoryLimits, which begins with the machine.
func limitMemory(limits []int64) int64 {
	if len(limits) < 2 {
		return 0
	}
	lowest := slices.Min(limits[1:])
	if lowest > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(lowest - lowest/10)
	}
	if lowest > 0 {
		decompressionBudget.Resize(int(min(decompressionBytes, lowest/8)))
		searchBudget.Resize(int(min(searchBytes, lowest/32)))
	}
	return lowest
}
