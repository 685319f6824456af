package load

import "strconv"

// Figures are of the measurement; what failed or was not read is of the warm-up too.
type Figures struct {
	Seconds     float64      `json:"seconds"`
	Records     int64        `json:"records"`
	Rate        float64      `json:"records_per_second"`
	Megabytes   float64      `json:"megabytes_per_second"`
	Latency     *percentiles `json:"latency_ms"`
	EndToEnd    *percentiles `json:"end_to_end_ms,omitempty"`
	Failed      int64        `json:"failed"`
	Unanswered  int64        `json:"unanswered"` // of those that failed
	Abandoned   int64        `json:"abandoned"`  // Ctrl-C has ended the wait for their answers
	Failure     string       `json:"first_failure,omitempty"`
	Unsent      int64        `json:"unsent"`
	Unread      int64        `json:"unread"`
	ReadFailure string       `json:"first_read_failure,omitempty"`
	Timeline    []Point      `json:"timeline"`
}

type percentiles struct {
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99_9"`
	Max  float64 `json:"max"`
}

// Point is a part of the measurement.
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

// Number has three digits, or all that stand before the point.
func Number(v float64) string {
	decimals := 0
	for limit := 100.0; v > 0 && v < limit && decimals < 3; limit /= 10 {
		decimals++
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}

// Outcome is how a run has ended.
type Outcome int

// The outcomes.
const (
	Complete   Outcome = iota // every write was acknowledged
	Failed                    // some were not
	Incomplete                // nothing was measured, or the consumer did not get every record
)
