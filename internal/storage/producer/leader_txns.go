package producer

import (
	"cmp"
	"maps"
	"strings"

	"holdfast/internal/platform/plant"
	"holdfast/internal/protocol/kafka"
)

// Txn identifies a transaction as its coordinator does. The pair of Epoch and Number increases with each
// transaction of a producer id.
type Txn struct {
	Producer kafka.ProducerID
	Epoch    kafka.ProducerEpoch // the producer epoch of the transaction's batches
	Number   int64
	Version  int8 // the transaction version: 1 keeps the producer epoch, and 2 bumps it per transaction (KIP-890)
}

// isSet reports whether x identifies a transaction, as opposed to being the zero value.
func (x Txn) isSet() bool { return x.Version != 0 }

// compare orders two transactions of one producer id by epoch, and then by number.
func (x Txn) compare(y Txn) int {
	return cmp.Or(cmp.Compare(x.Epoch, y.Epoch), cmp.Compare(x.Number, y.Number))
}

// VerificationGuard captures the leader's state when a verification with the coordinator began. The verification is
// valid only while that state is unchanged.
type VerificationGuard struct {
	LeaderEpoch kafka.LeaderEpoch
	sweeps      int64
}

// Verification is the evidence that a batch may be appended as part of a transaction.
type Verification struct {
	TransactionalID string // a transactional id that the client is authorised to use
	Guard           VerificationGuard
	Txn             Txn // the coordinator's response, or zero if the coordinator was not asked
}

// LeaderTxns is the transaction state that a partition leader keeps in memory during one leader epoch: which
// transactions it has verified, which markers it has written, and which transactions are in doubt. It decides which
// transactional batches and markers are appended. It is not safe for concurrent use.
type LeaderTxns struct {
	planted
	epoch kafka.LeaderEpoch
	// recoveryEnd is the log end offset after the partition's last forced recovery, or 0 if there was none.
	recoveryEnd kafka.Offset
	known       map[kafka.ProducerID]txnState
	// sweeps counts how often evicted producers were dropped from the map `known`.
	sweeps int64
}

// planted holds the fault, if any, that a test has injected into these rules.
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
	mutantOvertakesRefused
	mutantEvictedIsDeleted
	mutantNumbersSuffice
	mutantTimestampsSuffice
	mutantSchemaIDsFirst
)

// txnState is the leader's in-memory transaction state for one producer id.
type txnState struct {
	// The next four fields describe the transaction that begins at the offset `first`. They are valid only while
	// that transaction is open.
	first           kafka.Offset
	transactionalID string
	verified        Txn
	doubt           string

	// The next three fields describe the producer's latest transaction that got a marker in this leader epoch.
	ended            Txn
	coordinatorEpoch int32
	markerEnd        kafka.Offset
}

// NewLeaderTxns returns the transaction state for a new leader epoch. Any open transaction that began below the
// offset recoveryEnd is in doubt.
func NewLeaderTxns(epoch kafka.LeaderEpoch, recoveryEnd kafka.Offset) *LeaderTxns {
	return &LeaderTxns{epoch: epoch, recoveryEnd: recoveryEnd, known: map[kafka.ProducerID]txnState{}}
}

// Clone returns an independent copy of the leader's transaction state.
func (m *LeaderTxns) Clone() *LeaderTxns {
	c := *m
	c.known = maps.Clone(m.known)
	return &c
}

// producerState combines one producer's entry in the producer table with the leader's transaction state for that
// producer.
type producerState struct {
	txnState
	e    *entry // nil if the table has no transactional state for the producer
	open bool
}

func (m *LeaderTxns) stateOf(t *Table, id kafka.ProducerID) producerState {
	s := producerState{txnState: m.known[id], e: t.get(id)}
	if s.e != nil && !s.e.isTransactional() && !m.Plants(mutantPlainStateCounts) {
		s.e = nil // ignore non-transactional batches, whose writer did not have to present the transactional id
	}
	s.open = s.e != nil && s.e.txnFirst != kafka.NoOffset
	if !s.open || s.first != s.e.txnFirst {
		s.first, s.transactionalID, s.verified, s.doubt = kafka.NoOffset, "", Txn{}, ""
	}
	if s.open {
		s.first = s.e.txnFirst
	}
	switch {
	case s.open && s.first < m.recoveryEnd:
		s.doubt = DoubtTruncated
	case s.open && s.first < t.txns.gapEnd:
		s.doubt = DoubtGap
	}
	return s
}

// keep stores the transaction state of a producer. It occasionally drops the state of producers that were evicted
// from the table.
func (m *LeaderTxns) keep(t *Table, id kafka.ProducerID, k txnState) {
	const slack = 64
	if len(m.known) > 2*t.Len()+slack {
		m.Sweep(t)
	}
	m.known[id] = k
}

// Begin returns the Verification for a transactional batch. The result `verify` is true if the caller must first
// ask the coordinator and fill in Txn, which is the case for a transaction's first batch in this leader epoch.
func (m *LeaderTxns) Begin(t *Table, transactionalID string, id kafka.ProducerID, epoch kafka.ProducerEpoch) (c Verification, verify bool) {
	c = Verification{TransactionalID: transactionalID, Guard: VerificationGuard{m.epoch, m.sweeps}}
	s := m.stateOf(t, id)
	if s.verified.isSet() && s.verified.Epoch == epoch && (s.transactionalID == transactionalID || m.Plants(mutantAnyTransactionalID)) {
		c.Txn = s.verified
	}
	return c, !c.Txn.isSet() && !m.Plants(mutantUnverified)
}

// order compares the producer's open transaction with x, like cmp.Compare. If an earlier leader verified the open
// transaction, its number is unknown and only the producer epochs are compared. That is safe because a coordinator
// starts no transaction until the previous transaction's markers are committed.
func (m *LeaderTxns) order(s producerState, x Txn) int {
	if s.verified.isSet() && !m.Plants(mutantIgnoresNumber) {
		return s.verified.compare(x)
	}
	return cmp.Compare(s.e.epoch, x.Epoch)
}

// Joined records that a batch with the Verification c was appended, so that later batches of the transaction need
// no verification.
func (m *LeaderTxns) Joined(t *Table, c Verification) {
	s := m.stateOf(t, c.Txn.Producer)
	if s.open && (s.verified != c.Txn || s.transactionalID != c.TransactionalID) {
		s.verified, s.transactionalID = c.Txn, strings.Clone(c.TransactionalID)
		m.keep(t, c.Txn.Producer, s.txnState)
	}
}
