package benchload

import "strconv"

// Figures holds the results of a benchmark. Rates and latencies cover only the measurement period, while the counts
// of failed and unread records include the warm-up.
type Figures struct {
	Seconds    float64      `json:"seconds"`
	Records    int64        `json:"records"`
	Rate       float64      `json:"records_per_second"`
	Megabytes  float64      `json:"megabytes_per_second"`
	Latency    *percentiles `json:"latency_ms"`
	EndToEnd   *percentiles `json:"end_to_end_ms,omitempty"`
	Failed     int64        `json:"failed"`
	Unanswered int64        `json:"unanswered"` // Unanswered counts the failed records that got no response at all.
	// Abandoned counts the records whose responses were still outstanding when Ctrl-C ended the wait.
	Abandoned   int64   `json:"abandoned"`
	Failure     string  `json:"first_failure,omitempty"`
	Unsent      int64   `json:"unsent"`
	Unread      int64   `json:"unread"`
	ReadFailure string  `json:"first_read_failure,omitempty"`
	Timeline    []Point `json:"timeline"`
}

type percentiles struct {
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99_9"`
	Max  float64 `json:"max"`
}

// Point is the throughput and p99 latency of one interval of the benchmark's timeline.
type Point struct {
	Until float64 `json:"until_second"`
	Rate  float64 `json:"records_per_second"`
	P99   float64 `json:"p99_ms"`
}

func (f Figures) Outcome() Outcome {
	switch {
	case f.Failed > 0:
		return Failed
	case f.Latency == nil || f.Unread > 0 || f.Abandoned > 0:
		return Incomplete
	}
	return Complete
}

func (p *percentiles) Row(name string) []any {
	return []any{name, Number(p.P50), Number(p.P90), Number(p.P99), Number(p.P999), Number(p.Max)}
}

// Number formats v with about three significant digits, and never drops digits before the decimal point.
func Number(v float64) string {
	decimals := 0
	for limit := 100.0; v > 0 && v < limit && decimals < 3; limit /= 10 {
		decimals++
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}

// Outcome classifies how a benchmark run ended.
type Outcome int

// These are the possible outcomes of a benchmark run.
const (
	Complete   Outcome = iota // Every write was acknowledged.
	Failed                    // Some writes were not acknowledged.
	Incomplete                // Nothing was measured, responses were abandoned, or the consumer did not get every record.
)
