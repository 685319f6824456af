package report

import "time"

const (
	// A broker samples its counters every TrafficStep, and keeps the samples for TrafficKept.
	TrafficStep = 5 * time.Second
	TrafficKept = 10 * time.Minute
)

// Traffic is the response of GET /v1/traffic: one broker's cumulative counters. Callers compute rates from two
// responses.
type Traffic struct {
	Started   int64 `json:"started_ms"` // The broker's start time, at which the counters were 0.
	Up        int64 `json:"up_ms"`      // The uptime, measured with the monotonic clock.
	RecordsIn int64 `json:"records_in"` // Records from producers and coordinators, excluding replication.
	BytesIn   int64 `json:"bytes_in"`
	BytesOut  int64 `json:"bytes_out"` // Bytes sent to consumers.
	// Flushes counts the flush rounds, each of which makes the appends of many partitions durable. FlushMicros is
	// their total duration.
	Flushes     int64 `json:"flushes"`
	FlushMicros int64 `json:"flush_micros"`
	// Acks is a histogram of produce latency. It maps each bucket's upper bound, in microseconds, to the number of
	// requests.
	Acks map[int64]int64 `json:"acks_by_micros"`
	// Past holds earlier samples of the counters, oldest first.
	Past []Traffic `json:"past,omitempty"`
}
