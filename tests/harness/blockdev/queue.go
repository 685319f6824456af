//go:build linux

package main

import "time"

// burst is how much unused time a volume makes up for.
const burst = 100 * time.Millisecond

// transfer is a read or a write that has not been answered.
type transfer struct {
	id       uint64
	opcode   uint32
	at, size int64
	served   time.Time // when the limits have let it through; the latency comes on top
}

// queue decides when transfers end. Each takes its share of the IOPS or of the bandwidth, whichever is more: 4 KiB
// take 0.33 ms of 3,000 IOPS, and 1 MiB takes 8.4 ms of 125 MB/s. All wait for the latency side by side.
type queue struct {
	latency         time.Duration
	iops, bandwidth int64
	hangs           bool

	busyUntil       time.Time
	waiting         []transfer
	requests, bytes int64
}

func (q *queue) add(t transfer, now time.Time) {
	q.busyUntil = later(q.busyUntil, now.Add(-burst)).Add(max(share(1, q.iops), share(t.size, q.bandwidth)))
	t.served = later(q.busyUntil, now)
	q.waiting = append(q.waiting, t)
	q.requests++
	q.bytes += t.size
}

// wait is how long nothing ends, unless something changes.
func (q *queue) wait(now time.Time) time.Duration {
	if q.hangs || len(q.waiting) == 0 {
		return time.Hour
	}
	return max(q.waiting[0].served.Add(q.latency).Sub(now), 0)
}

// take removes a transfer that has ended.
func (q *queue) take(now time.Time) (transfer, bool) {
	if q.wait(now) > 0 {
		return transfer{}, false
	}
	t := q.waiting[0]
	q.waiting = q.waiting[1:]
	return t, true
}

func share(n, perSecond int64) time.Duration {
	if perSecond == 0 {
		return 0
	}
	return time.Duration(n) * time.Second / time.Duration(perSecond)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
