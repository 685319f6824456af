package log

import (
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

// errUnread is returned when retention would delete records that a consumer group listed in retention.groups has
// not committed.
var errUnread = errors.New("the groups of retention.groups have not released these records")

func (l *Log) id() kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: l.key.TopicID, Partition: l.key.Partition}
}

// grant obtains the permit that is required to remove the records in [from, to). It fails once the log is closed.
func (l *Log) grant(cause permit.Cause, from, to kafka.Offset) (permit.Permit, error) {
	return l.grantReleased(cause, from, to, permit.Released{})
}

// grantReleased is like grant, but refuses retention above the offset that the consumer groups in retention.groups
// have released.
func (l *Log) grantReleased(cause permit.Cause, from, to kafka.Offset, released permit.Released) (permit.Permit, error) {
	if (cause == permit.RetentionMs || cause == permit.RetentionBytes) && to > l.ReleasedEnd(released) {
		return permit.Permit{}, errUnread
	}
	allowed, err := l.fsys.Grant(permit.Removal{Topic: l.topic, ID: l.id(), From: from, To: to, Cause: cause})
	// Segments below the log start were reported when it rose.
	if err == nil && l.removing != nil && from < to && cause != permit.BelowStart {
		l.removing(l.id(), from)
	}
	return allowed, err
}
