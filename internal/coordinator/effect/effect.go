// Package effect defines the types that the coordinators' state machines share with their host, package
// coordruntime. A state machine is pure: requests and the time go in, and Effects come out, which the host
// executes.
//
// A state machine changes its state immediately and returns the records that describe the change. Every reply and
// action names the records that it depends on, and the host releases it once those records are committed. So no
// client sees a fact that a crash could undo, and the machine needs no notification of commits. There is no
// rollback either: if an append fails, the host drops the machine and loads a new one from the log.
package effect

import "holdfast/internal/protocol/kafka"

// CallID identifies one request that is waiting for its reply. The host chooses the id, which is unique among a
// state machine's unanswered calls.
type CallID uint64

// Seq is the sequence number of an Effects value that carries records. The numbers start at 1 and give the order in
// which the records must be appended. In an After field, 0 means that there is nothing to wait for.
type Seq uint64

// Record is one record of an internal topic. A nil Value is a tombstone.
type Record struct {
	Key, Value []byte
}

// Reply is a state machine's response to one call. Every call gets exactly one reply, which may be returned by a
// later call or by a tick.
type Reply struct {
	Call CallID
	// After is the sequence number of the records that must be committed before the reply is sent. With 0, the
	// reply is sent immediately.
	After    Seq
	Response any
}

// Action is work other than a reply that a state machine asks its host to do, such as sending a transaction marker.
type Action[A any] struct {
	// After is the sequence number of the records that must be committed before the action runs. With 0, the action
	// runs as soon as the records of the same Effects are appended.
	After Seq
	Value A
}

// Effects is the work that the host must do after a call to a state machine. The host appends Records atomically as
// one batch, stamped with the wall-clock time. It then releases each reply and action once the records named by its
// After field are committed.
type Effects[A any] struct {
	Seq     Seq // the sequence number of Records, or 0 if there are no records
	Records []Record
	// Reserve allows Records to use the reserved disk space when the disk is full. It is meant for records that end
	// a transaction, because an open transaction holds back retention.
	Reserve bool
	// Transaction is the producer whose open transaction Records belong to. It is nil for non-transactional
	// records, which take effect immediately.
	Transaction *Producer
	Replies     []Reply
	Actions     []Action[A]
}

// Producer identifies a transactional producer by producer id and epoch.
type Producer struct {
	ID    kafka.ProducerID
	Epoch kafka.ProducerEpoch
}

// Read is the result of a read-only call to a state machine. Value may be sent to the client once the records with
// the sequence number After are committed.
type Read[T any] struct {
	After Seq
	Value T
}

// Stored is a record that was read from the log of an internal topic, together with its offset and batch
// information.
type Stored struct {
	Record
	Kind        Kind
	Offset      kafka.Offset
	Timestamp   kafka.Timestamp
	LeaderEpoch kafka.LeaderEpoch // the leader epoch in which the record was appended
	Producer    Producer          // set only for transactional records and markers
}

// Kind distinguishes plain records, transactional records, transaction markers and gaps in the log.
type Kind uint8

// These are the kinds of stored records. Markers and gaps have neither a key nor a value.
const (
	Plain Kind = iota
	Transactional
	CommitMarker
	AbortMarker
	Gap // a placeholder for records that an operator has recorded as lost
)

// Moment holds the time, the log's writability and the metadata's freshness. The host passes a Moment to a state
// machine before each call.
type Moment struct {
	// Now is the monotonic time that deadlines are measured in.
	Now kafka.Timestamp
	// Wall is the wall-clock time that is used for record timestamps.
	Wall kafka.Timestamp
	// UntrustedTime is how far Wall is ahead of the time that can be trusted for expiry. Subtract it from Wall
	// before computing an age.
	UntrustedTime kafka.Timestamp
	Room          Room
	// Current is true if the local metadata is at least as recent as everything that was loaded from the log. Until
	// then, a topic that the metadata lacks may be new rather than deleted.
	Current bool
}

// Room says which appends the log currently accepts. A state machine must respect it, because the host drops the
// machine if an append is rejected.
type Room uint8

// These are the levels of Room, ordered from the most to the least permissive.
const (
	HasRoom     Room = iota
	ReserveOnly      // the disk is full, and only records with Effects.Reserve are accepted
	NoRoom           // the ISR is too small, or the reserved disk space is used up too
)
