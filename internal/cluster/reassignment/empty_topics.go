package reassignment

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// EmptyTopic is a broker's report that its replicas of a deleted topic take no more records, and end at offset 0.
type EmptyTopic struct {
	ID       kafka.TopicID `json:"ID"`
	EpochSum int64         `json:"EpochSum"` // EpochSum is the topic's meta.Topic.EpochSum before the broker read its logs.
}

// EmptyTopics returns the deleted topics that the disk reports prove to be empty. Every broker with an in-sync replica
// must have reported the topic in its present state, and no broker may have reported other files of it.
func EmptyTopics(in Input) (list []*meta.Topic) {
	reporters := map[EmptyTopic][]kafka.BrokerID{}
	hasOtherFiles := map[kafka.TopicID]bool{}
	for id, d := range in.Disks {
		for _, x := range d.Empty {
			reporters[x] = append(reporters[x], id)
		}
		for _, p := range d.RetainedReplicas {
			hasOtherFiles[p.TopicID] = true
		}
		for _, p := range d.OldCopies {
			hasOtherFiles[p.TopicID] = true
		}
	}
	if len(reporters) == 0 {
		return nil
	}
	for t := range in.Image.Held() {
		if in.Image.MayMarkEmpty(t) && !hasOtherFiles[t.ID] && isInSyncOnlyOn(t, reporters[EmptyTopic{t.ID, t.EpochSum()}]) {
			list = append(list, t)
		}
	}
	return list
}

// isInSyncOnlyOn reports whether every in-sync replica of the topic is on one of the brokers.
func isInSyncOnlyOn(t *meta.Topic, brokers []kafka.BrokerID) bool {
	for _, p := range t.Partitions {
		for _, id := range p.ISR {
			if !slices.Contains(brokers, id) {
				return false
			}
		}
	}
	return true
}
