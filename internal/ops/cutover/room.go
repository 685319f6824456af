package cutover

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"holdfast/internal/copying/link"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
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

// roomFor asks the brokers. What they keep in reserve is not free.
func (l Link) roomFor(ctx context.Context, needed int64) Room {
	doors, err := l.doors(ctx)
	if err != nil {
		return Room{Needed: needed, Free: NotKnown, Unknown: err.Error()}
	}
	all, silent := ops.BrokerStatuses(ctx, doors)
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

func bytesOf(t link.Topic) (n int64) {
	for _, p := range t.Partitions {
		n += p.Bytes
	}
	return n
}

// growthOf is how much one copy of a topic can grow after its promotion, if it is written to as before and nothing expires
// during the hold. Old records age from the day of their copy, so they may all stay for another retention.ms.
func growthOf(t link.Topic, hold time.Duration) int64 {
	kept, err := strconv.ParseInt(t.Settings["retention.ms"], 10, 64)
	if err != nil || kept <= 0 || !hasPolicy(t.Settings, "delete") {
		return 0
	}
	growth := float64(bytesOf(t)) * max(1, float64(hold.Milliseconds())/float64(kept))
	if limit, err := strconv.ParseInt(t.Settings["retention.bytes"], 10, 64); err == nil && limit >= 0 {
		growth = min(growth, max(0, float64(limit)*float64(len(t.Partitions))-float64(bytesOf(t))))
	}
	return int64(math.Min(growth, 1<<50))
}
