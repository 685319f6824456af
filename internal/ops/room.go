package ops

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops/display"
	"holdfast/internal/platform/clock"
)

// NotKnown stands for a size that nobody has told.
const NotKnown = -1

// Room is disk space on all brokers together.
type Room struct {
	Needed int64 `json:"needed"` // by all replicas, or NotKnown
	Free   int64 `json:"free"`   // or NotKnown
	// Unknown says why one of them is not known.
	Unknown string `json:"unknown,omitzero"`
}

// IsShort reports whether the bytes are known not to fit.
func (r Room) IsShort() bool { return r.Free != NotKnown && r.Needed > r.Free }

// String is one line.
func (r Room) String() string {
	switch {
	case r.Needed == NotKnown:
		return "the size is not known: " + r.Unknown
	case r.Free == NotKnown:
		return fmt.Sprintf("%s are needed, and the free space is not known: %s", display.BytesText(r.Needed), r.Unknown)
	}
	return fmt.Sprintf("%s are needed, and %s are free", display.BytesText(r.Needed), display.BytesText(r.Free))
}

// RoomFor asks the brokers. What they keep in reserve is not free.
func RoomFor(ctx context.Context, a *Conn, needed int64) Room {
	doors, err := ListDoors(ctx, a)
	if err != nil {
		return Room{Needed: needed, Free: NotKnown, Unknown: err.Error()}
	}
	all, silent := BrokerStatuses(ctx, doors)
	if ids := slices.Sorted(maps.Keys(silent)); len(ids) > 0 {
		return Room{Needed: needed, Free: NotKnown, Unknown: fmt.Sprintf("broker %d: %s", ids[0], silent[ids[0]])}
	}
	r := Room{Needed: needed}
	for _, s := range all {
		if s.Disk != nil {
			r.Free += max(0, s.Disk.Free-s.Disk.Reserve)
		}
	}
	return r
}

// ListDoors finds those of all brokers.
func ListDoors(ctx context.Context, a *Conn) ([]Door, error) {
	ctx, cancel := clock.Within(ctx, a.Clock, AnswerMax)
	defer cancel()
	brokers, err := ListBrokers(ctx, a.Client)
	if err != nil {
		return nil, err
	}
	return a.Doors(ctx, kadm.NewClient(a.Client), brokers), nil
}
