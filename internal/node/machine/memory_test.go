package machine

import (
	"math"
	"runtime/debug"
	"testing"
)

// TestLimitMemory: the garbage collector keeps below the container's limit, unless the user
// has said another one.
func TestLimitMemory(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)
	const machine, high, hard = 8000 << 20, 500 << 20, 1000 << 20
	for _, c := range []struct {
		name        string
		limits      []int64
		said        string
		limit, soft int64
	}{
		{"limited", []int64{machine, hard}, "", 1000 << 20, 900 << 20},
		{"MemoryHigh below MemoryMax", []int64{machine, hard, high}, "", 500 << 20, 450 << 20},
		{"a service below its slice", []int64{machine, high, hard}, "", 500 << 20, 450 << 20},
		{"limited, and the user says otherwise", []int64{machine, hard}, "5GiB", 1000 << 20, math.MaxInt64},
		{"unlimited", []int64{machine}, "", 0, math.MaxInt64},
		{"a system that does not tell", nil, "", 0, math.MaxInt64},
	} {
		t.Run(c.name, func(t *testing.T) {
			debug.SetMemoryLimit(math.MaxInt64)
			t.Setenv("GOMEMLIMIT", c.said)
			limit := limitMemory(c.limits)
			if soft := debug.SetMemoryLimit(-1); limit != c.limit || soft != c.soft {
				t.Errorf("limit %d, of the collector %d; want %d and %d", limit, soft, c.limit, c.soft)
			}
		})
	}
}
