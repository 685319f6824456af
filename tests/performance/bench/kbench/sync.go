package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// produceInTurn has each client write a record, wait for its answer and write the next one.
// The percentiles are those of the whole run, its first second included.
func produceInTurn(ctx context.Context, o options) (string, error) {
	m, err := newMeter(o)
	if err != nil {
		return "", err
	}
	writing, stop := context.WithCancel(ctx)
	defer stop()
	var clients sync.WaitGroup
	var answered atomic.Int64
	took, errs := make([][]time.Duration, o.clients), make([]error, o.clients)
	value := texts(o.size, 1)[0]
	for k := range o.clients {
		cl, err := kgo.NewClient(append(o.producer(), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		if err != nil {
			return "", err
		}
		clients.Go(func() {
			defer cl.Close()
			for writing.Err() == nil {
				began := time.Now()
				if errs[k] = cl.ProduceSync(ctx, &kgo.Record{Value: value, Partition: int32(k % o.partitions)}).FirstErr(); errs[k] != nil {
					return
				}
				took[k] = append(took[k], time.Since(began))
				answered.Add(1)
			}
		})
	}
	wait(ctx, o.warm)
	var before int64
	used, err := m.during(func() { before = answered.Load() }, func() { wait(ctx, o.dur) })
	n := float64(answered.Load() - before)
	stop()
	clients.Wait()
	all := slices.Sorted(slices.Values(slices.Concat(took...)))
	if err = errors.Join(append(errs, err)...); err != nil || len(all) == 0 {
		return "", fmt.Errorf("%d records were acknowledged: %w", len(all), err)
	}
	quantile := func(q float64) int64 { return all[int(q*float64(len(all)))].Microseconds() }
	return fmt.Sprintf("SYNC clients=%d size=%d req/s=%.0f p50=%dus p99=%dus p99.9=%dus brokerCPUus/req=%.1f %v",
		o.clients, o.size, n/used.seconds, quantile(0.5), quantile(0.99), quantile(0.999), used.brokers*1e6/n, used), nil
}
