package api

import (
	"context"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txncoord"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/producer"
)

// produceAdds is the first version of Produce that adds its partitions to the transaction (KIP-890).
const produceAdds = 12

// claims are the transactional batches of a produce request, each with its right to be part of a transaction.
type claims struct {
	transactionalID string
	of              map[*wire.ProduceRequestTopicPartition]*claimed
	unverified      []*claimed
}

// claimed is one of them. It goes to the partition that it was verified for, also if another topic has that name by then.
type claimed struct {
	part   *partition.Partition
	origin producer.Origin
	claim  producer.Claim
	code   kafka.ErrorCode
}

// claimAll finds the transactional batches of a request whose client may use its transactional id.
func (p *producing) claimAll(q *wire.ProduceRequest) *claims {
	all := &claims{transactionalID: *q.TransactionID, of: map[*wire.ProduceRequestTopicPartition]*claimed{}}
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
			if c.claim, verify, c.code = c.part.Transactions().Begin(*q.TransactionID, h.ProducerID, h.ProducerEpoch); verify {
				all.unverified = append(all.unverified, c)
			}
		}
	}
	return all
}

func (all *claims) needsVerifying() bool { return all != nil && len(all.unverified) > 0 }

// verify asks the coordinator about all batches at once that are the first of their transaction in a partition. That
// takes a second or so at most.
func (all *claims) verify(ctx context.Context, p *producing) {
	if !all.needsVerifying() {
		return
	}
	questions := make([]txncoord.Claim, len(all.unverified))
	for i, c := range all.unverified {
		questions[i] = txncoord.Claim{Partition: c.part.ID(), LeaderEpoch: c.claim.Guard.LeaderEpoch,
			ProducerID: c.origin.ID, ProducerEpoch: c.origin.Epoch}
	}
	version := p.request.Header.Version
	for i, v := range p.a.o.Verifier.Verify(ctx, all.transactionalID, version >= produceAdds, questions) {
		c := all.unverified[i]
		c.claim.Txn = producer.Txn{Producer: c.origin.ID, Epoch: c.origin.Epoch, Number: v.Number, Version: v.Version}
		c.code = transactionalCode(v.Code, version)
	}
}

// findClaimed is find for any batch. The claim is nil for one that is not transactional.
func (p *producing) findClaimed(t *wire.ProduceRequestTopic, in *wire.ProduceRequestTopicPartition) (
	*partition.Partition, *producer.Claim, kafka.ErrorCode) {
	if p.claims != nil {
		if c := p.claims.of[in]; c != nil {
			return c.part, &c.claim, c.code
		}
	}
	part, code := p.find(t, in.Partition)
	return part, nil, code
}

// transactionalCode is the code by which a version of Produce hears why a transactional batch was refused.
func transactionalCode(code kafka.ErrorCode, version int16) kafka.ErrorCode {
	if code == kafka.ErrInvalidTxnState { // its transaction has ended, and the producer may begin another one
		code = kafka.ErrTransactionAbortable
	}
	return txn.ProduceError(code, version)
}
