package machine

import (
	"errors"
	"fmt"
	"math"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// ContainerMemory is the memory limit of the process's control group (version 1 or 2) in bytes,
// 0 where there is none. The garbage collector keeps below nine tenths of it, unless
// GOMEMLIMIT says something else.
func ContainerMemory() (int64, error) { return limitMemory(memlimit.FromCgroup) }

func limitMemory(find memlimit.Provider) (int64, error) {
	limit, err := find()
	switch {
	case errors.Is(err, memlimit.ErrNoLimit), errors.Is(err, memlimit.ErrNoCgroup), errors.Is(err, memlimit.ErrCgroupsNotSupported), err == nil && limit > math.MaxInt64:
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("read the memory limit of the control group: %w", err)
	}
	if _, err := memlimit.Set(memlimit.WithProvider(memlimit.Limit(limit))); err != nil {
		return int64(limit), fmt.Errorf("set the limit of the garbage collector: %w", err)
	}
	return int64(limit), nil
}
