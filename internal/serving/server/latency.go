package server

// A request's latency lasts from when it has been read until its response begins to be written. A throttled client waits
// before that. A long poll (api.Parks) waits on purpose, so its wait counts neither for itself nor for the responses that
// are queued behind it. The timing uses only the clock readings that a connection takes anyway.

import (
	"time"

	"holdfast/internal/platform/latency"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/api"
)

// Latencies holds the histograms of the latency of clients' requests.
type Latencies struct {
	Produce, Fetch, OffsetCommit, EndTxn, Other latency.Histogram
}

// ByAPI returns the histograms by the name of their API.
func (l *Latencies) ByAPI() map[string]*latency.Histogram {
	return map[string]*latency.Histogram{"Produce": &l.Produce, "Fetch": &l.Fetch, "OffsetCommit": &l.OffsetCommit,
		"EndTxn": &l.EndTxn, "other": &l.Other}
}

// histogramOf returns the histogram for a request of this connection, or nil if the request is not timed.
func (c *conn) histogramOf(key kafka.APIKey, order api.Order) *latency.Histogram {
	l := c.s.o.Latencies
	switch {
	case l == nil, c.isBroker():
		return nil
	case key == wire.KeyProduce:
		return &l.Produce
	case key == wire.KeyFetch:
		return &l.Fetch
	case key == wire.KeyOffsetCommit:
		return &l.OffsetCommit
	case key == wire.KeyEndTxn:
		return &l.EndTxn
	case order == api.Parks, key == wire.KeySASLAuthenticate: // The response to a failed login is delayed on purpose.
		return nil
	}
	return &l.Other
}

// latencyTimer times the requests of one connection. It belongs to the goroutine that is writing responses. Times are
// ticks of the server.
type latencyTimer struct {
	ready    []readyResponse // ready has the responses of the next write, at most batchMax.
	polledAt int64           // polledAt is when the wait of a long poll last ended.
}

type readyResponse struct {
	histogram *latency.Histogram
	since     int64
}

// add notes that the entry's response is part of the next write.
func (t *latencyTimer) add(e *entry) {
	if e.histogram != nil && !e.reply.Silent() && !e.reply.Dropped() {
		t.ready = append(t.ready, readyResponse{e.histogram, max(e.since, t.polledAt)})
	}
}

// observe ends the timing of the responses that are written now.
func (t *latencyTimer) observe(now int64) {
	for _, r := range t.ready {
		r.histogram.Observe(time.Duration(now - r.since))
	}
	t.ready = t.ready[:0]
}
