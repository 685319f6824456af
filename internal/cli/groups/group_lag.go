package groups

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
)

// lagPatience bounds how long group describe looks for the ages of records.
const lagPatience = 3 * time.Second

// recordTimes reads the first record that was not consumed of every partition
// that lags, and returns its timestamp: the zero time if only markers are left. A partition
// that does not answer in time is left out.
func (a *app) recordTimes(ctx context.Context, positions []groupPosition) (map[string]map[int32]time.Time, error) {
	from := map[string]map[int32]kgo.Offset{}
	ends := map[string]map[int32]int64{}
	left := 0
	for _, p := range positions {
		if p.Lag > 0 && p.Start >= 0 {
			command.Put(from, p.Topic, p.Partition, kgo.NewOffset().At(max(p.Committed, p.Start)))
			command.Put(ends, p.Topic, p.Partition, p.End)
			left++
		}
	}
	times := map[string]map[int32]time.Time{}
	if left == 0 {
		return times, nil
	}
	c, err := a.ClientConfig()
	if err != nil {
		return nil, err
	}
	// One batch of each partition is enough.
	const batch = 1 << 10
	cl, err := kgo.NewClient(append(c.Options(), kgo.ConsumePartitions(from), kgo.KeepControlRecords(),
		kgo.FetchMaxPartitionBytes(batch), kgo.FetchMaxWait(100*time.Millisecond))...)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, lagPatience)
	defer cancel()
	for left > 0 && ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			end, wanted := ends[p.Topic][p.Partition]
			at, found := firstTime(p.Records, end)
			if !wanted || !found && p.Err == nil {
				return
			}
			cl.PauseFetchPartitions(map[string][]int32{p.Topic: {p.Partition}})
			delete(ends[p.Topic], p.Partition)
			left--
			if found {
				command.Put(times, p.Topic, p.Partition, at)
			}
		})
	}
	return times, nil
}

// firstTime is that of the first record that is no marker, or zero if markers reach up to the end.
func firstTime(records []*kgo.Record, end int64) (at time.Time, found bool) {
	for _, r := range records {
		if !r.Attrs.IsControl() {
			return r.Timestamp, true
		}
		if r.Offset >= end-1 {
			return time.Time{}, true
		}
	}
	return time.Time{}, false
}
