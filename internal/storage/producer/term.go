package producer

import (
	"cmp"
	"maps"
	"strings"

	"holdfast/internal/platform/plant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Txn names a transaction as its coordinator does. Epoch and Number together grow with each
// transaction of a producer id.
type Txn struct {
	Producer kafka.ProducerID
	Epoch    kafka.ProducerEpoch // of its batches
	Number   int64
	Version  int8 // 1: the producer keeps its epoch; 2: it gets another with each transaction (KIP-890)
}

// isSet reports whether x names a transaction.
func (x Txn) isSet() bool { return x.Version != 0 }

// compare orders two transactions of one producer id.
func (x Txn) compare(y Txn) int {
	return cmp.Or(cmp.Compare(x.Epoch, y.Epoch), cmp.Compare(x.Number, y.Number))
}

// Guard is the moment at which a verification began.
type Guard struct {
	LeaderEpoch kafka.LeaderEpoch
	sweeps      int64
}

// Claim is the right of a batch to be part of a transaction.
type Claim struct {
	TransactionalID string // its client may use it
	Guard           Guard
	Txn             Txn // the coordinator's answer; zero: it was not asked
}

// Term is what the leader of one epoch knows of transactions beyond its log: which ones it has
// verified, which markers it has written, and which are in doubt. It decides which batches and
// markers are written. It is not safe for concurrent use.
type Term struct {
	planted
	epoch kafka.LeaderEpoch
	// cutBelow is where the log ended after its last forced recovery; 0: it had none.
	cutBelow kafka.Offset
	known    map[kafka.ProducerID]known
	// sweeps counts how often producers were dropped from known.
	sweeps int64
}

// planted has the rules that a test breaks on purpose.
type planted struct {
	plant.None[mutant]
	broken mutant
}

type mutant uint8

const (
	mutantIgnoresNumber mutant = iota + 1
	mutantAnyLeaderEpoch
	mutantAnyCoordinator
	mutantNoEmptyMarker
	mutantEndsDoubt
	mutantUnverified
	mutantVerificationOutlivesMarker
	mutantVerificationOutlivesLeader
	mutantHigherEpochJoins
	mutantJoinsDoubt
	mutantAnyFirstSequence
	mutantRetryOfAnother
	mutantPlainStateCounts
	mutantAnyTransactionalID
)

// known is what a term knows of one producer id.
type known struct {
	// Of the transaction that begins at first. It counts while that one is open.
	first           kafka.Offset
	transactionalID string
	verified        Txn
	doubt           string

	// Of the latest transaction that got a marker in this term.
	ended            Txn
	coordinatorEpoch int32
	markerEnd        kafka.Offset
}

// NewTerm begins a leader epoch. A transaction that began below cutBelow is in doubt while it is open.
func NewTerm(epoch kafka.LeaderEpoch, cutBelow kafka.Offset) *Term {
	return &Term{epoch: epoch, cutBelow: cutBelow, known: map[kafka.ProducerID]known{}}
}

// Clone returns an independent copy.
func (m *Term) Clone() *Term {
	c := *m
	c.known = maps.Clone(m.known)
	return &c
}

// standing is one producer as the table and the term have it.
type standing struct {
	known
	e    *entry // nil: the table has nothing transactional of it
	open bool
}

func (m *Term) standingOf(t *Table, id kafka.ProducerID) standing {
	s := standing{known: m.known[id], e: t.get(id)}
	if s.e != nil && !s.e.isTransactional() && !m.Plants(mutantPlainStateCounts) {
		s.e = nil // whoever wrote these batches did not have to show the transactional id
	}
	s.open = s.e != nil && s.e.txnFirst != kafka.NoOffset
	if !s.open || s.first != s.e.txnFirst {
		s.first, s.transactionalID, s.verified, s.doubt = kafka.NoOffset, "", Txn{}, ""
	}
	if s.open {
		s.first = s.e.txnFirst
	}
	switch {
	case s.open && s.first < m.cutBelow:
		s.doubt = DoubtCut
	case s.open && s.first < t.txns.gapEnd:
		s.doubt = DoubtGap
	}
	return s
}

// keep stores what is known of a producer, and now and then drops those that the table has forgotten.
func (m *Term) keep(t *Table, id kafka.ProducerID, k known) {
	const slack = 64
	if len(m.known) > 2*t.Len()+slack {
		m.Sweep(t)
	}
	m.known[id] = k
}

// Begin returns the claim for a transactional batch, and whether the coordinator has to fill in its
// Txn first. That is so for a transaction's first batch in this term.
func (m *Term) Begin(t *Table, transactionalID string, id kafka.ProducerID, epoch kafka.ProducerEpoch) (c Claim, verify bool) {
	c = Claim{TransactionalID: transactionalID, Guard: Guard{m.epoch, m.sweeps}}
	s := m.standingOf(t, id)
	if s.verified.isSet() && s.verified.Epoch == epoch && (s.transactionalID == transactionalID || m.Plants(mutantAnyTransactionalID)) {
		c.Txn = s.verified
	}
	return c, !c.Txn.isSet() && !m.Plants(mutantUnverified)
}

// Admit decides whether a batch of a producer's epoch may be part of the transaction that it claims,
// whatever its sequence. It changes nothing but for noting a doubt. It refuses with
//
//	INVALID_PRODUCER_EPOCH   a newer incarnation of the producer has written
//	INVALID_TXN_STATE        the transaction has ended here since it was verified
//	CONCURRENT_TRANSACTIONS  not now: the verification has to be repeated, or a transaction is in doubt
func (m *Term) Admit(t *Table, c Claim, id kafka.ProducerID, epoch kafka.ProducerEpoch) kafka.ErrorCode {
	s := m.standingOf(t, id)
	switch {
	case s.e != nil && epoch < s.e.epoch:
		return kafka.ErrInvalidProducerEpoch
	case m.Plants(mutantUnverified):
		return kafka.ErrNone
	case !c.Txn.isSet() || c.Txn.Producer != id || c.Txn.Epoch != epoch:
		return kafka.ErrConcurrentTransactions
	case c.Guard != Guard{m.epoch, m.sweeps} && !m.Plants(mutantVerificationOutlivesLeader):
		return kafka.ErrConcurrentTransactions // its marker may have come, and the term would not know
	case s.ended.isSet() && s.ended.compare(c.Txn) >= 0 && !m.Plants(mutantVerificationOutlivesMarker):
		return kafka.ErrInvalidTxnState
	case !s.open:
		return kafka.ErrNone
	}
	switch order := m.order(s, c.Txn); {
	case order > 0:
		return kafka.ErrInvalidTxnState
	case order < 0 && !m.Plants(mutantHigherEpochJoins):
		m.Doubt(t, id, s.first, DoubtOvertaken)
		return kafka.ErrConcurrentTransactions
	case s.doubt != "" && !m.Plants(mutantJoinsDoubt):
		return kafka.ErrConcurrentTransactions
	}
	return kafka.ErrNone
}

// order compares the open transaction with x. One that an earlier leader verified has no number here,
// and its epoch decides: a coordinator begins no transaction before the last one's markers are committed.
func (m *Term) order(s standing, x Txn) int {
	if s.verified.isSet() && !m.Plants(mutantIgnoresNumber) {
		return s.verified.compare(x)
	}
	return cmp.Compare(s.e.epoch, x.Epoch)
}

// Check is Table.Check for a transactional batch that Admit has let pass. A repetition counts only
// within the open transaction: the batch of an earlier one may be aborted.
func (m *Term) Check(t *Table, c Claim, h record.Header, older kafka.ProducerID) (Verdict, error) {
	s := m.standingOf(t, h.ProducerID)
	if !s.open && c.Txn.Version >= 2 && h.BaseSequence != 0 && !m.Plants(mutantAnyFirstSequence) {
		return Verdict{}, kafka.ErrOutOfOrderSequenceNumber
	}
	if s.e == nil && t.Knows(h.ProducerID) {
		return Verdict{}, nil // plain batches have taken the place of what the table knew
	}
	v, err := t.Check(h, older)
	if v.Duplicate && (!s.open || v.Base < s.first) && !m.Plants(mutantRetryOfAnother) {
		return Verdict{}, kafka.ErrOutOfOrderSequenceNumber
	}
	return v, err
}

// Joined notes that the log has a batch with this claim.
func (m *Term) Joined(t *Table, c Claim) {
	s := m.standingOf(t, c.Txn.Producer)
	if s.open && (s.verified != c.Txn || s.transactionalID != c.TransactionalID) {
		s.verified, s.transactionalID = c.Txn, strings.Clone(c.TransactionalID)
		m.keep(t, c.Txn.Producer, s.known)
	}
}
