package api

// AddOffsetsToTxn, key 25, versions 0 to 4. Clients use it with transaction version 1.
//
//	2 PRODUCER_FENCED (KIP-588); 3 flexible; 4 TRANSACTION_ABORTABLE (KIP-890)
//
// Behaviours: the group's partition of __consumer_offsets is added to the transaction. That topic is created if it
// does not exist yet.

import (
	"context"

	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txnsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (c txnCall) addOffsets(q *wire.AddOffsetsToTxnRequest) (*Reply, Pending) {
	answer := func(_ any, code kafka.ErrorCode) wire.Message {
		return &wire.AddOffsetsToTxnResponse{ErrorCode: c.reportCode(q.TransactionalID, code)}
	}
	code := c.refusal(q.TransactionalID)
	if code == kafka.ErrNone {
		code = c.authorize("Group", q.Group)
	}
	if code != kafka.ErrNone {
		return c.now(answer(nil, code))
	}
	if call := c.addGroup(q); call != nil {
		return c.await(call, answer)
	}
	return c.later(func(ctx context.Context) wire.Message {
		c.a.makeInternalTopic(ctx, &groupCoordinators)
		call := c.addGroup(q)
		if call == nil {
			return answer(nil, kafka.ErrCoordinatorNotAvailable)
		}
		return answer(call.Wait(ctx, nil))
	})
}

// addGroup asks the transaction coordinator to add the group's partition of __consumer_offsets to the transaction.
// It returns nil if that topic does not exist yet.
func (c txnCall) addGroup(q *wire.AddOffsetsToTxnRequest) *txnsvc.Call {
	topic := c.a.o.Quorum.Image().TopicByName(kafka.OffsetsTopic)
	if topic == nil {
		return nil
	}
	p, _ := txnsvc.PartitionIn(topic, groupsvc.PartitionOf(q.Group, len(topic.Partitions)))
	return c.coordinator.AddPartitions(c.client(), txn.AddRequest{TransactionalID: q.TransactionalID,
		Producer: producerOf(q.ProducerID, q.ProducerEpoch), Partitions: []txn.Partition{p}})
}
