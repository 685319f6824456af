package groupsvc

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/producer"
)

// TxnCommit is a TxnOffsetCommit in progress: a producer wants to commit one group's offsets as part of its
// transaction.
type TxnCommit struct {
	c     *Coordinator
	shard *shard
	// Partition is the group's partition of __consumer_offsets, which must be part of the transaction.
	Partition kafka.TopicIDPartition
	// Claim identifies the producer's transaction. If Verify is true, the caller must first get Claim.Txn from the
	// transaction coordinator.
	Claim  producer.Verification
	Verify bool
}

// BeginTransactional is the first step of a TxnOffsetCommit, before the transaction is verified. It returns
// NOT_COORDINATOR if this broker cannot serve the group.
func (c *Coordinator) BeginTransactional(name, transactionalID string, by effect.Producer) (TxnCommit, kafka.ErrorCode) {
	s := c.shardOf(name)
	if s == nil {
		return TxnCommit{}, kafka.ErrNotCoordinator
	}
	claim, verify, code := s.Partition().Transactions().Begin(transactionalID, by.ID, by.Epoch)
	if code != kafka.ErrNone {
		return TxnCommit{}, kafka.ErrNotCoordinator
	}
	return TxnCommit{c: c, shard: s, Partition: s.Partition().ID(), Claim: claim, Verify: verify}, kafka.ErrNone
}

// Commit is the second step of a TxnOffsetCommit, and writes the offsets. The ticket's value is a
// *wire.OffsetCommitResponse or a group.OldConnection. The call can fail with the error codes of Coordinator.Commit
// and of partition.Transactions.Admit.
func (j TxnCommit) Commit(w *purgatory.Waiter, r group.TxnCommitRequest) *Ticket {
	return j.shard.CallInTransaction(w, j.Claim, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.CommitInTransaction(now, id, r)
	}, func() kafka.ErrorCode { return j.c.topicsGone(r.OffsetCommitRequest) })
}

// WriteMarker writes a transaction marker to a partition of __consumer_offsets through partition.Transactions.End.
// All markers for that topic must be written this way, or the groups would not learn of them. The ticket's code is
// ErrNone once the marker is committed. Otherwise it is an error of End, or a coordinator error after which the
// sender may retry. The caller must start the flush round.
func (c *Coordinator) WriteMarker(w *purgatory.Waiter, index kafka.PartitionIndex, m producer.Marker) *Ticket {
	return c.end(w, index, group.Marker{Producer: m.Producer, Commit: m.Commit},
		func(t partition.Transactions, w *purgatory.Waiter) partition.MarkerResult { return t.End(m, w) })
}

// Resolve ends an in-doubt transaction in a partition of __consumer_offsets. It works like WriteMarker, but calls
// partition.Transactions.Resolve.
func (c *Coordinator) Resolve(w *purgatory.Waiter, index kafka.PartitionIndex, id kafka.ProducerID, first kafka.Offset,
	commit bool) *Ticket {
	return c.end(w, index, group.Marker{Producer: id, Commit: commit},
		func(t partition.Transactions, w *purgatory.Waiter) partition.MarkerResult {
			return t.Resolve(id, first, commit, w)
		})
}

// end writes a transaction marker and passes the marker to the group state machine, without releasing the shard's
// lock in between.
func (c *Coordinator) end(w *purgatory.Waiter, index kafka.PartitionIndex, marker group.Marker,
	write func(partition.Transactions, *purgatory.Waiter) partition.MarkerResult) *Ticket {
	s := c.host.Shard(index)
	return s.CallAfter(w, func(w *purgatory.Waiter) (partition.Receipt, kafka.ErrorCode) {
		result := write(s.Partition().Transactions(), w)
		marker.Written = result.Written
		return result.Receipt, result.Code
	}, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.EndTransaction(now, id, marker)
	})
}
