package api

import (
	"context"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txnsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/producer"
)

// produceAdds is the first Produce version that implicitly adds its partitions to the transaction (KIP-890).
const produceAdds = 12

// txnBatches holds the transactional batches of a produce request, each with the state of its transaction
// verification.
type txnBatches struct {
	transactionalID string
	of              map[*wire.ProduceRequestTopicPartition]*txnBatch
	unverified      []*txnBatch
}

// txnBatch is one transactional batch of a produce request. The batch is appended to the partition for which it was
// verified, even if the topic name refers to another topic by then.
type txnBatch struct {
	part   *partition.Partition
	origin producer.Origin
	claim  producer.Verification
	code   kafka.ErrorCode
}

// findTxnBatches collects the transactional batches of a produce request, and determines which need verification by
// the transaction coordinator. The client must already be authorized for the transactional id.
func (p *producing) findTxnBatches(q *wire.ProduceRequest) *txnBatches {
	all := &txnBatches{transactionalID: *q.TransactionID, of: map[*wire.ProduceRequestTopicPartition]*txnBatch{}}
	for i := range q.Topics {
		t := &q.Topics[i]
		for j := range t.Partitions {
			in := &t.Partitions[j]
			h, err := record.ParseHeader(in.Records)
			if err != nil || !h.Attributes.Transactional() || h.Attributes.Control() || !h.HasProducer() {
				continue // The partition appends this as a non-transactional batch, or rejects it as invalid.
			}
			c := &txnBatch{origin: producer.OriginOf(h)}
			all.of[in] = c
			if c.part, c.code = p.find(t, in.Partition); c.code != kafka.ErrNone {
				continue
			}
			verify := false
			if c.claim, verify, c.code = c.part.Transactions().Begin(*q.TransactionID, h.ProducerID, h.ProducerEpoch); verify {
				all.unverified = append(all.unverified, c)
			}
		}
	}
	return all
}

func (all *txnBatches) needsVerifying() bool { return all != nil && len(all.unverified) > 0 }

// verify asks the transaction coordinator, in one call, to verify all batches that are the first of their
// transaction in a partition. It takes at most about a second.
func (all *txnBatches) verify(ctx context.Context, p *producing) {
	if !all.needsVerifying() {
		return
	}
	questions := make([]txnsvc.Claim, len(all.unverified))
	for i, c := range all.unverified {
		questions[i] = txnsvc.Claim{Partition: c.part.ID(), LeaderEpoch: c.claim.Guard.LeaderEpoch,
			ProducerID: c.origin.ID, ProducerEpoch: c.origin.Epoch}
	}
	version := p.request.Header.Version
	for i, v := range p.a.o.Verifier.Verify(ctx, all.transactionalID, version >= produceAdds, questions) {
		c := all.unverified[i]
		c.claim.Txn = producer.Txn{Producer: c.origin.ID, Epoch: c.origin.Epoch, Number: v.Number, Version: v.Version}
		c.code = transactionalCode(v.Code, version)
	}
}

// partitionOfBatch returns the partition to which a batch is appended, and the batch's transaction verification.
// The verification is nil for a non-transactional batch.
func (p *producing) partitionOfBatch(t *wire.ProduceRequestTopic, in *wire.ProduceRequestTopicPartition) (
	*partition.Partition, *producer.Verification, kafka.ErrorCode) {
	if p.claims != nil {
		if c := p.claims.of[in]; c != nil {
			return c.part, &c.claim, c.code
		}
	}
	part, code := p.find(t, in.Partition)
	return part, nil, code
}

// transactionalCode maps the error for a rejected transactional batch to the code that the given Produce version
// understands.
func transactionalCode(code kafka.ErrorCode, version int16) kafka.ErrorCode {
	if code == kafka.ErrInvalidTxnState { // The batch's transaction has ended, but the producer may begin another.
		code = kafka.ErrTransactionAbortable
	}
	return txn.ProduceError(code, version)
}
