package api

// ShareGroupDescribe, key 77, version 1 (KIP-932).
//
// Deviations from Apache Kafka:
//   - There are no share groups. Each one that is named gets UNSUPPORTED_VERSION, with the reason.

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func shareGroupDescribe(a *API, r *Request) (*Reply, Pending) {
	q := wire.NewShareGroupDescribeRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	a.fail(r)
	out, why := wire.NewShareGroupDescribeResponse(), noShareGroups
	for _, id := range firsts(q.GroupIDs, func(id *string) string { return *id }) {
		g := wire.NewShareGroupDescribeResponseGroup()
		g.GroupID, g.ErrorCode, g.ErrorMessage = id, int16(kafka.ErrUnsupportedVersion), &why
		out.Groups = append(out.Groups, g)
	}
	return respond(r, &out), nil
}
