package admin

// TrafficRoute is the path of Traffic.
const TrafficRoute = "/v1/traffic"

// Traffic is what GET /v1/traffic answers: counters of one broker, of which two answers give rates. Those of records
// fall when a partition leaves the broker.
type Traffic struct {
	Started   int64 `json:"started_ms"` // they count from then
	RecordsIn int64 `json:"records_in"` // from producers and coordinators, not from leaders
	BytesIn   int64 `json:"bytes_in"`
	BytesOut  int64 `json:"bytes_out"` // to consumers
	// Flushes are group commits, and FlushMicros the time in them.
	Flushes     int64 `json:"flushes"`
	FlushMicros int64 `json:"flush_micros"`
	// Acks counts produce requests by the microseconds that they took at most. It counts only for some seconds after
	// each answer, so that writes cost nothing more while nobody looks.
	Acks map[int64]int64 `json:"acks_by_micros"`
}
