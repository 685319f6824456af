package api

// EndTxn, key 26, versions 0 to 5.
//
//	2 PRODUCER_FENCED (KIP-588); 3 flexible; 4 TRANSACTION_ABORTABLE
//	5 transaction version 2: the response has the producer's next epoch (KIP-890)
//
// Behaviours: the response is sent once the commit or abort decision is durable in the transaction log. The markers
// are written afterwards. A commit of a transaction that an operator has aborted is recorded as a producer error.
//
// Deviations from Apache Kafka:
//   - In transaction version 1, a request that arrives on an older connection than the transactional id's last
//     accepted request gets COORDINATOR_NOT_AVAILABLE, and the connection is closed. Such a request may have been
//     delayed, and would end the next transaction.

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (c txnCall) endTxn(q *wire.EndTxnRequest) (*Reply, Pending) {
	answer := func(value any, code kafka.ErrorCode) wire.Message {
		out := wire.NewEndTxnResponse()
		if code == kafka.ErrNone {
			out = *value.(*wire.EndTxnResponse)
		}
		out.ErrorCode = c.reportCode(q.TransactionalID, code)
		return &out
	}
	if code := c.refusal(q.TransactionalID); code != kafka.ErrNone {
		return c.now(answer(nil, code))
	}
	from := c.request.sender()
	return c.await(c.coordinator.EndTxn(c.client(), q), func(value any, code kafka.ErrorCode) wire.Message {
		if q.Commit && code != kafka.ErrNone && !code.Retriable() {
			c.noteRefusedCommit(q, from)
		}
		return answer(value, code)
	})
}

// noteRefusedCommit records a producer error if the commit was refused because an operator has aborted the
// transaction. Applications repeat a transaction that has failed, but not one that their checkpoint already counts as
// written.
func (c txnCall) noteRefusedCommit(q *wire.EndTxnRequest, from *sender) {
	if !c.coordinator.WasAbortedByOperator(q.TransactionalID, producerOf(q.ProducerID, q.ProducerEpoch)) {
		return
	}
	c.a.o.Signs.NoteAbortedCommit(from.writer, from.client)
}
