package ops

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
)

// NotKnown is the value of a size that could not be determined.
const NotKnown = -1

// DiskSpace compares the disk space that an operation needs with the free space on all brokers together.
type DiskSpace struct {
	Needed int64 `json:"needed"` // Needed is the bytes needed for all replicas, or NotKnown.
	Free   int64 `json:"free"`   // Free is the free bytes, or NotKnown.
	// Unknown is the reason why Needed or Free is not known.
	Unknown string `json:"unknown,omitzero"`
}

// IsShort reports whether the needed space is known to exceed the free space.
func (r DiskSpace) IsShort() bool { return r.Free != NotKnown && r.Needed > r.Free }

// String describes the needed and the free space in one line.
func (r DiskSpace) String() string {
	switch {
	case r.Needed == NotKnown:
		return "the size is not known: " + r.Unknown
	case r.Free == NotKnown:
		return fmt.Sprintf("%s are needed, and the free space is not known: %s", units.Size(r.Needed), r.Unknown)
	}
	return fmt.Sprintf("%s are needed, and %s are free", units.Size(r.Needed), units.Size(r.Free))
}

// DiskSpaceFor queries the brokers' free disk space for a comparison with `needed` bytes. The space that brokers
// keep in reserve does not count as free.
func DiskSpaceFor(ctx context.Context, a *Conn, needed int64) DiskSpace {
	endpoints, err := ListAdminEndpoints(ctx, a)
	if err != nil {
		return DiskSpace{Needed: needed, Free: NotKnown, Unknown: err.Error()}
	}
	all, silent := BrokerStatuses(ctx, endpoints)
	if ids := slices.Sorted(maps.Keys(silent)); len(ids) > 0 {
		return DiskSpace{Needed: needed, Free: NotKnown, Unknown: fmt.Sprintf("broker %d: %s", ids[0], silent[ids[0]])}
	}
	r := DiskSpace{Needed: needed}
	for _, s := range all {
		if s.Disk != nil {
			r.Free += max(0, s.Disk.Free-s.Disk.Reserve)
		}
	}
	return r
}

// ListAdminEndpoints returns the admin endpoints of all live brokers.
func ListAdminEndpoints(ctx context.Context, a *Conn) ([]Door, error) {
	ctx, cancel := clock.Within(ctx, a.Clock, RequestTimeout)
	defer cancel()
	brokers, err := ListBrokers(ctx, a.Client)
	if err != nil {
		return nil, err
	}
	return a.Doors(ctx, kadm.NewClient(a.Client), brokers), nil
}
