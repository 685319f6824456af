package partition

import (
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/producer"
)

// Transactions groups the partition's methods for transactions. The producer.LeaderTxns of the current leader epoch
// decides which batches and markers are written. The methods are safe for concurrent use and never block.
type Transactions struct{ p *Partition }

// Transactions returns the partition's methods for transactions. It does not allocate.
func (p *Partition) Transactions() Transactions { return Transactions{p} }

// termLocked returns the leader's transaction state for the current leader epoch, created on first use, and the
// log's producer state table.
func (t Transactions) termLocked() (*producer.LeaderTxns, *producer.Table) {
	p := t.p
	if p.mu.txns == nil {
		cutBelow := kafka.Offset(0)
		if forced := p.mu.term.Forced; forced > 0 {
			_, cutBelow = p.log.EpochFloor(forced - 1)
		}
		p.mu.txns = producer.NewLeaderTxns(p.mu.epoch, cutBelow)
	}
	return p.mu.txns, p.log.Producers()
}

func (t Transactions) leadsLocked() bool { return t.p.mu.role == leads && !t.p.mu.suspended }

// Begin returns the producer.Verification that a transactional batch needs in order to be appended. The caller must have
// authorized the transactional id. If `verify` is true, the caller must check the transaction with its coordinator
// and store the reply in claim.Txn. A marker or a new leader epoch in the meantime invalidates the claim.
func (t Transactions) Begin(transactionalID string, id kafka.ProducerID, epoch kafka.ProducerEpoch) (
	claim producer.Verification, verify bool, code kafka.ErrorCode) {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	if !t.leadsLocked() {
		return producer.Verification{}, false, kafka.ErrNotLeaderOrFollower
	}
	if t.p.mu.term.IsMirror || t.p.mu.term.IsClosed {
		return producer.Verification{}, false, kafka.ErrPolicyViolation
	}
	term, table := t.termLocked()
	claim, verify = term.Begin(table, transactionalID, id, epoch)
	return claim, verify, kafka.ErrNone
}

// Admit checks whether the broker itself may append a transactional batch on behalf of a producer, and returns the
// codes of producer.LeaderTxns.Admit. The caller must ensure that no marker is written before that batch.
func (t Transactions) Admit(claim producer.Verification, id kafka.ProducerID, epoch kafka.ProducerEpoch) kafka.ErrorCode {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	if !t.leadsLocked() {
		return kafka.ErrNotLeaderOrFollower
	}
	term, table := t.termLocked()
	d := term.Admit(table, claim, id, epoch)
	if d.IsOvertaken {
		term.MarkOvertaken(table, id)
	}
	return d.Code
}

// Admits is like Partition.Admits, for transaction writes that may use the reserved disk space.
func (t Transactions) Admits() kafka.ErrorCode {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	return t.p.checkWritableLocked(true).Code
}

// lastStableLocked returns the last stable offset (LSO), at which read_committed consumers stop.
func (p *Partition) lastStableLocked() kafka.Offset {
	return p.log.Transactions().LastStable(p.highLocked())
}

// readTries is the maximum number of attempts for a read whose segment is replaced while it is being read.
const readTries = 4

// readForConsumer serves a read_committed consumer.
func (t Transactions) readForConsumer(r ReadRequest, read logRead, empty ReadResult) ReadResult {
	if o := &empty.Offsets; o.LastStable < o.HighWatermark && r.From >= o.LastStable {
		// Corruption holds the LSO back. Return an error, because clients take an empty response for the end of the
		// partition.
		if corruption := t.p.log.Transactions().Damage(); corruption != nil {
			t.p.tellUnreadable(corruption)
			empty.Code = kafka.ErrKafkaStorageError
			return empty
		}
		// Reload the LSO, because a repair may have just released it.
		o.LastStable = min(t.p.Offsets().LastStable, o.HighWatermark)
	}
	return t.read(r, read, empty)
}

// read reads up to the LSO, and adds the aborted transactions from the same segment.
func (t Transactions) read(r ReadRequest, read logRead, empty ReadResult) ReadResult {
	for range readTries {
		result := t.p.readTo(empty.Offsets.LastStable, r, read, empty)
		if result.Range.Source == nil {
			return result
		}
		aborted, err := t.p.log.Transactions().Aborted(result.Range)
		if err == nil {
			result.Aborted = aborted
			return result
		}
		result.Range.Source.Release()
		if !errors.Is(err, log.ErrChanged) {
			t.p.tellUnreadable(err)
			break
		}
	}
	empty.Code = kafka.ErrKafkaStorageError
	return empty
}

// OpenTransaction describes a transaction that has no commit or abort marker in the partition yet.
type OpenTransaction = producer.Description

// Open returns the partition's open transactions, oldest first. It returns nil if this replica is not the leader.
func (t Transactions) Open() []OpenTransaction {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	if t.p.mu.role != leads || !t.p.log.Producers().HadTransactions() {
		return nil
	}
	term, table := t.termLocked()
	open := term.Describe(table)
	for i := range open {
		if open[i].Doubt != "" && t.IsLSOBlocked() {
			open[i].Doubt = HiddenMarker
		}
	}
	return open
}

// HiddenMarker explains why an operator may not commit or abort a transaction while IsLSOBlocked is true. Repairing
// the corrupt records could reveal a marker with the opposite outcome.
const HiddenMarker = "corrupt records may hide its marker; first wait for their repair, or run `holdfast topic recover`"

// IsLSOBlocked reports whether the last stable offset is held back by corrupt records that may hide a transaction
// marker.
func (t Transactions) IsLSOBlocked() bool { return t.p.log.Transactions().Damage() != nil }

// MarkInDoubt records `why` the outcome of a producer's open transaction, which starts at offset `first`, is
// unknown. An empty reason clears the mark. The mark lasts for the current leader epoch.
func (t Transactions) MarkInDoubt(id kafka.ProducerID, first kafka.Offset, why string) {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	if t.p.mu.role == leads {
		term, table := t.termLocked()
		term.MarkInDoubt(table, id, first, why)
	}
}
