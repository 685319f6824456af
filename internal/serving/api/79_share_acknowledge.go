package api

// ShareAcknowledge, key 79, versions 1 and 2 (KIP-932).
//
//	2 renewing locks (KIP-1222)
//
// Behaviours: the response is sent once any dead letters, and then the share-partition state, are committed. One
// invalid acknowledgement rejects all acknowledgements for its partition. After REQUEST_TIMED_OUT, any of the
// acknowledgements may still take effect.
//
// Deviations from Apache Kafka:
//   - An acknowledgement below the start offset gets INVALID_RECORD_STATE, like any other for a record that the
//     member has not acquired. An acknowledgement beyond all acquired records gets the same error, and overlapping
//     ranges get INVALID_REQUEST. Kafka has these two codes swapped.
//   - Offsets without a record are never acquired, so acknowledge type 0 (gap) for an acquired offset counts as a
//     reject.

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/coordinator/sharepartitionsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func shareAcknowledge(a *API, r *Request) (*Reply, Pending) {
	q := wire.NewShareAcknowledgeRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	pending, no := a.beginShareAcknowledge(r, &q)
	if no != nil {
		a.refusedShare(r, no)
		return respond(r, &wire.ShareAcknowledgeResponse{ErrorCode: int16(no.Code), ErrorMessage: &no.Why}), nil
	}
	return nil, pending
}

func (a *API) beginShareAcknowledge(r *Request, q *wire.ShareAcknowledgeRequest) (Pending, *sharegroup.Refusal) {
	asked, no := a.shareRequest(r, q.GroupID, q.MemberID, q.ShareSessionEpoch)
	if no != nil {
		return nil, no
	}
	if asked.Epoch == sharepartitionsvc.EpochOpen {
		return nil, &sharegroup.Refusal{Code: kafka.ErrInvalidShareSessionEpoch, Why: "only a fetch opens a share session"}
	}
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			id := kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}
			named := sharepartitionsvc.RequestPartition{TopicIDPartition: id}
			for _, b := range p.AcknowledgementBatches {
				named.Acks = append(named.Acks,
					sharepartition.Ack{First: kafka.Offset(b.FirstOffset), Last: kafka.Offset(b.LastOffset), Types: b.AcknowledgeTypes})
			}
			asked.Partitions = append(asked.Partitions, named)
		}
	}
	asked.Renews = q.IsRenewAck
	return a.beginShareRequest(r, asked, shareAcknowledgeResponse)
}

func shareAcknowledgeResponse(s *pendingShare, outcomes []*sharepartitionsvc.Outcome) wire.Message {
	out := &wire.ShareAcknowledgeResponse{AcquisitionLockTimeoutMillis: int32(s.x.LockDuration().Milliseconds())}
	hints := s.a.newHints(s.request.Conn)
	for _, list := range byTopic(outcomes) {
		t := wire.ShareAcknowledgeResponseTopic{TopicID: list[0].TopicID}
		for _, o := range list {
			p := wire.ShareAcknowledgeResponseTopicPartition{Partition: int32(o.Partition), ErrorCode: int16(o.AckCode),
				ErrorMessage: messageOf(o.AckWhy)}
			leader := leaderOf(&hints, o)
			p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = int32(leader.leader), int32(leader.epoch)
			t.Partitions = append(t.Partitions, p)
		}
		out.Topics = append(out.Topics, t)
	}
	hints.each(func(id kafka.BrokerID, e meta.Endpoint, rack *string) {
		out.NodeEndpoints = append(out.NodeEndpoints,
			wire.ShareAcknowledgeResponseNodeEndpoint{NodeID: int32(id), Host: e.Host, Port: e.Port, Rack: rack})
	})
	return out
}
