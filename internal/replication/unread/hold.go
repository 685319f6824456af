// Package unread has the rules of retention that waits for the groups in a topic's retention.groups: how far they have released a
// partition, when a disk is too full to wait, and what an operator is told. It is pure.
//
// # Invariants
//
//  1. In doubt about one group, a partition releases nothing.
//  2. A full disk never ends a wait. It refuses the producers of the topic that waits, and of no other.
package unread

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// Standing is what is known of a group in a partition.
type Standing uint8

// The standings. All but Committed are doubts.
const (
	Silent    Standing = iota // its coordinator has not answered
	NoGroup                   // there is no group of that name
	NoOffset                  // it has committed nothing for this partition of this topic id
	BeyondLog                 // its offset is of records that a forced recovery has given up
	Committed
)

// Position is where one group stands. The zero Position is a doubt.
type Position struct {
	Group    string
	Standing Standing
	// Offset is committed, or pending in a transaction if that is lower. Epoch is kafka.NoLeaderEpoch if the client has named none.
	Offset kafka.Offset
	Epoch  kafka.LeaderEpoch
}

// Question asks where some groups stand in a partition. Its answer is a Position for each, in their order.
type Question struct {
	ID     kafka.TopicIDPartition
	Groups []string
}

// Log is the partition that positions are in.
type Log interface {
	Start() kafka.Offset
	// EndOf is the end of a leader epoch, that of the log for kafka.NoLeaderEpoch, and kafka.NoOffset for an epoch that is still to come.
	EndOf(kafka.LeaderEpoch) kafka.Offset
}

// Least is the position that holds most of the log back. With a doubt its Offset is 0.
func Least(positions []Position, log Log) (least Position) {
	for i, p := range positions {
		// A forced recovery cuts the log to 90, and it grows again: an offset of 120 would release 30 records that nobody has read.
		if p.Standing == Committed && p.Offset > max(log.Start(), log.EndOf(p.Epoch)) {
			p.Standing = BeyondLog
		}
		if p.Standing != Committed {
			p.Offset = 0
		}
		if i == 0 || p.Offset < least.Offset || p.Offset == least.Offset && p.Standing > least.Standing {
			least = p
		}
	}
	return least
}

// Why says in a clause what the group has to do with the wait.
func (p Position) Why() string {
	switch p.Standing {
	case Silent:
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

// Unanswered is the answer of coordinators that are all silent.
func Unanswered(questions []Question) [][]Position {
	answers := make([][]Position, len(questions))
	for i, q := range questions {
		answers[i] = make([]Position, len(q.Groups))
		for k, group := range q.Groups {
			answers[i][k].Group = group
		}
	}
	return answers
}
