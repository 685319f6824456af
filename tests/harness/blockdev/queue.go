//go:build linux

package main

import "time"

// burst is the maximum amount of idle time that the volume saves up as credit for later requests.
const burst = 100 * time.Millisecond

// transfer is a read or write request that has not completed yet.
type transfer struct {
	id       uint64
	opcode   uint32
	at, size int64
	served   time.Time // served is when the IOPS and bandwidth limits admit the request. The latency is added to this time.
}

// queue decides when reads and writes complete. Each request occupies the disk for its IOPS cost or its bandwidth
// cost, whichever is longer: 4 KiB takes 0.33 ms at 3,000 IOPS, and 1 MiB takes 8.4 ms at 125 MB/s. The latencies
// of requests overlap.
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

// wait returns the time until the next transfer completes, or an hour if the queue is empty or the disk hangs.
func (q *queue) wait(now time.Time) time.Duration {
	if q.hangs || len(q.waiting) == 0 {
		return time.Hour
	}
	return max(q.waiting[0].served.Add(q.latency).Sub(now), 0)
}

// take removes and returns the first transfer if that transfer has completed.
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
