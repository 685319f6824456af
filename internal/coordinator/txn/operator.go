package txn

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// Abort aborts the open transaction of an id as its timeout would. With only, it must be that producer's. The reply is an
// *Admission: none if the transaction is being aborted; INVALID_TXN_STATE if nothing is open, if the commit is decided, or if it
// is in doubt; INVALID_PRODUCER_EPOCH if it is another's; TRANSACTIONAL_ID_NOT_FOUND.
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
			o.interrupt(e, ByOperator, e.producer)
		}
		return kafka.ErrNone
	}
	return m.serve(now, transactionalID, &call{id: id, try: try, respond: admission})
}

// Resolve ends a transaction that is in doubt as an operator says. The reply is an *Admission: none, also for a repetition;
// INVALID_TXN_STATE if it is not in doubt, or if the opposite is stored; TRANSACTIONAL_ID_NOT_FOUND.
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

// Outcome is what a coordinator knows of a transaction that a partition shows as open.
type Outcome int8

// The outcomes.
const (
	Unknown Outcome = iota // it has no such transaction, or cannot tell it from another of the same epoch
	Open
	Committing
	Aborting
	Committed
	Aborted
	InDoubt
)

// Finding answers Inquire. It is zero if no id knows a transaction with that producer id and epoch.
type Finding struct {
	Outcome         Outcome
	TransactionalID string
	Transaction     Transaction
	MarkerEpoch     kafka.ProducerEpoch // once it is decided
	Partitions      []Partition         // while it is ending, those whose marker is outstanding
	// Sole says that no other transaction has had this producer id and epoch. Without it, a partition that has lost
	// markers may be asking about an earlier transaction than the one that is open or ending.
	Sole bool
	// Decision is the result that the log has for Transaction, whatever Outcome says: Committed, Aborted or Unknown.
	Decision Outcome
}

// Inquire finds the transaction whose batches carry p.
func (m *Machine) Inquire(p Producer) effect.Read[Finding] {
	e := m.byProducer[p.ID]
	switch {
	case e != nil && e.txn.Producer == p:
	case e != nil && e.last == memory{p, committed}: // the one before the newest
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
