package api

// ConsumerGroupHeartbeat, key 68, versions 0 and 1 (KIP-848).
//
// The request is offered because a librdkafka that does not find it looks for a broker that
// has it, for ever and in silence.
//
// Deviations from Apache Kafka:
//   - The new group protocol does not exist yet, and every request is answered with
//     UNSUPPORTED_VERSION, as by a Kafka with group.version 0.

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) consumerGroupHeartbeat(r *Request) (*Reply, Pending) {
	q := wire.NewConsumerGroupHeartbeatRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	a.fail(r)
	if code := a.refusal(r.Conn, wire.KeyConsumerGroupHeartbeat, "Group", q.Group); code != kafka.ErrNone {
		out, why := wire.NewConsumerGroupHeartbeatResponse(), needs(r.Conn, wire.KeyConsumerGroupHeartbeat, "Group", q.Group)
		out.ErrorCode, out.ErrorMessage = int16(code), &why
		return respond(r, &out), nil
	}
	why := "this broker supports only the classic protocol of consumer groups: set group.protocol=classic"
	a.complain(r, kafka.ErrUnsupportedVersion, "", why)
	out := wire.NewConsumerGroupHeartbeatResponse()
	out.ErrorCode, out.ErrorMessage = int16(kafka.ErrUnsupportedVersion), &why
	return respond(r, &out), nil
}
