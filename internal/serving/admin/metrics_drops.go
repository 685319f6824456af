package admin

import (
	"strconv"

	"holdfast/internal/serving/drop"
)

// DropStats holds this broker's metrics about records that producers have dropped.
type DropStats struct {
	HasEvidence  bool // True if ProducersRoute may have something to report from this broker.
	Totals       []drop.Entry
	UnreadPushes int64
	// MissingTopics counts the pairs of a client and a topic that does not exist, for which the client keeps asking.
	MissingTopics int
}

func (e emitter) drops(s *DropStats) {
	for _, x := range s.Totals {
		e.gauge("holdfast_producer_dropped_records",
			"Producer errors outside transactions, until accepted or expired. The kind lost counts dropped records. The other kinds "+
				"count failed sends, which the program may have repeated. Never add different kinds.",
			float64(x.Records), "kind", string(x.Kind), "topic", x.Topic, "user", string(x.User),
			"authorized", strconv.FormatBool(x.Authorized))
	}
	e.gauge("holdfast_missing_topic_clients",
		"Clients that keep asking this broker for a topic that does not exist, counted once for each topic.", float64(s.MissingTopics))
	e.counter("holdfast_telemetry_pushes_unread_total",
		"Pushes of client metrics that were too large, too frequent or malformed. Their failed records are not counted.",
		float64(s.UnreadPushes))
}
