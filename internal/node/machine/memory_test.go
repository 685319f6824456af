package machine

import (
	"errors"
	"math"
	"runtime/debug"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// TestLimitMemory: the garbage collector keeps below the container's limit, unless the user
// has said another one.
func TestLimitMemory(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)
	for _, c := range []struct {
		name        string
		find        memlimit.Provider
		said        string
		limit, soft int64
	}{
		{"limited", memlimit.Limit(1000 << 20), "", 1000 << 20, 900 << 20},
		{"limited, and the user says otherwise", memlimit.Limit(1000 << 20), "5GiB", 1000 << 20, math.MaxInt64},
		{"unlimited", func() (uint64, error) { return 0, memlimit.ErrNoLimit }, "", 0, math.MaxInt64},
		{"no control group", func() (uint64, error) { return 0, memlimit.ErrNoCgroup }, "", 0, math.MaxInt64},
	} {
		t.Run(c.name, func(t *testing.T) {
			debug.SetMemoryLimit(math.MaxInt64)
			t.Setenv("GOMEMLIMIT", c.said)
			limit, err := limitMemory(c.find)
			if soft := debug.SetMemoryLimit(-1); err != nil || limit != c.limit || soft != c.soft {
				t.Errorf("limit %d, of the collector %d, %v; want %d and %d", limit, soft, err, c.limit, c.soft)
			}
		})
	}
	if _, err := limitMemory(func() (uint64, error) { return 0, errors.New("unreadable") }); err == nil {
		t.Error("what cannot be read passes for no limit")
	}
}
