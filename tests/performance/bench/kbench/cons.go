package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Limits of a fetch.
const (
	fetchPartition = 10 << 20
	fetchAll       = 5 * fetchPartition
	fetchWait      = 500 * time.Millisecond
)

// reader is a client that reads every partition of which the number leaves the rest k
// when it is divided by the number of clients.
func (o options) reader(k int) (*kgo.Client, error) {
	mine := map[int32]kgo.Offset{}
	for p := k; p < o.partitions; p += o.clients {
		mine[int32(p)] = kgo.NewOffset().At(0)
	}
	return kgo.NewClient(o.with(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{o.topic: mine}),
		kgo.FetchMaxBytes(fetchAll), kgo.FetchMaxPartitionBytes(int32(o.partitionBytes)), kgo.FetchMaxWait(fetchWait))...)
}

// consume reads the topic from its start. With -total the start of the clients counts, too.
func consume(ctx context.Context, o options) (string, error) {
	m, err := newMeter(o)
	if err != nil {
		return "", err
	}
	reading, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	var records, bytes atomic.Int64
	for k := range o.clients {
		cl, err := o.reader(k)
		if err != nil {
			return "", err
		}
		clients.Go(func() {
			defer cl.Close()
			for reading.Err() == nil {
				cl.PollFetches(reading).EachPartition(func(p kgo.FetchTopicPartition) {
					size := 0
					for _, r := range p.Records {
						size += len(r.Value)
					}
					bytes.Add(int64(size))
					records.Add(int64(len(p.Records)))
				})
			}
		})
	}
	if o.total == 0 {
		wait(ctx, o.warm)
	}
	var before, beforeBytes int64
	used, err := m.during(func() { before, beforeBytes = records.Load(), bytes.Load() }, func() { o.last(ctx, &records, o.total) })
	n, size := records.Load()-before, float64(bytes.Load()-beforeBytes)
	if err == nil && ctx.Err() == nil && records.Load() < o.total { // who is told to stop says how far it came
		err = fmt.Errorf("only %d of %d records were read within %v", records.Load(), o.total, totalMax)
	}
	return fmt.Sprintf("CONS clients=%d msgs/s=%.0f MB/s=%.1f brokerCPUs/GB=%.3f MB=%.0f %v",
		o.clients, float64(n)/used.seconds, size/1e6/used.seconds, used.brokers/(size/1e9), size/1e6, used), err
}
