package txn

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// State is what a transactional id is doing. Numbers and names are Kafka's.
type State int8

// The states.
const (
	Empty State = iota
	Ongoing
	PrepareCommit
	PrepareAbort
	CompleteCommit
	CompleteAbort
)

// stateNames ends with two states that only Kafka has; a filter may name them.
var stateNames = [...]string{
	"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence",
}

func (s State) String() string { return stateNames[s] }

// Ending reports whether the result is decided and markers are outstanding.
func (s State) Ending() bool { return s == PrepareCommit || s == PrepareAbort }

func (s State) idle() bool { return s != Ongoing && !s.Ending() }

// lastEpoch is the highest epoch in which a transaction begins. It leaves one to end it, and one to fence its producer.
const lastEpoch kafka.ProducerEpoch = 32765

// step is the last thing that a producer did, or that was done to it. The numbers are stored.
type step int8

const (
	noStep      step = iota
	committed        // its EndTxn was accepted
	aborted          // the same
	interrupted      // the coordinator aborted its transaction and raised the epoch; nobody has taken its place
	raised           // its InitProducerId was accepted
)

// memory lets any coordinator answer a producer that has not heard of its last step.
type memory struct {
	of   Producer
	step step
}

var noMemory = memory{of: nobody}

// trust is what a forced recovery of the coordinator's log has left of a record. The numbers are stored.
type trust int8

const (
	whole    trust = iota
	outdated       // later records may be lost, so epochs may have gone back: the producer id is used no more
	inDoubt        // the same, and they may have ended its transaction
)

// saved is a transactional id as it stands in the log.
type saved struct {
	state    State
	producer Producer // who may act next
	timeout  int32    // in milliseconds
	updated  kafka.Timestamp
	last     memory
	trust    trust

	// The newest transaction. Its Number is 0 if there has been none.
	txn        Transaction
	began      kafka.Timestamp
	partitions []Partition // sorted; while it is ending, those whose marker is outstanding
	sole       bool        // no other transaction has had its producer id and epoch

	// How it was decided.
	commit      bool
	cause       Cause
	markerEpoch kafka.ProducerEpoch
}

// entry is a transactional id.
type entry struct {
	saved
	id         string
	seq        effect.Seq // of the newest record that replies must wait for
	connection uint64     // the newest on which a request was accepted
	unwritten  bool       // the log is behind in something that nobody waits for
	deadline   kafka.Timestamp
	parked     []*call
	weight     int

	due   kafka.Timestamp // the deadline, or that of a parked call
	place int             // in the queue plus one; 0: not in it
}

// check says why p may not add to a transaction or end it.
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

// decision is the stored result of the newest transaction.
func (e *entry) decision() step {
	switch {
	case e.txn.Number == 0, e.state == Ongoing:
		return noStep
	case e.commit:
		return committed
	}
	return aborted
}

// successor is the producer that follows the present one. ok is false if that takes a new producer id and there is none.
func (e *entry) successor(fresh *kafka.ProducerID) (next Producer, ok bool) {
	if e.producer.Epoch < lastEpoch && e.trust == whole {
		return Producer{ID: e.producer.ID, Epoch: e.producer.Epoch + 1}, true
	}
	if fresh == nil {
		return nobody, false
	}
	return Producer{ID: *fresh}, true
}

// What an id and a partition of a transaction take of the heap besides their names, at most.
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
