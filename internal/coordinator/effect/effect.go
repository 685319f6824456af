// Package effect has the words that a coordinator's state machine and its host share. A machine is pure: requests and
// the time go in, and Effects come out, which the host executes.
//
// A machine changes its state at once and returns the records that say so. Whatever leaves it, a reply or an action,
// names the records that it rests on, and leaves when they are committed. So nobody sees a fact that a crash could take
// back, and there is nothing to tell a machine when its records commit. There is no roll-back either: a machine whose
// append failed is dropped, and a new one is loaded from the log.
package effect

import "holdfast/internal/protocol/kafka"

// CallID names one request that waits for its reply. The host chooses it; it is
// unique among the calls that a machine owes a reply.
type CallID uint64

// Seq numbers the effects that carry records, from 1, in the order in which their
// records must be appended. 0 is "nothing to wait for".
type Seq uint64

// Record is one record of an internal topic. A nil Value is a tombstone.
type Record struct {
	Key, Value []byte
}

// Reply is the answer to one call. Every call gets exactly one, perhaps out of a
// later call or a tick.
type Reply struct {
	Call CallID
	// After is the effects number whose records must be committed before the
	// reply is sent; 0 means at once.
	After    Seq
	Response any
}

// Action is something other than a reply that a machine wants done, such as sending a marker.
type Action[A any] struct {
	// After is the effects number whose records must be committed first; 0 means as soon as
	// the records that came with the action are appended.
	After Seq
	Value A
}

// Effects is what the host has to do after a call: append Records as one batch (all or nothing, stamped
// with the wall clock's time), then release each reply and action when its After is committed.
type Effects[A any] struct {
	Seq     Seq // number of Records; 0 when there are none
	Records []Record
	// Reserve lets Records use the disk reserve: they end a transaction, which would otherwise hold back retention.
	Reserve bool
	// Transaction is whose open transaction Records belong to; nil: they count at once.
	Transaction *Producer
	Replies     []Reply
	Actions     []Action[A]
}

// Producer is a transactional producer.
type Producer struct {
	ID    kafka.ProducerID
	Epoch kafka.ProducerEpoch
}

// Read is a reply that could be computed at once; it may be sent when the
// records numbered After are committed.
type Read[T any] struct {
	After Seq
	Value T
}

// Stored is a record as a replay finds it in the log.
type Stored struct {
	Record
	Kind        Kind
	Offset      kafka.Offset
	Timestamp   kafka.Timestamp
	LeaderEpoch kafka.LeaderEpoch // in which it was appended
	Producer    Producer          // unless Kind is Plain or Gap
}

// Kind is what a stored record has to do with transactions.
type Kind uint8

// The kinds. Markers and gaps have neither key nor value.
const (
	Plain Kind = iota
	Transactional
	CommitMarker
	AbortMarker
	Gap // stands for records that an operator has given up
)

// Moment is what the host knows of the world when it uses a machine.
type Moment struct {
	// Now is the time that deadlines count by. It passes evenly and never goes back.
	Now kafka.Timestamp
	// Wall is the time that records are dated by.
	Wall kafka.Timestamp
	// Doubted is how much of Wall does not count for the age of anything yet.
	Doubted kafka.Timestamp
	Room    Room
	// Current: the metadata here is not older than anything that was loaded. Before that, a topic
	// that it does not know may be one that it has not heard of.
	Current bool
}

// Room is which appends the log takes. One that it refuses costs the machine.
type Room uint8

// The amounts of room, from the most to the least.
const (
	HasRoom     Room = iota
	ReserveOnly      // the disk is full, but for Effects.Reserve
	NoRoom           // too few replicas are in sync, or the reserve is used up as well
)
