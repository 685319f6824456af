package api

// AddPartitionsToTxn, key 24, versions 0 to 3. Clients use it with transaction version 1.
//
//	2 PRODUCER_FENCED (KIP-588); 3 flexible
//
// Behaviours: either all partitions are added or none. If one partition is rejected, the others get
// OPERATION_NOT_ATTEMPTED.
//
// Deviations from Apache Kafka:
//   - Versions 4 and 5, which only brokers send, are not offered.
//   - A request that arrives while the previous transaction is completing waits for it, and gets
//     CONCURRENT_TRANSACTIONS only after a second.

import (
	"cmp"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txnsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (c txnCall) addPartitions(q *wire.AddPartitionsToTxnRequest) (*Reply, Pending) {
	refused := make(map[kafka.TopicPartition]kafka.ErrorCode)
	answer := func(_ any, others kafka.ErrorCode) wire.Message {
		out := wire.NewAddPartitionsToTxnResponse()
		for _, t := range q.Topics {
			topic := wire.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
			for _, index := range t.Partitions {
				code := cmp.Or(refused[kafka.TopicPartition{Topic: t.Topic, Partition: kafka.PartitionIndex(index)}], others)
				topic.Partitions = append(topic.Partitions,
					wire.AddPartitionsToTxnResponseTopicPartition{Partition: index, ErrorCode: int16(code)})
			}
			out.Topics = append(out.Topics, topic)
		}
		if len(refused) == 0 {
			c.reportCode(q.TransactionalID, others)
		}
		return &out
	}
	if code := c.refusal(q.TransactionalID); code != kafka.ErrNone {
		return c.now(answer(nil, code))
	}
	add := txn.AddRequest{TransactionalID: q.TransactionalID, Producer: producerOf(q.ProducerID, q.ProducerEpoch)}
	image := c.a.o.Quorum.Image()
	for _, t := range q.Topics {
		topic, code := c.writable(image, t.Topic)
		for _, index := range t.Partitions {
			p, known := txnsvc.PartitionIn(topic, kafka.PartitionIndex(index))
			if !known {
				refused[kafka.TopicPartition{Topic: t.Topic, Partition: kafka.PartitionIndex(index)}] =
					cmp.Or(code, kafka.ErrUnknownTopicOrPartition)
			}
			add.Partitions = append(add.Partitions, p)
		}
	}
	if len(refused) > 0 {
		c.a.fail(c.request)
		return c.now(answer(nil, kafka.ErrOperationNotAttempted))
	}
	return c.await(c.coordinator.AddPartitions(c.client(), add), answer)
}

// writable returns the topic if the client may write to it in a transaction, or nil if the topic does not exist. An
// unauthorized client does not learn whether the topic exists.
func (c txnCall) writable(image *meta.Image, name string) (*meta.Topic, kafka.ErrorCode) {
	if code := c.authorize("Topics", name); code != kafka.ErrNone {
		return nil, code
	}
	if kafka.IsInternalTopic(name) {
		return nil, kafka.ErrTopicAuthorizationFailed
	}
	t := image.Served().TopicByName(name)
	// Reject mirror topics, because an abort marker would take the offset of the source cluster's next record.
	if t != nil && t.Mirror.IsCopying() {
		return nil, kafka.ErrPolicyViolation
	}
	if t != nil && t.Mirror.IsClosed() {
		return nil, kafka.ErrPolicyViolation
	}
	return t, kafka.ErrNone
}
