package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"
)

// stampBytes at the start of a value say when its record was due, in nanoseconds.
const stampBytes = 8

// histogram takes microseconds, from several goroutines.
type histogram struct {
	mu sync.Mutex
	h  *hdrhistogram.Histogram
}

func newHistogram() *histogram {
	return &histogram{h: hdrhistogram.New(1, time.Hour.Microseconds(), 3)}
}

func (h *histogram) add(d time.Duration) {
	h.mu.Lock()
	_ = h.h.RecordValue(d.Microseconds()) // only what is longer than an hour is refused
	h.mu.Unlock()
}

func (h *histogram) String() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	ms := func(us int64) float64 { return float64(us) / 1000 }
	at := func(q float64) float64 { return ms(h.h.ValueAtQuantile(q)) }
	return fmt.Sprintf("p50=%.2f p90=%.2f p99=%.2f p99.9=%.2f max=%.2fms", at(50), at(90), at(99), at(99.9), ms(h.h.Max()))
}

// schedule is when the records of an open loop are due. A broker that stands still for a
// moment delays every record that was due meanwhile, and all of them count.
type schedule struct {
	start, measured, end time.Time // of the load, and of its measured part
	every                time.Duration
}

// each calls send for every record when it is due, on a thread of its own.
func (s schedule) each(ctx context.Context, send func(due time.Time)) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	tick := max(200*time.Microsecond, min(s.every, time.Second))
	sent := time.Duration(0)
	for next := s.start; ctx.Err() == nil; next = next.Add(tick) {
		if d := time.Until(next); d > 0 {
			pause := unix.NsecToTimespec(d.Nanoseconds())
			_ = unix.ClockNanosleep(unix.CLOCK_MONOTONIC, 0, &pause, nil) // a timer of Go's may be a millisecond late
		}
		now := time.Now()
		if now.After(s.end) {
			return
		}
		for due := s.start.Add(sent * s.every); !due.After(now); due = s.start.Add(sent * s.every) {
			send(due)
			sent++
		}
	}
}

// follow reads the end of the topic and takes down how long each record took to get there.
func follow(ctx context.Context, cl *kgo.Client, measured *atomic.Int64, took *histogram) {
	for ctx.Err() == nil {
		fetched := cl.PollFetches(ctx)
		now := time.Now().UnixNano()
		fetched.EachRecord(func(r *kgo.Record) {
			if due := int64(binary.LittleEndian.Uint64(r.Value)); due > measured.Load() {
				took.add(time.Duration(now - due))
			}
		})
	}
}

// tails are the consumers of an open loop: one of all partitions, -readers of one partition each, or -groups.
// The caller closes them, also after an error.
func (o options) tails(ctx context.Context) (all []*kgo.Client, err error) {
	if o.groups > 0 {
		return o.members(ctx)
	}
	for k := range max(o.readers, 1) {
		ends := map[int32]kgo.Offset{}
		for p := range o.partitions {
			if o.readers == 0 || p == k%o.partitions {
				ends[int32(p)] = kgo.NewOffset().AtEnd()
			}
		}
		from := kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{o.topic: ends})
		cl, err := kgo.NewClient(o.with(from, kgo.FetchMaxWait(fetchWait))...)
		if err != nil {
			return all, err
		}
		all = append(all, cl)
	}
	return all, nil
}

// senders are the producers of an open loop, which take turns. The caller closes them, also after an error.
func (o options) senders() (all []*kgo.Client, err error) {
	opts := o.producer()
	if o.readers > 0 { // each has something to read
		opts = append(opts, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	}
	for range o.clients {
		cl, err := kgo.NewClient(opts...)
		if err != nil {
			return all, err
		}
		all = append(all, cl)
	}
	return all, nil
}

// closeAll closes side by side, because each client waits for its broker.
func closeAll(clients []*kgo.Client) {
	var all sync.WaitGroup
	for _, cl := range clients {
		all.Go(cl.Close)
	}
	all.Wait()
}

// openLoop writes -rate records a second and measures from the moment when each was due.
func openLoop(ctx context.Context, o options) (string, error) {
	m, err := newMeter(o)
	if err != nil {
		return "", err
	}
	others, err := gather(ctx, o.addr, o.conns)
	if err != nil {
		return "", err
	}
	defer others.close()
	tails, err := o.tails(ctx)
	defer closeAll(tails)
	if err != nil {
		return "", err
	}
	senders, err := o.senders()
	defer closeAll(senders)
	if err != nil {
		return "", err
	}
	written, read, seconds := newHistogram(), newHistogram(), &timeline{}
	var measured, acked, failed atomic.Int64
	reading, stop := context.WithCancel(ctx)
	var reader sync.WaitGroup
	for _, tail := range tails {
		reader.Go(func() { follow(reading, tail, &measured, read) })
	}
	reader.Go(func() { others.murmur(reading, &failed) })
	wait(ctx, 300*time.Millisecond+time.Duration(o.readers)*3*time.Millisecond) // the readers find the ends
	now := time.Now()
	s := schedule{start: now, measured: now.Add(o.warm), end: now.Add(o.warm + o.dur)}
	s.every = time.Duration(float64(time.Second) / o.rate)
	measured.Store(s.measured.UnixNano())
	text, keys := texts(o.size, 1)[0], recordKeys(o.keys)
	send := func(due time.Time) {
		n := int(due.Sub(s.start) / s.every)
		value := append(binary.LittleEndian.AppendUint64(make([]byte, 0, o.size), uint64(due.UnixNano())), text[stampBytes:]...)
		record := &kgo.Record{Value: value}
		if len(keys) > 0 {
			record.Key = keys[n%len(keys)]
		}
		senders[n%len(senders)].Produce(ctx, record, func(_ *kgo.Record, err error) {
			if err != nil {
				failed.Add(1)
				return
			}
			acked.Add(1)
			if took := time.Since(due); due.After(s.measured) {
				written.add(took)
				seconds.add(due.Sub(s.measured), took)
			}
		})
	}
	used, err := m.during(func() {}, func() {
		s.each(ctx, send)
		for _, cl := range senders {
			_ = cl.Flush(ctx) // each record has its own error
		}
	})
	wait(ctx, fetchWait) // the readers get the last ones
	stop()
	reader.Wait()
	return fmt.Sprintf("LAT rate=%.0f size=%d acked=%d errs=%d produce[%v] e2e[%v] read/s=%.0f brokerRSS=%.0fMB %v %v",
		o.rate, o.size, acked.Load(), failed.Load(), written, read, float64(read.h.TotalCount())/o.dur.Seconds(),
		float64(used.memory)/(1<<20), used, seconds.p99()), err
}
