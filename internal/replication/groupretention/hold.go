// Package groupretention holds the rules for retention that waits for the consumer groups in a topic's
// retention.groups. It computes how far the groups' committed offsets allow deletion, when a disk is too full to
// accept more records, and the warnings for operators. The package is pure; packages partition and broker call it
// during retention passes.
//
// # Invariants
//
//  1. If the committed offset of any listed group is unknown or invalid, the groups release no records of the
//     partition.
//  2. A full disk never causes unread records to be deleted. Instead, producers of the waiting topic, and of no
//     other topic, are rejected.
package groupretention

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// OffsetStatus says whether a group has a usable committed offset for a partition and, if not, why.
type OffsetStatus uint8

// These are the statuses of a group's offset. Every status except Committed blocks retention for the whole
// partition.
const (
	NoResponse OffsetStatus = iota // The group's coordinator has not replied.
	NoGroup                        // No group with that name exists.
	NoOffset                       // The group has no committed offset for this partition and topic id.
	BeyondLog                      // The committed offset refers to records lost in a forced recovery.
	Committed
)

// GroupOffset is one group's committed offset in a partition. The zero value has the status NoResponse, which
// blocks retention.
type GroupOffset struct {
	Group  string
	Status OffsetStatus
	// Offset is the committed offset, or an offset pending in a transaction if that is lower. Epoch is the leader
	// epoch of the commit, or kafka.NoLeaderEpoch if the client sent none.
	Offset kafka.Offset
	Epoch  kafka.LeaderEpoch
}

// OffsetQuery asks for the committed offsets of some groups in one partition. The reply has one GroupOffset per
// group, in the same order.
type OffsetQuery struct {
	ID     kafka.TopicIDPartition
	Groups []string
}

// Log is the partition log against which committed offsets are validated.
type Log interface {
	Start() kafka.Offset
	// EndOf returns the end offset of a leader epoch. It returns the log end offset for kafka.NoLeaderEpoch, and
	// kafka.NoOffset for a future epoch.
	EndOf(kafka.LeaderEpoch) kafka.Offset
}

// Slowest returns the offset of the group that holds back the most records. A group without a usable committed
// offset counts as being at offset 0.
func Slowest(positions []GroupOffset, log Log) (least GroupOffset) {
	for i, p := range positions {
		// Reject an offset beyond the end of its leader epoch. If a forced recovery truncates the log to 90 and it
		// grows again, an old commit of 120 would release 30 unread records.
		if p.Status == Committed && p.Offset > max(log.Start(), log.EndOf(p.Epoch)) {
			p.Status = BeyondLog
		}
		if p.Status != Committed {
			p.Offset = 0
		}
		if i == 0 || p.Offset < least.Offset || p.Offset == least.Offset && p.Status > least.Status {
			least = p
		}
	}
	return least
}

// Why returns a clause for operator messages that explains why retention is waiting for the group.
func (p GroupOffset) Why() string {
	switch p.Status {
	case NoResponse:
		return fmt.Sprintf("the coordinator of group %q has not answered", p.Group)
	case NoGroup:
		return fmt.Sprintf("there is no group %q", p.Group)
	case NoOffset:
		return fmt.Sprintf("group %q has committed no offset", p.Group)
	case BeyondLog:
		return fmt.Sprintf("the offset of group %q lies beyond the log, as after a forced recovery", p.Group)
	case Committed:
	}
	return fmt.Sprintf("group %q has not committed them", p.Group)
}

// Unanswered returns the replies to the queries as if no coordinator had responded: every group has the status
// NoResponse.
func Unanswered(queries []OffsetQuery) [][]GroupOffset {
	replies := make([][]GroupOffset, len(queries))
	for i, q := range queries {
		replies[i] = make([]GroupOffset, len(q.Groups))
		for k, group := range q.Groups {
			replies[i][k].Group = group
		}
	}
	return replies
}
