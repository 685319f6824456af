package api

// GetTelemetrySubscriptions, key 71, version 0 (KIP-714): which metrics a client
// should send.
//
// Deviations from Apache Kafka:
//   - The request is offered only to clients that count their failed records, and they
//     are asked for nothing else (decisions/0062). Others get an empty subscription, and
//     ask again after a day.

import (
	"time"

	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/telemetry"
)

const (
	// telemetrySubscription is the id of the empty subscription.
	telemetrySubscription = 1
	// failuresSubscription is the same on every broker, so that a client may push to any.
	failuresSubscription = 2
	// telemetryInterval is when a client asks again.
	telemetryInterval = 24 * time.Hour
	// telemetryBytesMax is Kafka's telemetry.max.bytes.
	telemetryBytesMax = 1 << 20
)

func (a *API) getTelemetrySubscriptions(r *Request) (*Reply, Pending) {
	q := wire.NewGetTelemetrySubscriptionsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	out := wire.NewGetTelemetrySubscriptionsResponse()
	if out.ClientInstanceID = q.ClientInstanceID; q.ClientInstanceID == [16]byte{} {
		out.ClientInstanceID = a.o.Broker.NewUUID()
	}
	out.SubscriptionID = telemetrySubscription
	out.AcceptedCompressionTypes = []int8{4, 3, 1, 2} // as Kafka: zstd, lz4, gzip, snappy
	out.PushIntervalMillis = int32(telemetryInterval / time.Millisecond)
	out.TelemetryMaxBytes, out.DeltaTemporality = telemetryBytesMax, true
	if a.offersTelemetry(r) {
		out.SubscriptionID, out.RequestedMetrics = failuresSubscription, []string{telemetry.OfClient, telemetry.OfTopic}
		out.AcceptedCompressionTypes, out.TelemetryMaxBytes = nil, telemetry.BytesMax
		out.PushIntervalMillis = int32(telemetry.Interval / time.Millisecond)
	}
	return respond(r, &out), nil
}

func (a *API) offersTelemetry(r *Request) bool {
	s := r.Conn.Software.Load()
	return s != nil && a.settings().Signs.Telemetry && drop.Client{Software: s.Name, Version: s.Version}.HasTelemetry()
}
