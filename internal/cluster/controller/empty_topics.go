package controller

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// MarkEmptyTopics is the command that marks deleted topics as empty, so that they are purged first. It leaves out a topic
// whose partitions have changed since the replicas reported.
type MarkEmptyTopics struct {
	Topics []EmptyTopic `json:"Topics"`
}

// EmptyTopic is a deleted topic of which every in-sync replica has reported a log that ends at offset 0.
type EmptyTopic struct {
	ID       kafka.TopicID `json:"ID"`
	EpochSum int64         `json:"EpochSum"` // EpochSum is the topic's meta.Topic.EpochSum in those reports.
}

func (c MarkEmptyTopics) decide(d *decision) (Reply, error) {
	marked := map[kafka.TopicID]bool{}
	for _, x := range c.Topics {
		t := d.image.TopicByID(x.ID)
		if !d.image.MayMarkEmpty(t) || t.EpochSum() != x.EpochSum {
			continue
		}
		marked[t.ID] = true
		state, deletion := t.Lifecycle, *t.Deleted
		deletion.Empty = true
		state.Deleted = &deletion
		d.emit(&meta.TopicLifecycle{ID: t.ID, Name: t.Name, Lifecycle: state})
	}
	d.markEmptyIncidents(marked)
	return Reply{}, nil
}

// markEmptyIncidents marks the deletions in the loss ledger of which every topic is empty, counting those that this
// decision has marked. An entry may be too small to list its topics, so the number of partitions is compared.
func (d *decision) markEmptyIncidents(marked map[kafka.TopicID]bool) {
	emptyPartitions := map[int64]int{} // by the number of the entry
	for t := range d.image.Held() {
		if t.Deleted != nil && (t.Deleted.Empty || marked[t.ID]) {
			emptyPartitions[t.Deleted.Incident] += len(t.Partitions)
		}
	}
	for _, x := range d.image.Incidents() {
		if x.Cause == meta.TopicDeleted && !x.Empty && x.Partitions == emptyPartitions[x.Number] {
			d.emit(&meta.EmptyIncident{Number: x.Number})
		}
	}
}
