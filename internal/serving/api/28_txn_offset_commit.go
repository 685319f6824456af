package api

// TxnOffsetCommit, key 28, versions 0 to 6.
//
//	2 leader epoch (KIP-320); 3 flexible; member and generation (KIP-447); 4 TRANSACTION_ABORTABLE (KIP-890)
//	5 transaction version 2: the group's partition of __consumer_offsets is added to the transaction implicitly
//	6 topic ids; GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH in place of ILLEGAL_GENERATION (KIP-1319)
//
// Behaviours: the response is sent when the offsets are as durable as any acknowledged record. The offsets take
// effect when the transaction commits. A transaction's first commit to a partition of __consumer_offsets is
// verified with the transaction coordinator. The connection's reader goroutine waits for that verification, so that
// commits keep their order. Unknown partitions are rejected individually.
//
// Deviations from Apache Kafka:
//   - Below version 5, a commit that arrives on an older connection than the producer's latest gets
//     COORDINATOR_NOT_AVAILABLE, and the connection is closed. The same happens to a commit that adds to an open
//     transaction on a connection that was opened before the coordinator was loaded.
//   - On a full disk the response is COORDINATOR_NOT_AVAILABLE until there is space.

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txnsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/storage/producer"
)

// txnCommitAdds is the first TxnOffsetCommit version that adds the offsets partition to the transaction itself,
// without a preceding AddOffsetsToTxn.
const txnCommitAdds = 5

// txnCommitHasTopicIDs is the first TxnOffsetCommit version that names topics by id.
const txnCommitHasTopicIDs = 6

func (c txnCall) commitOffsets(q *wire.TxnOffsetCommitRequest) (*Reply, Pending) {
	r, plain := c.request, asOffsetCommit(q)
	code := c.refusal(q.TransactionalID)
	if code == kafka.ErrNone {
		code = c.authorize("Group", q.Group)
	}
	if code == kafka.ErrNone && q.Group == "" {
		code = kafka.ErrInvalidGroupID
	}
	if code != kafka.ErrNone {
		refused := &committing{q: plain, refused: make([]map[int32]kafka.ErrorCode, len(plain.Topics))}
		return c.now(c.offsetsAnswer(q, refused, groupsvc.Outcome{Code: code}))
	}
	parts := newCommitting(c.a, r, plain)
	if len(parts.known) == 0 {
		return c.now(c.offsetsAnswer(q, parts, groupsvc.Outcome{}))
	}
	by := effect.Producer{ID: kafka.ProducerID(q.ProducerID), Epoch: kafka.ProducerEpoch(q.ProducerEpoch)}
	joining, code := c.joinTransaction(q, by)
	if code != kafka.ErrNone {
		return c.now(c.offsetsAnswer(q, parts, groupsvc.Outcome{Code: code}))
	}
	accepted := *plain
	accepted.Topics = parts.known
	c.a.checkBeforeCommit(&accepted)
	g := c.a.newGrouped(r, 1, c.a.settings().OffsetsCommitTimeout)
	ticket := joining.Commit(g.waiter, group.TxnCommitRequest{Producer: by, Connection: r.Conn.Number,
		CommitRequest: group.CommitRequest{OffsetCommitRequest: &accepted, Version: r.Header.Version, Connection: connectionOf(r)}})
	return g.await(func(outcomes []groupsvc.Outcome) wire.Message { return c.offsetsAnswer(q, parts, outcomes[0]) }, ticket)
}

// joinTransaction ensures that the group's partition of __consumer_offsets is part of the producer's open
// transaction.
func (c txnCall) joinTransaction(q *wire.TxnOffsetCommitRequest, by effect.Producer) (groupsvc.TxnCommit, kafka.ErrorCode) {
	j, code := c.a.o.Coord.BeginTransactional(q.Group, q.TransactionalID, by)
	if code != kafka.ErrNone || !j.Verify {
		return j, code
	}
	ctx, cancel := inReader()
	defer cancel()
	claim := txnsvc.Claim{Partition: j.Partition, LeaderEpoch: j.Claim.Guard.LeaderEpoch, ProducerID: by.ID, ProducerEpoch: by.Epoch}
	verdict := c.a.o.Verifier.Verify(ctx, q.TransactionalID, c.request.Header.Version >= txnCommitAdds, []txnsvc.Claim{claim})[0]
	j.Claim.Txn = producer.Txn{Producer: by.ID, Epoch: by.Epoch, Number: verdict.Number, Version: verdict.Version}
	return j, verdict.Code
}

// offsetsAnswer builds the TxnOffsetCommit response. The error code in the outcome may come from the group
// coordinator, the transaction coordinator or the offsets partition.
func (c txnCall) offsetsAnswer(q *wire.TxnOffsetCommitRequest, parts *committing, o groupsvc.Outcome) wire.Message {
	if _, old := o.Value.(group.OldConnection); old {
		// A client that is still waiting for this response retries on a new connection.
		retry := c.offsetsAnswer(q, parts, groupsvc.Outcome{Code: kafka.ErrCoordinatorNotAvailable})
		return lastAnswer{retry, "its TxnOffsetCommit may be meant for an earlier transaction"}
	}
	switch o.Code {
	// These codes refer to the group coordinator, and are returned unchanged.
	case kafka.ErrNone, kafka.ErrNotCoordinator, kafka.ErrCoordinatorNotAvailable:
	case kafka.ErrNotLeaderOrFollower:
		o.Code = kafka.ErrNotCoordinator
	default:
		o.Code = kafka.ErrorCode(c.reportCode(q.TransactionalID, txn.OffsetCommitError(o.Code, c.request.Header.Version)))
	}
	from, _ := o.Value.(*wire.OffsetCommitResponse)
	out := wire.NewTxnOffsetCommitResponse()
	for i, t := range c.a.noteCommit(c.request, parts.q, parts.response(o.Code, from)).Topics {
		topic := wire.TxnOffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			// A rejected partition keeps its own error, regardless of the commit's result.
			if code, refused := parts.refused[i][p.Partition]; refused {
				p.ErrorCode = int16(code)
			}
			topic.Partitions = append(topic.Partitions, wire.TxnOffsetCommitResponseTopicPartition(p))
		}
		out.Topics = append(out.Topics, topic)
	}
	return &out
}

// asOffsetCommit converts a TxnOffsetCommit request into the equivalent OffsetCommit request, without the
// transactional fields.
func asOffsetCommit(q *wire.TxnOffsetCommitRequest) *wire.OffsetCommitRequest {
	plain := wire.NewOffsetCommitRequest()
	plain.Group, plain.Generation, plain.MemberID, plain.InstanceID = q.Group, q.Generation, q.MemberID, q.InstanceID
	for _, t := range q.Topics {
		topic := wire.OffsetCommitRequestTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, wire.OffsetCommitRequestTopicPartition{Partition: p.Partition, Offset: p.Offset,
				LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata})
		}
		plain.Topics = append(plain.Topics, topic)
	}
	return &plain
}
