package txnsvc

import (
	"context"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

const (
	// verifyTimeout is how long a leader retries a transaction verification before the client gets a retriable
	// error.
	verifyTimeout = time.Second
	// verifyRetryInterval is the minimum time between the starts of two verification attempts. An attempt that
	// waited for markers at the coordinator has already taken longer, and is repeated at once.
	verifyRetryInterval = 20 * time.Millisecond
	// verifiedMax limits the partitions in one verification request, which keeps the request under 3 MB. Batches
	// for further partitions get a retriable error.
	verifiedMax = 10_000
)

// Claim is what a producer's first transactional batch in a partition implies: that the partition is part of the
// producer's open transaction. The leader must verify the claim with the coordinator.
type Claim struct {
	Partition     kafka.TopicIDPartition
	LeaderEpoch   kafka.LeaderEpoch // the partition's leader epoch at the leader that requests the verification
	ProducerID    kafka.ProducerID
	ProducerEpoch kafka.ProducerEpoch
}

// Verdict is the coordinator's reply to a Claim. All temporary failures are reported as CONCURRENT_TRANSACTIONS.
type Verdict struct {
	Code kafka.ErrorCode
	// Version and Number identify the transaction. They are valid only if Code is ErrNone.
	Version int8
	Number  int64
}

// Verify asks the coordinator of a transactional id whether the claimed partitions are part of the id's open
// transaction. If `add` is true (transaction version 2), the coordinator adds the partitions. Verify returns one
// verdict per claim, and blocks for about two seconds at most.
func (c *Coordinator) Verify(ctx context.Context, transactionalID string, add bool, claims []Claim) []Verdict {
	q, verdicts := buildVerifyRequest(claims, c.o.Image().Served().TopicByID)
	if len(q.Partitions) == 0 {
		return verdicts
	}
	q.TransactionalID, q.Add = transactionalID, add
	verdict := c.verifyWithRetries(ctx, &q)
	for i := range verdicts {
		if verdicts[i].Code == kafka.ErrNone {
			verdicts[i] = verdict
		}
	}
	return verdicts
}

// buildVerifyRequest combines the claims into one VerifyTransaction request. A claim that cannot be included gets
// an error in `verdicts`, and all other verdicts are left at ErrNone.
func buildVerifyRequest(claims []Claim, topicOf func(kafka.TopicID) *meta.Topic) (q wire.VerifyTransactionRequest, verdicts []Verdict) {
	verdicts = make([]Verdict, len(claims))
	asked := make(map[kafka.TopicIDPartition]bool)
	for i, claim := range claims {
		switch topic := topicOf(claim.Partition.TopicID); {
		case claim.ProducerID != claims[0].ProducerID: // a transactional id has only one producer id at a time
			verdicts[i].Code = kafka.ErrInvalidProducerIDMapping
		// Return a retriable error. The retry finds out which epoch is valid, or that the topic is deleted.
		case claim.ProducerEpoch != claims[0].ProducerEpoch, topic == nil:
			verdicts[i].Code = kafka.ErrConcurrentTransactions
		case asked[claim.Partition]:
		case len(asked) == verifiedMax:
			verdicts[i].Code = kafka.ErrConcurrentTransactions
		default:
			asked[claim.Partition] = true
			q.ProducerID, q.ProducerEpoch = int64(claim.ProducerID), int16(claim.ProducerEpoch)
			q.Partitions = append(q.Partitions, wire.VerifyTransactionRequestPartition{Topic: topic.Name, TopicID: topic.ID,
				Partition: int32(claim.Partition.Partition), LeaderEpoch: int32(claim.LeaderEpoch)})
		}
	}
	return q, verdicts
}

// verifyWithRetries repeats a verification while the coordinator is unavailable or returns a retriable error, for
// up to verifyTimeout.
func (c *Coordinator) verifyWithRetries(ctx context.Context, q *wire.VerifyTransactionRequest) Verdict {
	began := c.o.Clock.Now()
	for purpose := peer.Verification; ; purpose = peer.Overdue {
		attempt := c.o.Clock.Now()
		if verdict, final := c.verifyOnce(ctx, purpose, q); final {
			return verdict
		}
		if c.o.Clock.Since(began) >= verifyTimeout ||
			!clock.Wait(ctx, c.o.Clock, max(0, verifyRetryInterval-c.o.Clock.Since(attempt)), nil) {
			return Verdict{Code: kafka.ErrConcurrentTransactions}
		}
	}
}

func (c *Coordinator) verifyOnce(ctx context.Context, purpose peer.Purpose, q *wire.VerifyTransactionRequest) (v Verdict, final bool) {
	asked := termOf(c.o.Image(), q.TransactionalID)
	if asked.leader == kafka.NoBroker {
		return v, false
	}
	answer := requestBroker[*wire.VerifyTransactionResponse](ctx, c, asked.leader, purpose, q)
	if answer == nil {
		return v, false
	}
	v = Verdict{Code: kafka.ErrorCode(answer.ErrorCode), Version: answer.Version, Number: answer.Number}
	if isFatalForProducer(v.Code) {
		return v, !c.mayBeDeposed(ctx, q.TransactionalID, asked.epoch)
	}
	return v, !v.Code.Retriable() && v.Code != kafka.ErrBrokerNotAvailable
}

// verify handles a VerifyTransaction request from a partition leader, on the coordinator.
func (c *Coordinator) verify(ctx context.Context, q *wire.VerifyTransactionRequest) *wire.VerifyTransactionResponse {
	request := txn.VerifyRequest{Add: q.Add, MaxWait: handlerTimeout, AddRequest: txn.AddRequest{TransactionalID: q.TransactionalID,
		Producer: txn.Producer{ID: kafka.ProducerID(q.ProducerID), Epoch: kafka.ProducerEpoch(q.ProducerEpoch)}}}
	for _, p := range q.Partitions {
		request.Partitions = append(request.Partitions, txn.Partition{Topic: p.Topic, ID: p.TopicID,
			Index: kafka.PartitionIndex(p.Partition), LeaderEpoch: kafka.LeaderEpoch(p.LeaderEpoch)})
	}
	s, w := c.host.ShardOf(q.TransactionalID), expect(1)
	t := s.Call(w.Waiter, func(m *txn.Machine, now kafka.Timestamp, id effect.CallID) txn.Effects {
		return m.Verify(now, id, request)
	})
	w.await(ctx, c.o.Clock, handlerTimeout)
	o := outcomeOf(t, kafka.ErrConcurrentTransactions)
	out := &wire.VerifyTransactionResponse{ErrorCode: int16(codeIn(o))}
	if admission, ok := o.Value.(*txn.Admission); ok {
		out.Version, out.Number = admission.Transaction.Version, admission.Transaction.Number
	}
	return out
}
