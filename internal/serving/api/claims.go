package api

import (
	"strings"

	"holdfast/internal/coordinator/txncoord"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/producer"
)

// The versions of Produce that KIP-890 has brought.
const (
	produceKnowsAbortable = 11
	produceAdds           = 12 // and knows CONCURRENT_TRANSACTIONS
)

// claims are the transactional batches of a produce request, each with its right to be part of a transaction.
type claims struct {
	of         map[*wire.ProduceRequestTopicPartition]*claimed
	unverified []*claimed
}

// claimed is one of them. It goes to the partition that it was verified for, also if another topic has that name by then.
type claimed struct {
	part   *partition.Partition
	origin producer.Origin
	claim  producer.Claim
	code   kafka.ErrorCode
}

// claimAll finds the transactional batches of a request whose client may use its transactional id.
func (p *producing) claimAll(q *wire.ProduceRequest) claims {
	all := claims{of: map[*wire.ProduceRequestTopicPartition]*claimed{}}
	for i := range q.Topics {
		t := &q.Topics[i]
		for j := range t.Partitions {
			in := &t.Partitions[j]
			h, err := record.ParseHeader(in.Records)
			if err != nil || !h.Attributes.Transactional() || h.Attributes.Control() || !h.HasProducer() {
				continue // the partition takes it as a plain batch, or says what is wrong with it
			}
			c := &claimed{origin: producer.OriginOf(h)}
			all.of[in] = c
			if c.part, c.code = p.find(t, in.Partition); c.code != kafka.ErrNone {
				continue
			}
			verify := false
			if c.claim, verify, c.code = partition.TransactionsOf(c.part).Begin(*q.TransactionID, h.ProducerID, h.ProducerEpoch); verify {
				all.unverified = append(all.unverified, c)
			}
		}
	}
	return all
}

// verify asks the coordinator about all batches at once that are the first of their transaction in a partition. The
// connection's reader waits for that, a second or so at most: later batches keep their order, and no other connection waits.
func (all claims) verify(p *producing, transactionalID string) {
	if len(all.unverified) == 0 {
		return
	}
	questions := make([]txncoord.Claim, len(all.unverified))
	for i, c := range all.unverified {
		questions[i] = txncoord.Claim{Partition: c.part.ID(), LeaderEpoch: c.claim.Guard.LeaderEpoch,
			ProducerID: c.origin.ID, ProducerEpoch: c.origin.Epoch}
	}
	version := p.request.Header.Version
	ctx, cancel := inReader()
	defer cancel()
	for i, v := range p.a.o.Verifier.Verify(ctx, strings.Clone(transactionalID), version >= produceAdds, questions) {
		c := all.unverified[i]
		c.claim.Txn = producer.Txn{Producer: c.origin.ID, Epoch: c.origin.Epoch, Number: v.Number, Version: v.Version}
		c.code = transactionalCode(v.Code, version)
	}
}

// findClaimed is find for any batch. The claim is nil for one that is not transactional.
func (p *producing) findClaimed(t *wire.ProduceRequestTopic, in *wire.ProduceRequestTopicPartition) (
	*partition.Partition, *producer.Claim, kafka.ErrorCode) {
	if c := p.claims.of[in]; c != nil {
		return c.part, &c.claim, c.code
	}
	part, code := p.find(t, in.Partition)
	return part, nil, code
}

// transactionalCode is the code by which a version of Produce hears why a transactional batch was refused.
func transactionalCode(code kafka.ErrorCode, version int16) kafka.ErrorCode {
	switch code {
	case kafka.ErrProducerFenced:
		return kafka.ErrInvalidProducerEpoch
	case kafka.ErrConcurrentTransactions:
		if version < produceAdds {
			return kafka.ErrNotEnoughReplicas
		}
	case kafka.ErrTransactionAbortable, kafka.ErrInvalidTxnState:
		if version < produceKnowsAbortable {
			return kafka.ErrInvalidTxnState
		}
		return kafka.ErrTransactionAbortable
	}
	return code
}
