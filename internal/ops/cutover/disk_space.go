package cutover

import (
	"math"
	"strconv"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
)

// NotKnown is the value of a size that could not be determined.
const NotKnown = ops.NotKnown

func bytesOf(t mirrorcall.Topic) (n int64) {
	for _, p := range t.Partitions {
		n += p.Bytes
	}
	return n
}

// growthOf estimates how many bytes one replica of a topic can grow after its promotion, if the write rate stays
// the same and retention is suspended for `hold`. Copied records age from the time they were copied, so they may
// all stay for another retention.ms.
func growthOf(t mirrorcall.Topic, hold time.Duration) int64 {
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
