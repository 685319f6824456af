package group

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// The words of package effect.
type (
	// CallID names one request that waits for its reply.
	CallID = effect.CallID
	// Seq numbers the effects that carry records.
	Seq = effect.Seq
	// Record is one record of __consumer_offsets.
	Record = effect.Record
	// Reply is the answer to one call.
	Reply = effect.Reply
	// Effects is what the host has to do after a call. Its actions leave a trace of the offsets that its records delete.
	Effects = effect.Effects[Removed]
	// Read is a reply that could be computed at once.
	Read[T any] = effect.Read[T]
)

// Removed is a committed offset that goes, or is Due.
type Removed struct {
	Of        RemovedOf
	Partition kafka.PartitionIndex
	Offset    kafka.Offset
}

// RemovedOf says whose offsets go, and why.
type RemovedOf struct {
	Group string
	Topic TopicRef
	Cause Cause
}

// Cause is why an offset goes, as the broker's log says it.
type Cause string

// The causes.
const (
	Expired        Cause = "expired"
	TopicDeleted   Cause = "topic deleted"
	GroupDeleted   Cause = "group deleted"
	OffsetsDeleted Cause = "offsets deleted"
	OffsetsReset   Cause = "offsets reset" // of a share group, with its unfinished records
	// Due is no removal yet: the offset waits for EndExpiry.
	Due Cause = "due"
)

// Caller says who sent a request.
type Caller struct {
	ClientID string
	Host     string // as Kafka shows it: "/127.0.0.1"
}

// JoinRequest is a JoinGroup with what the machine cannot draw itself.
type JoinRequest struct {
	*wire.JoinGroupRequest
	Version int16
	Caller  Caller
	// Principal and UserGroups decide which topics a group of the consumer protocol assigns to the member.
	Principal  kafka.Principal
	UserGroups string
	// NewMemberID is a fresh id, unique for ever, drawn for every request; it is
	// used only when a new member needs one. See MemberIDPrefix.
	NewMemberID string
}

// CommitRequest is an OffsetCommit of partitions that exist: the shell has
// answered for unknown topics itself and has resolved topic ids to names; both
// Topic and TopicID of each topic are set.
type CommitRequest struct {
	*wire.OffsetCommitRequest
	Version int16
	// Connection names the one on which it came. Empty: this broker commits for itself, or for a failback.
	Connection string

	isInTransaction bool
}

// TopicRef is a topic that has committed offsets. ID is zero if the commit did
// not carry one.
type TopicRef struct {
	Name string
	ID   kafka.TopicID
}
