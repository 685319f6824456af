package groupsvc

import (
	"log/slog"

	"holdfast/internal/coordinator/group"
	"holdfast/internal/storage/permit"
)

// recordRemoved logs the committed offsets whose tombstones were appended, with one log entry for each group, topic
// and cause.
func recordRemoved(log *slog.Logger, removed []group.Removed) {
	for len(removed) > 0 {
		of := removed[0].Of
		offsets := permit.Offsets{Group: of.Group, Topic: of.Topic.Name, TopicID: of.Topic.ID, Cause: permit.Cause(of.Cause)}
		for ; len(removed) > 0 && removed[0].Of == of; removed = removed[1:] {
			offsets.Committed = append(offsets.Committed, permit.Committed{Partition: removed[0].Partition, Offset: removed[0].Offset})
		}
		if of.Cause != group.Due {
			offsets.Record(log)
		}
	}
}
