package api

// PushTelemetry, key 72, version 0 (KIP-714).
//
// Behaviours: what comes under the empty subscription is dropped.
//
// Deviations from Apache Kafka:
//   - A push of failed records that is too large, too early or malformed is counted in a
//     metric, and answered without an error: after some errors a client never pushes again.

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/dropsvc"
)

func (a *API) pushTelemetry(r *Request) (*Reply, Pending) {
	q := wire.NewPushTelemetryRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	out := wire.NewPushTelemetryResponse()
	isAsked := q.SubscriptionID == failuresSubscription && a.offersTelemetry(r)
	switch {
	case q.ClientInstanceID == [16]byte{}:
		out.ErrorCode = int16(kafka.ErrInvalidRequest)
	case isAsked && q.CompressionType != 0:
		out.ErrorCode = int16(kafka.ErrUnsupportedCompressionType)
	case isAsked:
		a.notePush(r, q.Metrics)
	case q.SubscriptionID != telemetrySubscription:
		out.ErrorCode = int16(kafka.ErrUnknownSubscriptionID)
	case len(q.Metrics) > telemetryBytesMax:
		out.ErrorCode = int16(kafka.ErrTelemetryTooLarge)
	}
	return respond(r, &out), nil
}

func (a *API) notePush(r *Request, metrics []byte) {
	mayWrite := func(topic string) bool {
		if topic == "" {
			return a.sees(r.Conn, wire.KeyInitProducerID, "", "")
		}
		return a.sees(r.Conn, wire.KeyProduce, "Topics", topic)
	}
	s := r.sender()
	a.o.Signs.NotePush(dropsvc.Push{Writer: s.writer, Client: s.client, Connection: r.Conn.Number, Metrics: metrics, MayWrite: mayWrite})
}
