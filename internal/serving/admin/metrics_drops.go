package admin

import (
	"strconv"

	"holdfast/internal/serving/drop"
)

// ProducersRoute returns the cluster-wide drop.Report on producers and their dropped records. It accepts a
// drop.Filter as its URL query.
const ProducersRoute = "/v1/producers"

// DropStats holds this broker's metrics about records that producers have dropped.
type DropStats struct {
	HasEvidence  bool // True if ProducersRoute may have something to report from this broker.
	Totals       []drop.Entry
	UnreadPushes int64
}

func (e emitter) drops(s *DropStats) {
	for _, x := range s.Totals {
		e.gauge("holdfast_producer_dropped_records",
			"Records that producers have dropped as this broker has seen it, until accepted or expired. Never add different kinds.",
			float64(x.Records), "kind", string(x.Kind), "topic", x.Topic, "user", string(x.User),
			"authorized", strconv.FormatBool(x.Authorized))
	}
	e.counter("holdfast_telemetry_pushes_unread_total",
		"Pushes of client metrics that were too large, too frequent or malformed. Their failed records are not counted.",
		float64(s.UnreadPushes))
}
