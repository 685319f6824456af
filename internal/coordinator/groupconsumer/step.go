package groupconsumer

import (
	"fmt"
	"iter"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// Settings holds the configuration that applies to all groups in one partition of __consumer_offsets.
type Settings struct {
	MaxSize   int      // group.consumer.max.size
	Assignors []string // group.consumer.assignors; the first is the default
	// Upgrade and Downgrade are the directions of protocol conversion that group.consumer.migration.policy allows.
	Upgrade, Downgrade bool
	// EpochFloor is a lower bound for new epochs, so that no epoch from before a cluster recovery is reused. See
	// kafka.LeaderEpoch.FoundingFloor.
	EpochFloor int32
}

// Metadata is an immutable snapshot of the cluster metadata.
type Metadata interface {
	// Topic returns the id and the partition count of the named topic. The count is 0 if the topic does not exist.
	Topic(name string) (id kafka.TopicID, partitions int)
	// Name returns the name of the topic with the given id, or "" if the topic does not exist.
	Name(id kafka.TopicID) string
	Names() iter.Seq[string]
	// Undeletion reports whether an existing topic was ever undeleted, and until when its retention is suspended, or 0.
	Undeletion(name string) (isUndeleted bool, heldUntil kafka.Timestamp)
	// Racks returns the racks of each partition's replicas, indexed by partition.
	Racks(name string) [][]string
	MayDescribe(who Caller, topic string) bool
}

// Caller identifies the client that sent a request.
type Caller struct {
	ClientID  string
	Host      string // the client's address in Kafka's format, such as "/127.0.0.1"
	Principal kafka.Principal
	// UserGroups holds the groups from the client's token, as an access.UserGroups. Only Metadata.MayDescribe reads it.
	UserGroups string
}

// Step carries the inputs of one call to a Group, such as the time, the settings and the metadata, and collects the
// records that the call writes.
type Step struct {
	Settings
	// Now is the monotonic time that deadlines use. Wall is the wall-clock time, which matches the timestamps in
	// the log.
	Now, Wall kafka.Timestamp
	// Session and Interval are the group's session timeout and heartbeat interval, in milliseconds.
	Session, Interval kafka.Timestamp
	Streams           StreamsSettings // apply instead if the group is a streams group
	Metadata          Metadata
	// Current is true if Metadata is at least as recent as everything that was loaded from the log. Only then is a
	// topic that Metadata lacks known to be deleted.
	Current    bool
	Writable   bool       // true if the log accepts records
	Seq        effect.Seq // the sequence number that the batch of Records will get
	Room       int        // how many more bytes of records fit into the batch
	FreeMemory int64      // how many more bytes of memory the group may use
	// ClientReason is the reason in the JoinGroup or LeaveGroup request of a classic member.
	ClientReason string

	Events         []clienthistory.Event
	Records        []effect.Record
	HitMemoryLimit bool // set if something was rejected because FreeMemory was too small
}

// recordOverhead is the maximum number of bytes that a record takes in a batch in addition to its key and value.
const recordOverhead = 32

func sizeOf(records []effect.Record) (n int) {
	for _, r := range records {
		n += len(r.Key) + len(r.Value) + recordOverhead
	}
	return n
}

// Write appends records to s.Records and subtracts their size from s.Room.
func (s *Step) Write(records ...effect.Record) {
	s.Records = append(s.Records, records...)
	s.Room -= sizeOf(records)
}

// exceedsMemory reports whether `more` additional bytes would exceed s.FreeMemory, and if so sets s.HitMemoryLimit.
func (s *Step) exceedsMemory(more int64) bool {
	over := more > 0 && more > s.FreeMemory
	s.HitMemoryLimit = s.HitMemoryLimit || over
	return over
}

// Refusal is the error code and the message that are returned to a client for a rejected request.
type Refusal struct {
	Code kafka.ErrorCode
	Why  string
}

func (r *Refusal) Error() string { return r.Why }

func refuse(code kafka.ErrorCode, format string, args ...any) *Refusal {
	return &Refusal{Code: code, Why: fmt.Sprintf(format, args...)}
}

// Unwritable returns the COORDINATOR_NOT_AVAILABLE refusal for a request that needs to write while the log accepts
// no records.
func Unwritable() *Refusal {
	return refuse(kafka.ErrCoordinatorNotAvailable, "the coordinator cannot write, for lack of disk space or of replicas: try again")
}

func memoryLimit() *Refusal {
	return refuse(kafka.ErrGroupMaxSizeReached, "the groups of this broker have reached their memory limit: try again later")
}

// fault identifies a bug that a test injects on purpose, to check that the model test detects the bug.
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
	mutantTaskTwice
	mutantClosesStandby
)
