package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// totalMax is how long a load with -total may take.
	totalMax = 2 * time.Minute
	// totalLook is how often it is looked whether all is there.
	totalLook = 2 * time.Millisecond
	// distinctBytes bounds the values that a writer prepares and then repeats.
	distinctBytes = 4 << 20
)

// writer is one client that writes as fast as its buffer empties.
type writer struct {
	cl            *kgo.Client
	keys, values  [][]byte
	timestamp     time.Time // of all records; zero: the time at which each is written
	records       sync.Pool
	acked, failed *atomic.Int64
}

func (w *writer) done(r *kgo.Record, err error) {
	if err != nil {
		w.failed.Add(1)
	} else {
		w.acked.Add(1)
	}
	*r = kgo.Record{}
	w.records.Put(r)
}

// write ends with ctx, or after total records where that is not 0.
func (w *writer) write(ctx context.Context, total int64) {
	for i := int64(0); ctx.Err() == nil && (total == 0 || i < total); i++ {
		r := w.records.Get().(*kgo.Record)
		r.Value, r.Timestamp = w.values[i%int64(len(w.values))], w.timestamp
		if len(w.keys) > 0 {
			r.Key = w.keys[i%int64(len(w.keys))]
		}
		w.cl.Produce(ctx, r, w.done)
	}
	_ = w.cl.Flush(ctx) // after the measurement nobody waits: a full buffer takes a slow broker a minute
	w.cl.Close()
}

// produce is the closed loop of writers.
func produce(ctx context.Context, o options) (string, error) {
	m, err := newMeter(o)
	if err != nil {
		return "", err
	}
	members, err := o.members(ctx)
	defer closeAll(members)
	if err != nil {
		return "", err
	}
	writing, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	var acked, failed, read atomic.Int64
	for _, cl := range members {
		clients.Go(func() {
			for writing.Err() == nil {
				read.Add(int64(cl.PollFetches(writing).NumRecords()))
			}
		})
	}
	opts, err := o.precompressed()
	if err != nil {
		return "", err
	}
	keys, values := recordKeys(o.keys), texts(o.size, min(1024, 1+distinctBytes/o.size))
	for range o.clients {
		cl, err := kgo.NewClient(opts...)
		if err != nil {
			return "", err
		}
		w := &writer{cl: cl, keys: keys, values: values, acked: &acked, failed: &failed,
			records: sync.Pool{New: func() any { return new(kgo.Record) }}}
		if o.codec != kgo.NoCompression() {
			w.timestamp = time.Now()
		}
		clients.Go(func() { w.write(writing, o.total) })
	}
	each := make(chan series, 1)
	go func() { each <- rates(writing, &acked, float64(o.size)/1e6) }()
	wait(ctx, o.warm)
	var before, readBefore int64
	used, err := m.during(func() { before, readBefore = acked.Load(), read.Load() },
		func() { o.last(ctx, &acked, o.total*int64(o.clients)) })
	n, readBytes := acked.Load()-before, float64(read.Load()-readBefore)*float64(o.size)
	if err == nil && o.total > 0 && acked.Load() < o.total*int64(o.clients) {
		err = fmt.Errorf("only %d of %d records were acknowledged within %v", acked.Load(), o.total*int64(o.clients), totalMax)
	}
	errs := failed.Load()
	stop()
	bytes := float64(n) * float64(o.size)
	return fmt.Sprintf("PROD size=%d clients=%d msgs/s=%.0f MB/s=%.1f read=%.1f brokerCPUs/GB=%.3f brokerRSS=%.0fMB errs=%d %v%s %v",
		o.size, o.clients, float64(n)/used.seconds, bytes/1e6/used.seconds, readBytes/1e6/used.seconds, used.brokers/(bytes/1e9),
		float64(used.memory)/(1<<20), errs, used, used.amplification(bytes), <-each), err
}

// last returns when the measurement is over: after -dur, or when count has reached total.
func (o options) last(ctx context.Context, count *atomic.Int64, total int64) {
	if total == 0 {
		wait(ctx, o.dur)
		return
	}
	for began := time.Now(); count.Load() < total && time.Since(began) < totalMax && ctx.Err() == nil; {
		time.Sleep(totalLook)
	}
}
