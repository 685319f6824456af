package coord

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/producer"
)

// Joining is a producer that wants to commit offsets of one group in its transaction.
type Joining struct {
	c     *Coordinator
	shard *shard
	// Partition of the internal topic, which has to be part of the transaction.
	Partition kafka.TopicIDPartition
	// Claim needs its Txn from the transaction's coordinator, if Verify is set.
	Claim  producer.Claim
	Verify bool
}

// BeginTransactional is the first half of a TxnOffsetCommit. It refuses as a call would.
func (c *Coordinator) BeginTransactional(name, transactionalID string, by effect.Producer) (Joining, kafka.ErrorCode) {
	s := c.shardOf(name)
	if s == nil {
		return Joining{}, kafka.ErrNotCoordinator
	}
	claim, verify, code := s.Partition().Transactions().Begin(transactionalID, by.ID, by.Epoch)
	if code != kafka.ErrNone {
		return Joining{}, kafka.ErrNotCoordinator
	}
	return Joining{c: c, shard: s, Partition: s.Partition().ID(), Claim: claim, Verify: verify}, kafka.ErrNone
}

// Commit is the second half, and like Coordinator.Commit: *wire.OffsetCommitResponse, or group.OldConnection.
// It refuses with the codes of partition.Transactions.Admit as well.
func (j Joining) Commit(w *purgatory.Waiter, r group.TxnCommitRequest) *Ticket {
	return j.shard.CallInTransaction(w, j.Claim, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.CommitInTransaction(now, id, r)
	}, func() kafka.ErrorCode { return j.c.topicsGone(r.OffsetCommitRequest) })
}

// Mark is partition.Transactions.End for a partition of the internal topic, whose markers all have to come this way:
// its groups would not hear of any other. The code is ErrNone when the marker is committed. It is that of End, or that
// of any call, which the sender may repeat. The caller has the flush round begun.
func (c *Coordinator) Mark(w *purgatory.Waiter, index kafka.PartitionIndex, m producer.Marker) *Ticket {
	return c.end(w, index, group.Marker{Producer: m.Producer, Commit: m.Commit},
		func(t partition.Transactions, w *purgatory.Waiter) partition.Ending { return t.End(m, w) })
}

// Resolve is to partition.Transactions.Resolve what Mark is to End.
func (c *Coordinator) Resolve(w *purgatory.Waiter, index kafka.PartitionIndex, id kafka.ProducerID, first kafka.Offset,
	commit bool) *Ticket {
	return c.end(w, index, group.Marker{Producer: id, Commit: commit},
		func(t partition.Transactions, w *purgatory.Waiter) partition.Ending {
			return t.Resolve(id, first, commit, w)
		})
}

// end writes a marker and tells the machine, under one hold of the shard's lock.
func (c *Coordinator) end(w *purgatory.Waiter, index kafka.PartitionIndex, marker group.Marker,
	write func(partition.Transactions, *purgatory.Waiter) partition.Ending) *Ticket {
	s := c.host.Shard(index)
	return s.CallAfter(w, func(w *purgatory.Waiter) (partition.Receipt, kafka.ErrorCode) {
		ending := write(s.Partition().Transactions(), w)
		marker.Written = ending.Written
		return ending.Receipt, ending.Code
	}, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.EndTransaction(now, id, marker)
	})
}
