package group

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// A committed offset whose retention has ended is deleted only together with a record of the gap that the group has
// not read. The offset therefore stays until the partition's leader has reported which records follow the offset.
// Every expiry sweep asks the leader again.

func (s TopicState) preventsExpiry(group string) bool {
	return s.Held || s.ListsGroup != nil && s.ListsGroup(group)
}

// hasLeft reports whether the group has unsubscribed from the topic whose offsets are stored under `key`, so that
// those offsets may expire although the group is active.
func (g *group) hasLeft(key string, s TopicState) bool {
	return !s.preventsExpiry(g.name) && s.Name == key && g.offsets[key].isLeft
}

// isDue reports whether the retention time of the committed offset c has ended.
func (o *operation) isDue(g *group, tp kafka.TopicPartition, c committed) bool {
	s := o.topicState(c.topicID)
	return !s.preventsExpiry(g.name) && o.expired(g, c) || g.hasLeft(tp.Topic, s) && o.expiredUnsubscribed(g, tp.Topic, c)
}

// beginExpiry starts deleting an expired offset by emitting an action that asks the partition's leader for the
// unread records. It does nothing while the partition has no leader or the offset still needs a truncation check.
// The offset is deleted at once if it is negative, if the partition is unknown, or if Settings.Logs gives no view.
func (o *operation) beginExpiry(g *group, tp kafka.TopicPartition, c committed) {
	log, known := o.logOf(kafka.TopicIDPartition{TopicID: c.topicID, Partition: tp.Partition})
	if !known || c.offset < 0 {
		o.tombstone(g, tp, Expired)
		return
	}
	if _, unverified := log.needsCheck(c); log.HasLeader && !unverified {
		of := RemovedOf{Group: g.name, Topic: TopicRef{Name: tp.Topic, ID: c.topicID}, Cause: Due}
		o.effects.Actions = append(o.effects.Actions, effect.Action[Removed]{Value: Removed{of, tp.Partition, c.offset}})
	}
}

// EndExpiry takes the leaders' replies about one group's expired offsets. It deletes each offset that is unchanged
// and still expired, and records the unread records after the offset as missed.
func (m *Machine) EndExpiry(now kafka.Timestamp, name string, unread []UnreadRange) Effects {
	o := m.begin(now)
	g := m.groups[name]
	if g == nil || o.noRoom() {
		return o.finish()
	}
	for _, r := range unread {
		key, _ := g.find(r.ID.TopicID, r.ID.Partition)
		c, there := g.stored(r.ID)
		if o.half() || !there || c.offset != r.ExpiredOffset || len(g.offsets[key.Topic].pendingAt(key.Partition)) > 0 ||
			!o.isDue(g, key, c) {
			continue
		}
		o.addUnread(r)
		o.tombstone(g, key, Expired)
	}
	o.saveMissed()
	if o.isSpent(g) && len(o.effects.Actions) > 0 && !o.full() {
		o.bury(g)
	}
	o.settle(g)
	return o.finish()
}
