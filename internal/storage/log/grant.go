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
	if err == nil && l.removing != nil {
		l.reportRemoval(cause, from, to)
	}
	return allowed, err
}

// reportRemoval calls Options.Removing, unless the journal has lost the records in [from, to) already, or is about to.
// Compaction rewrites old segments in every round, and their offsets would otherwise never count as wiped.
func (l *Log) reportRemoval(cause permit.Cause, from, to kafka.Offset) {
	reported := kafka.Offset(l.reported.Load())
	switch cause {
	case permit.BelowStart: // These segments were reported when the log start rose.
		return
	case permit.Compaction: // This includes the segments before `from`, from which a later round may remove records.
		from = reported
	case permit.RetentionMs, permit.RetentionBytes, permit.StartRaised, permit.Evicted:
		from = max(from, reported)
	default: // The offsets may be written again.
		l.reported.Store(0)
	}
	if from >= to {
		return
	}
	l.removing(l.id(), from)
	if cause == permit.Compaction {
		l.reported.CompareAndSwap(int64(reported), int64(to))
	}
}
