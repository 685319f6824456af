package partition

import (
	"errors"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/producer"
)

// Transactions is a partition as transactions use it. What is written is decided by the
// producer.Term of the leader epoch. Its methods are safe for concurrent use and never wait.
type Transactions struct{ p *Partition }

// Transactions costs nothing.
func (p *Partition) Transactions() Transactions { return Transactions{p} }

// termLocked is the term of a leader, and the table that it decides with.
func (t Transactions) termLocked() (*producer.Term, *producer.Table) {
	p := t.p
	if p.mu.txns == nil {
		cutBelow := kafka.Offset(0)
		if forced := p.mu.term.Forced; forced > 0 {
			_, cutBelow = p.log.EpochFloor(forced - 1)
		}
		p.mu.txns = producer.NewTerm(p.mu.epoch, cutBelow)
	}
	return p.mu.txns, p.log.Producers()
}

func (t Transactions) leadsLocked() bool { return t.p.mu.role == leads && !t.p.mu.suspended }

// Begin returns the claim for a transactional batch whose client may use the transactional id. If verify
// is set, the caller asks the coordinator and puts the answer into the claim's Txn. A marker that
// comes meanwhile, or another leader epoch, makes the claim void.
func (t Transactions) Begin(transactionalID string, id kafka.ProducerID, epoch kafka.ProducerEpoch) (
	claim producer.Claim, verify bool, code kafka.ErrorCode) {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	if !t.leadsLocked() {
		return producer.Claim{}, false, kafka.ErrNotLeaderOrFollower
	}
	if t.p.mu.term.IsMirror || t.p.mu.term.IsClosed {
		return producer.Claim{}, false, kafka.ErrPolicyViolation
	}
	term, table := t.termLocked()
	claim, verify = term.Begin(table, transactionalID, id, epoch)
	return claim, verify, kafka.ErrNone
}

// Admit says whether the broker may append a transactional batch of its own for a producer; the codes are
// those of producer.Term.Admit. The caller sees to it that no marker is written before that batch.
func (t Transactions) Admit(claim producer.Claim, id kafka.ProducerID, epoch kafka.ProducerEpoch) kafka.ErrorCode {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	if !t.leadsLocked() {
		return kafka.ErrNotLeaderOrFollower
	}
	term, table := t.termLocked()
	return term.Admit(table, claim, id, epoch)
}

// Admits is Partition.Admits for what may use the disk's reserve.
func (t Transactions) Admits() kafka.ErrorCode {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	refusal, _ := t.p.admitLocked(true, true)
	return refusal.Code
}

// appendLocked appends a batch with a claim.
func (t Transactions) appendLocked(r AppendRequest, c *config.Topic, h record.Header, sums log.Sums, now kafka.Timestamp) AppendResult {
	if !h.Attributes.Transactional() {
		return AppendResult{Code: kafka.ErrInvalidRecord, Message: "the batch is not transactional"}
	}
	term, table := t.termLocked()
	if !r.Own {
		if code := term.Admit(table, *r.Claim, h.ProducerID, h.ProducerEpoch); code != kafka.ErrNone {
			return AppendResult{Code: code, Message: whyNotAdmitted[code]}
		}
		verdict, err := t.checkSequenceLocked(h, &r)
		if err != nil {
			return refuse(err)
		}
		if verdict.Duplicate {
			return t.p.repeatedLocked(r, c, h, verdict)
		}
	}
	result := t.p.storeLocked(&r, h, sums, now)
	if result.Code == kafka.ErrNone {
		term.Joined(table, *r.Claim)
	}
	return result
}

var whyNotAdmitted = map[kafka.ErrorCode]string{
	kafka.ErrInvalidProducerEpoch: "the transaction was aborted, or a newer producer uses the transactional id",
	kafka.ErrInvalidTxnState:      "the transaction has ended in this partition",
	kafka.ErrConcurrentTransactions: "the partition has a new leader epoch, or a transaction of this producer is in doubt; " +
		"if this lasts, see holdfast cluster health",
}

// checkSequenceLocked is checkSequence for a transactional batch.
func (t Transactions) checkSequenceLocked(h record.Header, r *AppendRequest) (producer.Verdict, error) {
	term, table := t.termLocked()
	switch {
	case r.Behind && h.BaseSequence != 0 && !table.Knows(h.ProducerID):
		return producer.Verdict{}, kafka.ErrOutOfOrderSequenceNumber
	case !r.First || r.Claim.Txn.Version >= 2:
		return term.Check(table, *r.Claim, h, 0)
	}
	verdict, err := term.Check(table, *r.Claim, h, t.p.oldProducers)
	if errors.Is(err, kafka.ErrOutOfOrderSequenceNumber) &&
		(table.MayHaveMissed(h, t.p.log.Told().Used) || table.HasOnlyMarkers(h, t.p.oldProducers)) {
		return verdict, nil
	}
	return verdict, err
}

// lastStableLocked is where those stop who read committed records only.
func (p *Partition) lastStableLocked() kafka.Offset {
	return p.log.Transactions().LastStable(p.highLocked())
}

// readTries is how often a read begins again because its segment was replaced meanwhile.
const readTries = 4

// read is readTo for committed records only: they come with the aborted transactions of the same segment.
func (t Transactions) read(r ReadRequest, empty ReadResult) ReadResult {
	if o := &empty.Offsets; o.LastStable < o.HighWatermark && r.From >= o.LastStable && !r.Mends {
		if rot := t.p.log.Transactions().Damage(); rot != nil { // clients take an empty answer for the end of the partition
			t.p.tellUnreadable(rot)
			empty.Code = kafka.ErrKafkaStorageError
			return empty
		}
		o.LastStable = min(t.p.snapshot().LastStable, o.HighWatermark) // it may have been held a moment ago
	}
	for range readTries {
		result := t.p.readTo(empty.Offsets.LastStable, r, empty)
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

// OpenTransaction is a transaction without a marker.
type OpenTransaction = producer.Description

// Open lists the open transactions of a partition that is led here, the oldest first.
func (t Transactions) Open() []OpenTransaction {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	if t.p.mu.role != leads || !t.p.log.Producers().HadTransactions() {
		return nil
	}
	term, table := t.termLocked()
	open := term.Describe(table)
	for i := range open {
		if open[i].Doubt != "" && t.Held() {
			open[i].Doubt = HiddenMarker
		}
	}
	return open
}

// HiddenMarker is why nobody may choose the outcome of a transaction while the partition is Held: the repair would overrule that.
const HiddenMarker = "corrupt records may hide its marker; first wait for their repair, or run `holdfast topic recover`"

// Held reports whether corruption, which may hide a marker, holds the last stable offset back.
func (t Transactions) Held() bool { return t.p.log.Transactions().Damage() != nil }

// Doubt says why the outcome of a producer's open transaction, which begins at first, is not known; an empty
// reason withdraws that. It counts for the leader epoch.
func (t Transactions) Doubt(id kafka.ProducerID, first kafka.Offset, why string) {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	if t.p.mu.role == leads {
		term, table := t.termLocked()
		term.Doubt(table, id, first, why)
	}
}
