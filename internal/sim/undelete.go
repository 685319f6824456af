package sim

import (
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// undeleted is the feature in which the topic is deleted and comes back, at times after another one has had its name.
const undeleted = "undelete"

// otherName is the one that it may come back under.
const otherName = "restored"

// What else happens there.
const (
	deletedTopic = "deleted topic"
	reusedName   = "reused name"
	purgedTopic  = "purged for room"
)

// undeleter is the operator who does that.
type undeleter struct {
	w *World
	// hadNoRoom: a controller has seen a crowded disk since the topic was deleted.
	hadNoRoom bool
}

func armUndelete(w *World) {
	w.undeleter = &undeleter{w: w}
	w.after(time.Second, w.undeleter.act)
}

func (u *undeleter) act() {
	w := u.w
	if w.healing {
		return
	}
	w.after(w.upTo(2*actionEvery), u.act)
	switch topic, draw := w.check.newest.TopicByID(w.load.topic), w.r.IntN(12); {
	case topic == nil:
	case topic.Deleted == nil && draw < 2:
		w.order(deletedTopic, controller.DeleteTopics{Topics: []controller.TopicRef{{ID: topic.ID}}, At: stampOf(w.moment())})
	case topic.Deleted != nil && draw < 2:
		w.order(reusedName, controller.CreateTopics{Topics: []controller.NewTopic{{Name: topicName, Partitions: w.plan.partitions,
			ReplicationFactor: w.plan.replication}}})
	case topic.Deleted != nil && draw < 8:
		u.undelete([]string{topicName, topicName, otherName}[w.r.IntN(3)])
	}
}

func stampOf(t time.Time) kafka.Timestamp { return kafka.Timestamp(t.UnixMilli()) }

// undelete first frees the name. The topic that has it counts as deleted long ago, so the controller purges it.
func (u *undeleter) undelete(name string) {
	w := u.w
	if other := w.check.newest.TopicByName(name); other != nil && other.ID != w.load.topic {
		w.order("name freed", controller.DeleteTopics{Topics: []controller.TopicRef{{ID: other.ID}}, At: 1})
		return
	}
	w.order(undeleted, controller.UndeleteTopic{ID: w.load.topic, Name: name, Force: true, At: stampOf(w.moment())})
}

// unfinished says what is in peace, and brings the topic back. Like applied, it takes nil for a world without the feature.
func (u *undeleter) unfinished() string {
	if u == nil {
		return ""
	}
	image := u.w.check.newest
	if t := image.TopicByID(u.w.load.topic); t != nil && t.Deleted != nil {
		u.undelete([]string{topicName, otherName}[u.w.r.IntN(2)]) // delete.topic.enable may keep the first one taken
		return "the topic is deleted"
	}
	return unless(image.DeletedVolume().Topics == 0 || isPaused(image), "a deleted topic is not purged when its time is over")
}

// applied is told of the newest metadata, and of that before it. Only the want of room ends a deleted topic early.
func (u *undeleter) applied(before, image *meta.Image) {
	if u == nil {
		return
	}
	w := u.w
	switch was, is := before.TopicByID(w.load.topic), image.TopicByID(w.load.topic); {
	case was == nil:
	case is == nil && (was.Deleted == nil || !u.hadNoRoom || isPaused(before)):
		w.find("LOST: the topic is purged before its time")
	case is == nil:
		w.happened(purgedTopic, "")
		w.load.abandon()
	case is.Deleted == nil:
		u.hadNoRoom = false
	}
}

// noteRoom is told when a controller looks at the disks.
func (u *undeleter) noteRoom() {
	if u != nil && slices.ContainsFunc(u.w.nodes, func(n *node) bool { return n.full }) {
		u.hadNoRoom = true
	}
}
