package benchload

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
)

const (
	fetchBytes = 16 << 20 // fetchBytes is the maximum size of a fetch from each broker.
	// failedPause is the delay after a failed fetch, which keeps the consumer from spinning.
	failedPause = 100 * time.Millisecond
)

// consumerOptions returns the client options for a consumer that starts at the offsets `from`. The consumer has no
// group, so it leaves no state in the cluster.
func consumerOptions(topic string, from map[int32]int64) []kgo.Opt {
	offsets := map[int32]kgo.Offset{}
	for partition, offset := range from {
		offsets[partition] = kgo.NewOffset().At(offset)
	}
	return []kgo.Opt{kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: offsets}), kgo.FetchMaxBytes(fetchBytes)}
}

// read consumes the run's records and measures their end-to-end latency until the client is closed. The send and
// receive times both come from this process's clock.
func (l *load) read(cl *kgo.Client) {
	ctx := context.Background()
	for fetches := cl.PollFetches(ctx); !fetches.IsClientClosed(); fetches = cl.PollFetches(ctx) {
		now := l.Tally.Now()
		for r := range fetches.RecordsAll() {
			if len(r.Value) >= stampBytes && binary.BigEndian.Uint64(r.Value) == l.run {
				l.Tally.receive(time.Duration(binary.BigEndian.Uint64(r.Value[8:])), now)
			}
		}
		if err := fetches.Err(); err != nil {
			l.Tally.readFailed(err)
			if fetches.Empty() {
				clock.Wait(ctx, l.clock, failedPause, nil)
			}
		}
	}
}
