package log

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

// grant takes the permit to remove the records of [from, to). It fails once the log is closed.
func (l *Log) grant(cause permit.Cause, from, to kafka.Offset) (permit.Permit, error) {
	id := kafka.TopicIDPartition{TopicID: l.key.TopicID, Partition: l.key.Partition}
	return l.fsys.Grant(permit.Removal{Topic: l.topic, ID: id, From: from, To: to, Cause: cause})
}
