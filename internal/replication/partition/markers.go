package partition

import (
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/producer"
)

// MarkerResult is the result of writing a transaction marker. If Code is ErrNone, the transaction has ended in this
// partition once Partition.Outcome(Receipt, WaitISR) reports success, and not before.
type MarkerResult struct {
	Code    kafka.ErrorCode
	Receipt Receipt
	Waiting bool // Waiting is true if the waiter was registered.
	Written bool // Written is true if this call appended a marker, at offset Receipt.Base.
}

// End appends a transaction marker for the coordinator. A retried request does not write a second marker. The
// waiter w, which may be nil, is notified when the outcome is known. The caller must start the flush, so that many
// partitions can share one.
func (t Transactions) End(m producer.Marker, w *purgatory.Waiter) MarkerResult {
	var a after
	p := t.p
	p.mu.Lock()
	defer p.release(&a)
	if !t.leadsLocked() {
		return MarkerResult{Code: kafka.ErrNotLeaderOrFollower}
	}
	if p.mu.term.IsMirror {
		return MarkerResult{Code: kafka.ErrPolicyViolation}
	}
	if failed := p.padPromotedLocked(&a); failed.Code != kafka.ErrNone {
		return MarkerResult{Code: failed.Code}
	}
	term, table := t.termLocked()
	d := term.DecideMarker(table, m, p.log.End())
	switch {
	case d.Code != kafka.ErrNone:
		return MarkerResult{Code: d.Code}
	case d.Write:
		return t.writeLocked(m, w, &a)
	case p.mu.failed != nil:
		return MarkerResult{Code: kafka.ErrKafkaStorageError}
	}
	waiting := p.parkLocked(d.Await, &AppendRequest{Wait: WaitISR, Waiter: w})
	return MarkerResult{Receipt: Receipt{Epoch: p.mu.epoch, Base: d.Await, End: d.Await}, Waiting: waiting}
}

// Resolve is like End, but for a transaction in doubt that starts at offset `first`. It returns INVALID_TXN_STATE
// for any other transaction.
func (t Transactions) Resolve(id kafka.ProducerID, first kafka.Offset, commit bool, w *purgatory.Waiter) MarkerResult {
	var a after
	t.p.mu.Lock()
	defer t.p.release(&a)
	if !t.leadsLocked() {
		return MarkerResult{Code: kafka.ErrNotLeaderOrFollower}
	}
	term, table := t.termLocked()
	m, ok := term.Resolve(table, id, first, commit)
	if !ok {
		return MarkerResult{Code: kafka.ErrInvalidTxnState}
	}
	return t.writeLocked(m, w, &a)
}

func (t Transactions) writeLocked(m producer.Marker, w *purgatory.Waiter, a *after) MarkerResult {
	p := t.p
	if refusal := p.checkWritableLocked(!p.planted.Plants(p.planted.MarkersNeedSpace)); refusal.Code != kafka.ErrNone {
		return MarkerResult{Code: refusal.Code}
	}
	at, marker := p.clock.Now(), record.EndTxn{Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch}
	r := AppendRequest{CallerFlushes: true, Wait: WaitISR, Waiter: w}
	r.Records = record.AppendEndTxn(nil, m.Producer, m.MarkerEpoch, p.outward.rulesTime(at), marker)
	h, err := record.ParseHeader(r.Records)
	invariant.Check(err == nil, "the header of a marker: %v", err)
	result := p.storeLocked(&r, h, log.Sums{}, p.outward.appendTime(at))
	if result.Code != kafka.ErrNone {
		return MarkerResult{Code: result.Code}
	}
	term, table := t.termLocked()
	term.Marked(table, m, result.Receipt.End)
	p.appendedLocked(at, a)
	return MarkerResult{Receipt: result.Receipt, Waiting: result.Waiting, Written: true}
}
