package api

// ShareGroupHeartbeat, key 76, version 1 (KIP-932).
//
// The request is offered because a librdkafka that does not find it looks for another coordinator,
// for ever and in silence. This answer is a fatal error to it, and to the Java client.
//
// Deviations from Apache Kafka:
//   - There are no share groups. Every request is answered with UNSUPPORTED_VERSION, as by a Kafka
//     with share.version 0.

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

const noShareGroups = "share groups are not supported: use a consumer group"

func shareGroupHeartbeat(a *API, r *Request) (*Reply, Pending) {
	q := wire.NewShareGroupHeartbeatRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	a.fail(r)
	out := wire.NewShareGroupHeartbeatResponse()
	a.complain(r, kafka.ErrUnsupportedVersion, "", noShareGroups)
	out.ErrorCode, out.ErrorMessage = int16(kafka.ErrUnsupportedVersion), new(noShareGroups)
	return respond(r, &out), nil
}
