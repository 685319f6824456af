package api

// ShareFetch, key 78, versions 1 and 2 (KIP-932).
//
//	2 an exact limit of records (KIP-1206); renewing locks (KIP-1222)
//
// Behaviours: the request's acknowledgements are applied first. Records are acquired while the acknowledgements are
// being written, and the response waits for both. The next request in the same session ends the wait for records.
//
// Deviations from Apache Kafka:
//   - A response that has records does not wait for MinBytes. It has at most 4 MiB of records in addition to its
//     first batch.
//   - BatchSize is ignored: consecutive acquired records form one range.
//   - Transaction markers and records below the log start offset are never acquired.
//   - Reopening a session releases the acquisition locks of the old session.
//   - A topic that no member subscribes to gets UNKNOWN_TOPIC_OR_PARTITION, where Kafka fails with
//     UNKNOWN_SERVER_ERROR. A deleted topic gets UNKNOWN_TOPIC_ID, also within a session. An unknown acquire mode
//     is treated as batch_optimized.
//   - Package sharepartitionsvc lists further deviations.

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/coordinator/sharepartitionsvc"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/quota"
)

// acquireExactly is the wire value of the share acquire mode record_limit (KIP-1206).
const acquireExactly = 1

func shareFetch(a *API, r *Request) (*Reply, Pending) {
	q := wire.NewShareFetchRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	pending, no := a.beginShareFetch(r, &q)
	if no == nil {
		return nil, pending
	}
	a.refusedShare(r, no)
	out := &wire.ShareFetchResponse{ErrorCode: int16(no.Code), ErrorMessage: &no.Why}
	if no.Code != kafka.ErrShareSessionLimitReached {
		return respond(r, out), nil
	}
	wait := min(millis(q.MaxWaitMillis), shortWaitMax) // Delay the error, because clients retry immediately.
	return nil, a.later(r, 2*shortWaitMax, func(ctx context.Context) wire.Message {
		clock.Wait(ctx, a.o.Clock, wait, nil)
		return out
	})
}

func (a *API) beginShareFetch(r *Request, q *wire.ShareFetchRequest) (Pending, *sharegroup.Refusal) {
	asked, no := a.shareRequest(r, q.GroupID, q.MemberID, q.ShareSessionEpoch)
	if no != nil {
		return nil, no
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
	switch {
	case q.IsRenewAck && (q.MaxBytes != 0 || q.MinBytes != 0 || q.MaxRecords != 0 || q.MaxWaitMillis != 0):
		return nil, invalidShare("a fetch that renews locks asks for no records, and does not wait")
	case asked.Epoch == sharepartitionsvc.EpochOpen &&
		slices.ContainsFunc(asked.Partitions, func(n sharepartitionsvc.RequestPartition) bool { return len(n.Acks) > 0 }):
		return nil, invalidShare("the request that opens a session cannot acknowledge records")
	}
	asked.Renews, asked.Fetch = q.IsRenewAck, a.shareFetchLimits(r, q)
	return a.beginShareRequest(r, asked, shareFetchResponse)
}

func (a *API) shareFetchLimits(r *Request, q *wire.ShareFetchRequest) *sharepartitionsvc.Fetch {
	f := &sharepartitionsvc.Fetch{Records: int(q.MaxRecords), Bytes: min(int(q.MaxBytes), a.settings().FetchBytesMax),
		Exact: q.ShareAcquireMode == acquireExactly, Wait: min(millis(q.MaxWaitMillis), fetchWaitMax)}
	if q.MaxRecords <= 0 || q.MaxBytes <= 0 { // The request only acknowledges records.
		f.Records, f.Wait = 0, 0
	}
	if w := r.work; w != nil {
		// Fetch at most one second's quota, because many short throttles are better than a long one.
		if rate, limited := w.Share(quota.ConsumedBytes); limited {
			f.Bytes = min(f.Bytes, int(rate))
		}
	}
	for _, t := range q.ForgottenTopicsData {
		for _, p := range t.Partitions {
			f.Forget = append(f.Forget, kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p)})
		}
	}
	return f
}

func shareFetchResponse(s *pendingShare, outcomes []*sharepartitionsvc.Outcome) wire.Message {
	out := &wire.ShareFetchResponse{AcquisitionLockTimeoutMillis: int32(s.x.LockDuration().Milliseconds())}
	hints := s.a.newHints(s.request.Conn)
	for _, list := range byTopic(outcomes) {
		t := wire.ShareFetchResponseTopic{TopicID: list[0].TopicID}
		for _, o := range list {
			p := wire.ShareFetchResponseTopicPartition{Partition: int32(o.Partition), ErrorCode: int16(o.Code),
				AcknowledgeErrorCode: int16(o.AckCode), AcknowledgeErrorMessage: messageOf(o.AckWhy), Records: o.Records}
			if p.Records == nil {
				p.Records = []byte{}
			}
			leader := leaderOf(&hints, o)
			p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = int32(leader.leader), int32(leader.epoch)
			for _, d := range o.Deliveries {
				p.AcquiredRecords = append(p.AcquiredRecords, wire.ShareFetchResponseTopicPartitionAcquiredRecord{
					FirstOffset: int64(d.First), LastOffset: int64(d.End - 1), DeliveryCount: d.Count})
			}
			t.Partitions = append(t.Partitions, p)
		}
		out.Topics = append(out.Topics, t)
	}
	if hints.isWithheld && !s.request.Conn.asksInTurn() {
		out.SetThrottle(isolatedThrottleMillis)
	}
	hints.each(func(id kafka.BrokerID, e meta.Endpoint, rack *string) {
		out.NodeEndpoints = append(out.NodeEndpoints,
			wire.ShareFetchResponseNodeEndpoint{NodeID: int32(id), Host: e.Host, Port: e.Port, Rack: rack})
	})
	return out
}
