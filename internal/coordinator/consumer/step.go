package consumer

import (
	"fmt"
	"iter"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// Settings are what holds for all groups of one partition of __consumer_offsets.
type Settings struct {
	MaxSize   int      // group.consumer.max.size
	Assignors []string // group.consumer.assignors; the first is the default
	// Upgrade and Downgrade are group.consumer.migration.policy.
	Upgrade, Downgrade bool
	EpochFloor         int32 // new epochs are above it, see kafka.LeaderEpoch.FoundingFloor
}

// Metadata is one version of the cluster's metadata. It does not change.
type Metadata interface {
	// Topic finds a topic by its name. One that does not exist has no partitions.
	Topic(name string) (id kafka.TopicID, partitions int)
	// Name is empty for a topic that does not exist.
	Name(id kafka.TopicID) string
	Names() iter.Seq[string]
	// Racks has the racks of the replicas of each partition.
	Racks(name string) [][]string
	MayDescribe(who Caller, topic string) bool
}

// Caller says who sent a request.
type Caller struct {
	ClientID  string
	Host      string // as Kafka shows it: "/127.0.0.1"
	Principal kafka.Principal
}

// Step is one call of a group: what surrounds it, and the records that it leaves.
type Step struct {
	Settings
	Now, Wall kafka.Timestamp // for deadlines; for the log
	// Session and Interval are the group's session timeout and heartbeat interval, in ms.
	Session, Interval kafka.Timestamp
	Metadata          Metadata
	// Current: Metadata is not older than anything that was loaded, so a topic that it lacks is gone.
	Current  bool
	Writable bool       // the log takes records
	Seq      effect.Seq // the number that Records will have
	Room     int        // the bytes that Records may still take
	Spare    int64      // the bytes that the group may still grow by in memory

	Records []effect.Record
	Crowded bool // something was refused because of Spare
}

// recordOverhead is what a record takes in a batch besides its key and value, at most.
const recordOverhead = 32

func sizeOf(records []effect.Record) (n int) {
	for _, r := range records {
		n += len(r.Key) + len(r.Value) + recordOverhead
	}
	return n
}

// Write adds records to those of the step.
func (s *Step) Write(records ...effect.Record) {
	s.Records = append(s.Records, records...)
	s.Room -= sizeOf(records)
}

// crowds reports whether so much more memory is too much.
func (s *Step) crowds(more int64) bool {
	over := more > 0 && more > s.Spare
	s.Crowded = s.Crowded || over
	return over
}

// Refusal is the error that a client gets.
type Refusal struct {
	Code kafka.ErrorCode
	Why  string
}

func (r *Refusal) Error() string { return r.Why }

func refuse(code kafka.ErrorCode, format string, args ...any) *Refusal {
	return &Refusal{Code: code, Why: fmt.Sprintf(format, args...)}
}

// Unwritable refuses a call that would write while the log has no room.
func Unwritable() *Refusal {
	return refuse(kafka.ErrCoordinatorNotAvailable, "the coordinator cannot write, for lack of disk space or of replicas: try again")
}

// fault is a rule that a test breaks on purpose.
type fault uint8

const (
	mutantNoFloor fault = iota + 1
	mutantNoRaiseAfterLoad
	mutantNoLowerBound
	mutantStaleFetch
	mutantRejoinReleases
	mutantOldMetadata
	mutantNoPrincipal
	mutantNoRenewal
	mutantFalseSuccess
	mutantTimeoutsWrite
	mutantGrantHeld
)
