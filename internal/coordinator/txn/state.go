package txn

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// State is the transaction state of a transactional id. The numeric values and the names are the same as in Kafka.
type State int8

// These are the transaction states, as in Kafka.
const (
	Empty State = iota
	Ongoing
	PrepareCommit
	PrepareAbort
	CompleteCommit
	CompleteAbort
)

// stateNames holds the name of each State. The last two states exist only in Kafka, and are listed because a
// ListTransactions filter may name them.
var stateNames = [...]string{
	"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence",
}

func (s State) String() string { return stateNames[s] }

// Ending reports whether the transaction is decided but its markers are still outstanding (PrepareCommit or
// PrepareAbort).
func (s State) Ending() bool { return s == PrepareCommit || s == PrepareAbort }

func (s State) idle() bool { return s != Ongoing && !s.Ending() }

// lastEpoch is the highest producer epoch in which a transaction may begin. It leaves one epoch for ending the
// transaction, and one for fencing the producer.
const lastEpoch kafka.ProducerEpoch = 32765

// step is the kind of the last event that ended a producer's transaction or bumped its epoch. The numeric values
// are stored in the log.
type step int8

const (
	noStep    step = iota
	committed      // the producer's EndTxn committed the transaction
	aborted        // the producer's EndTxn aborted the transaction
	// interrupted means that the coordinator aborted the producer's transaction and bumped the epoch, and that no
	// other producer has taken over the id.
	interrupted
	initialized // the producer's InitProducerId was accepted
)

// lastAction records a producer's last step. It is stored in the log, so that any coordinator can answer the retry
// of a producer that missed the reply.
type lastAction struct {
	of   Producer
	step step
}

var noLastAction = lastAction{of: noProducer}

// trust says how reliable a transactional id's record is after a forced recovery of __transaction_state. The
// numeric values are stored in the log.
type trust int8

const (
	intact trust = iota
	// outdated means that later records may be lost and epochs may have gone back, so the producer id is retired.
	outdated
	// inDoubt means that later records may be lost and may have ended the transaction. The producer id is retired
	// too.
	inDoubt
)

// saved holds the fields of a transactional id that are stored in the log.
type saved struct {
	state    State
	producer Producer // the producer id and epoch that the next request must carry
	timeout  int32    // the transaction timeout, in milliseconds
	updated  kafka.Timestamp
	last     lastAction
	trust    trust

	// txn, began, partitions and sole describe the id's newest transaction. txn.Number is 0 if the id has had no
	// transaction.
	txn   Transaction
	began kafka.Timestamp
	// partitions is sorted. While the transaction is ending, it lists only the partitions whose marker is
	// outstanding.
	partitions []Partition
	sole       bool // true if no other transaction has used this producer id and epoch

	// commit, cause and markerEpoch describe how the newest transaction was decided.
	commit      bool
	cause       Cause
	markerEpoch kafka.ProducerEpoch
}

// entry holds the stored and the in-memory state of one transactional id.
type entry struct {
	saved
	id         string
	seq        effect.Seq // sequence number of the newest record that replies about this id wait for
	connection uint64     // the newest connection on which a request for this id was accepted
	unwritten  bool       // true if a change that no reply waits for is not in the log yet
	deadline   kafka.Timestamp
	parked     []*call
	weight     int

	due       kafka.Timestamp // when Tick next handles the id: at deadline, or when a parked call times out
	heapIndex int             // the index in Machine.queue plus one, or 0 if the entry is not queued
}

// check returns ErrNone if the producer p may add partitions to a transaction or end it, and otherwise the error
// code for the client.
func (e *entry) check(p Producer) kafka.ErrorCode {
	switch {
	case e.trust == inDoubt:
		return kafka.ErrConcurrentTransactions
	case e.trust == outdated:
		return kafka.ErrInvalidProducerIDMapping
	case p == e.producer && p.Epoch <= lastEpoch:
		return kafka.ErrNone
	case p.ID == e.producer.ID, p.ID >= 0 && (p.ID == e.last.of.ID || p.ID == e.txn.ID):
		return kafka.ErrProducerFenced
	}
	return kafka.ErrInvalidProducerIDMapping
}

// decision returns the stored result of the id's newest transaction: committed, aborted, or noStep if there is no
// decision.
func (e *entry) decision() step {
	switch {
	case e.txn.Number == 0, e.state == Ongoing:
		return noStep
	case e.commit:
		return committed
	}
	return aborted
}

// successor returns the next producer for the transactional id: the same producer id with a bumped epoch, or
// `fresh` if the epochs are exhausted or the producer id is retired. ok is false if a new producer id is needed and
// `fresh` is nil.
func (e *entry) successor(fresh *kafka.ProducerID) (next Producer, ok bool) {
	if e.producer.Epoch < lastEpoch && e.trust == intact {
		return Producer{ID: e.producer.ID, Epoch: e.producer.Epoch + 1}, true
	}
	if fresh == nil {
		return noProducer, false
	}
	return Producer{ID: *fresh}, true
}

// These are upper bounds, in bytes, on the heap memory of one transactional id and of one partition in a
// transaction, not counting the names.
const (
	entryWeight     = 448
	partitionWeight = 112
)

func weigh(id string, partitions []Partition) int {
	weight := entryWeight + len(id)
	for _, p := range partitions {
		weight += partitionWeight + len(p.Topic)
	}
	return weight
}
