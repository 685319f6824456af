package log

import (
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

// errUnread refuses retention that would take what a named group has not committed.
var errUnread = errors.New("the groups of retention.groups have not released these records")

func (l *Log) id() kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: l.key.TopicID, Partition: l.key.Partition}
}

// grant takes the permit to remove the records of [from, to). It fails once the log is closed.
func (l *Log) grant(cause permit.Cause, from, to kafka.Offset) (permit.Permit, error) {
	return l.grantReleased(cause, from, to, permit.Released{})
}

// grantReleased is grant for retention, which gets no permit above what is released.
func (l *Log) grantReleased(cause permit.Cause, from, to kafka.Offset, released permit.Released) (permit.Permit, error) {
	if (cause == permit.RetentionMs || cause == permit.RetentionBytes) && to > l.ReleasedEnd(released) {
		return permit.Permit{}, errUnread
	}
	return l.fsys.Grant(permit.Removal{Topic: l.topic, ID: l.id(), From: from, To: to, Cause: cause})
}
