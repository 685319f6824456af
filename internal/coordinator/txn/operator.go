package txn

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// Abort aborts the open transaction of a transactional id for an operator, in the same way as a timeout would. If
// `only` is not nil, the transaction must belong to that producer. The reply is an *Admission with one of these
// codes:
//   - ErrNone if the transaction is being aborted.
//   - INVALID_TXN_STATE if no transaction is open, the commit is already decided, or the transaction is in doubt.
//   - INVALID_PRODUCER_EPOCH if the transaction belongs to another producer.
//   - TRANSACTIONAL_ID_NOT_FOUND if the id is unknown.
//   - COORDINATOR_NOT_AVAILABLE if the log accepts no records.
func (m *Machine) Abort(now kafka.Timestamp, id effect.CallID, transactionalID string, only *Producer) Effects {
	try := func(o *operation, e *entry) kafka.ErrorCode {
		switch {
		case e == nil:
			return kafka.ErrTransactionalIDNotFound
		case e.state.idle(), e.state == PrepareCommit, e.trust == inDoubt:
			return kafka.ErrInvalidTxnState
		case only != nil && *only != e.txn.Producer:
			return kafka.ErrInvalidProducerEpoch
		case !o.mayEnd():
			return kafka.ErrCoordinatorNotAvailable
		case e.state == Ongoing:
			o.abortAndFence(e, ByOperator, e.producer)
		}
		return kafka.ErrNone
	}
	return m.serve(now, transactionalID, &call{id: id, try: try, respond: admission})
}

// Resolve commits or aborts an in-doubt transaction for an operator. The reply is an *Admission. Its code is
// ErrNone on success, also for a repeated call. The code is INVALID_TXN_STATE if the transaction is not in doubt or
// the opposite decision is stored, and TRANSACTIONAL_ID_NOT_FOUND if the id is unknown.
func (m *Machine) Resolve(now kafka.Timestamp, id effect.CallID, transactionalID string, commit bool) Effects {
	try := func(o *operation, e *entry) kafka.ErrorCode {
		switch {
		case e == nil:
			return kafka.ErrTransactionalIDNotFound
		case e.trust != inDoubt && e.state != Ongoing && e.cause == ByResolution && e.commit == commit:
			return kafka.ErrNone
		case e.trust != inDoubt, e.state.Ending() && e.commit != commit:
			return kafka.ErrInvalidTxnState
		case !o.mayEnd():
			return kafka.ErrCoordinatorNotAvailable
		}
		e.trust = outdated
		e.markerEpoch = e.txn.Epoch + 1
		o.decide(e, commit, ByResolution)
		return kafka.ErrNone
	}
	return m.serve(now, transactionalID, &call{id: id, try: try, respond: admission})
}

// WasAbortedByOperator reports whether the newest transaction of a transactional id belongs to the producer p, and
// was aborted through Abort or Resolve. The answer comes from stored state, so every coordinator gives it until the id
// begins another transaction or expires.
func (m *Machine) WasAbortedByOperator(transactionalID string, p Producer) bool {
	e := m.entries[transactionalID]
	return e != nil && e.txn.Producer == p && e.decision() == aborted && (e.cause == ByOperator || e.cause == ByResolution)
}

// Outcome is the state, according to the coordinator, of a transaction that a partition shows as open.
type Outcome int8

// These are the outcomes that Inquire can report.
const (
	// Unknown means that the coordinator has no such transaction, or cannot distinguish it from another transaction
	// with the same producer epoch.
	Unknown Outcome = iota
	Open
	Committing
	Aborting
	Committed
	Aborted
	InDoubt
)

// Finding is the result of Inquire. It is the zero value if no transactional id has a transaction with the given
// producer id and epoch.
type Finding struct {
	Outcome         Outcome
	TransactionalID string
	Transaction     Transaction
	MarkerEpoch     kafka.ProducerEpoch // the producer epoch of the markers; valid once the transaction is decided
	// Partitions lists the transaction's partitions. While the transaction is ending, it lists only those whose
	// marker is outstanding.
	Partitions []Partition
	// Sole is true if no other transaction has used this producer id and epoch. If Sole is false, a partition that
	// has lost markers may be asking about an earlier transaction than the one that is open or ending.
	Sole bool
	// Decision is the result that the log stores for Transaction, regardless of Outcome: Committed, Aborted or
	// Unknown.
	Decision Outcome
}

// Inquire looks up the transaction whose batches carry the producer id and epoch p.
func (m *Machine) Inquire(p Producer) effect.Read[Finding] {
	e := m.byProducer[p.ID]
	switch {
	case e != nil && e.txn.Producer == p:
	case e != nil && e.last == lastAction{p, committed}: // p committed the transaction just before the id's newest one
		before := Transaction{Producer: p, Number: e.txn.Number - 1}
		return effect.Read[Finding]{After: e.seq, Value: Finding{TransactionalID: e.id, Transaction: before, Decision: Committed}}
	default:
		return effect.Read[Finding]{After: m.seq}
	}
	return effect.Read[Finding]{After: e.seq, Value: Finding{
		Outcome: e.outcome(), TransactionalID: e.id, Transaction: e.txn, MarkerEpoch: e.markerEpoch,
		Partitions: append([]Partition(nil), e.partitions...), Sole: e.sole, Decision: decisions[e.decision()],
	}}
}

var decisions = [...]Outcome{noStep: Unknown, committed: Committed, aborted: Aborted}

func (e *entry) outcome() Outcome {
	switch {
	case e.trust == inDoubt:
		return InDoubt
	case e.state == Ongoing:
		return Open
	case e.state == PrepareCommit:
		return Committing
	case e.state == PrepareAbort:
		return Aborting
	case !e.sole:
		return Unknown
	case e.commit:
		return Committed
	}
	return Aborted
}
