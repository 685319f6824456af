package broker

import (
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// cached lists the partitions here that are to be in page-cache mode.
func (o *opening) cached() (ids []kafka.TopicIDPartition) {
	for i := range o.topic.Partitions {
		if o.settings.Durability == config.DurabilityPageCache && o.entry.hosted[i] {
			ids = append(ids, o.id(i))
		}
	}
	return ids
}

// noteCached notes which partitions here count what is not on stable storage, before they do:
// this broker may die, and return when the topic is in page-cache mode no more. Where that
// cannot be written down, they go on waiting for the disk, and it is tried again.
func (b *Broker) noteCached(openings []*opening) {
	var ids []kafka.TopicIDPartition
	for _, o := range openings {
		ids = append(ids, slices.DeleteFunc(o.cached(), b.o.Dir.IsCached)...)
	}
	if len(ids) == 0 {
		return
	}
	err := b.o.Dir.NoteCached(ids)
	if err == nil {
		return
	}
	b.o.Log.Warn("topics in page-cache mode wait for the disk, because their list could not be written", "partitions", len(ids), "error", err)
	b.mu.Lock()
	b.againLocked(ids)
	b.mu.Unlock()
}

// forgetCached takes the partitions off the list whose records are all synced again. It is of
// the goroutine that reconciles: what that has noted is not yet so.
func (b *Broker) forgetCached() {
	report := b.untold()
	untold := report.Replicas
	for _, c := range report.Short {
		untold = append(untold, c.ID)
	}
	topics := b.table.Load()
	err := b.o.Dir.ForgetCached(func(id kafka.TopicIDPartition) bool {
		t := topics.topic(id.TopicID)
		if t == nil || int(id.Partition) >= len(t.partitions) || !t.hosted[id.Partition] {
			return true // it is deleted, or elsewhere
		}
		p := t.partitions[id.Partition]
		return p != nil && !p.IsCached() && !slices.Contains(untold, id)
	})
	if err != nil && !b.listStays {
		b.o.Log.Warn("cannot shorten the list of partitions in page-cache mode; trying again later", "error", err)
	}
	b.listStays = err != nil
	if b.IsWhole() {
		b.o.Dir.NoteCacheLife()
	}
}
