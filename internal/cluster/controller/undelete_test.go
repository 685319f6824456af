package controller_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

const hour = kafka.Timestamp(3_600_000)

func remove(name string) controller.DeleteTopics {
	return controller.DeleteTopics{Topics: []controller.TopicRef{{Name: name}}}
}

func removeAt(name string, at kafka.Timestamp) controller.DeleteTopics {
	c := remove(name)
	c.At = at
	return c
}

func purgeOf(t *meta.Topic) controller.PurgeTopics {
	return controller.PurgeTopics{Topics: []controller.DeletedTopic{{ID: t.ID, At: t.Deleted.At}}}
}

// The controller keeps tracking the replicas of a soft-deleted topic. Otherwise a wiped replica could become leader
// after an undelete.
func TestDeleted_IsLookedAfter(t *testing.T) {
	w := newWorld(t, 4)
	id := w.placed("a", 1, 2, 3)
	w.mustDo(remove("a"))
	hidden := meta.WithID("a", id)
	w.fence(1)
	wiped := registration(1, 2)
	wiped.Directories = []kafka.DirectoryID{directory(11)}
	w.join(wiped)
	if why := w.plan(hidden, meta.ReassignDrain, 1, 2, 4); why != "" {
		t.Errorf("it cannot move: %s", why)
	}
	for _, c := range []controller.Command{remove(hidden), controller.DeleteTopics{Topics: []controller.TopicRef{{ID: id}}},
		controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: hidden, Count: 2}}},
		change(meta.TopicResource(hidden), controller.ConfigSet, "retention.ms", "1"),
		controller.CancelReassignments{}, controller.ElectLeaders{Kind: controller.ElectPreferred}} {
		before := w.image
		if reply, _ := w.do(c); w.image != before || len(reply.Partitions) > 0 {
			t.Errorf("a client's %T reaches it: %+v", c, reply)
		}
	}
	w.mustDo(controller.UndeleteTopic{ID: id, Name: "a"})
	if p := w.first("a"); p.InSync(1) || p.Leader != 2 {
		t.Errorf("the empty replica counts: %s", p)
	}
}

// Live and soft-deleted topics never share a directory name, regardless of letter case, name length, or the name
// under which a topic is undeleted.
func TestDeleted_NoTwoTopicsShareADirectory(t *testing.T) {
	w := newWorld(t, 1)
	long := strings.Repeat("x", controller.TopicNameMax)
	first := w.placed("a", 1)
	w.mustDo(remove("a"))
	w.mustDo(controller.UndeleteTopic{ID: first, Name: "b"})
	for _, name := range []string{"a", "A", "a", long, long, long} {
		w.placed(name, 1)
		w.mustDo(remove(name))
	}
	seen := map[string]bool{}
	for _, x := range w.image.Topics() {
		if seen[strings.ToLower(x.Dir())] || len(x.Dir()) > controller.TopicNameMax {
			t.Errorf("%s lies in %s", x.Name, x.Dir())
		}
		seen[strings.ToLower(x.Dir())] = true
	}
	if dir := w.image.TopicByName("b").Dir(); dir != "a" {
		t.Errorf("the directories have moved to %s", dir)
	}
}

// Undeleting a topic under a name that was reused needs Force, because a consumer of the other topic would resume
// at its old offset.
func TestUndelete_ANameThatWasUsed(t *testing.T) {
	w := newWorld(t, 2)
	id := w.placed("a", 1, 2)
	w.placed("b.c", 1)
	w.mustRefuse(controller.UndeleteTopic{ID: id, Name: "x"}, "no deleted topic")
	w.mustDo(remove("a"))
	other := w.placed("a", 1, 2)
	w.mustRefuse(controller.UndeleteTopic{ID: id, Name: "a", Force: true}, "topic a exists")
	w.fence(1)
	seen := w.first("a").LeaderEpoch
	w.mustDo(remove("a"))
	for name, words := range map[string]string{"a": "--force", "b_c": "differ only", kafka.OffsetsTopic: "reserved", "": "needs a name",
		meta.WithID("a", other): "a character other"} {
		w.mustRefuse(controller.UndeleteTopic{ID: id, Name: name}, words)
	}
	before := w.image
	if w.mustDo(controller.UndeleteTopic{ID: id, Name: "x", ValidateOnly: true}); w.image != before {
		t.Error("a dry run has changed something")
	}
	w.mustDo(controller.UndeleteTopic{ID: id, Name: "a", Force: true})
	if p := w.first("a"); p.TopicID != id || p.LeaderEpoch <= seen || !w.image.TopicByID(other).Deleted.Reused {
		t.Errorf("clients have seen epoch %d:\n%s", seen, w.image)
	}
}

// After an undelete, retention is held off for as long as the topic was deleted. Otherwise a topic with one hour of
// retention, undeleted after five, would be emptied at once.
func TestUndelete_RetentionWaits(t *testing.T) {
	w := newWorld(t, 1)
	id := w.mustDo(create(topic("a", 1, 1, "retention.ms", "3600000"))).Topics[0].ID
	isHeld := func() bool { return w.image.TopicByID(id).IsHeld() }
	w.mustDo(removeAt("a", hour))
	w.mustDo(controller.EndHolds{At: 3 * hour})
	w.mustDo(controller.UndeleteTopic{ID: id, Name: "a", At: 6 * hour})
	w.mustDo(removeAt("a", 7*hour)) // four hours of the retention hold are left
	w.mustDo(controller.UndeleteTopic{ID: id, Name: "a", At: 8 * hour})
	w.mustDo(controller.EndHolds{At: 13*hour - 1})
	w.mustDo(change(meta.TopicResource("a"), controller.ConfigSet, "retention.ms", "7200000"))
	if !isHeld() {
		t.Fatalf("the hold is over:\n%s", w.image)
	}
	held := w.image
	for _, c := range []controller.Command{controller.EndHolds{At: 13 * hour},
		change(meta.TopicResource("a"), controller.ConfigSet, "retention.ms", "1000")} {
		w.image = held
		if w.mustDo(c); isHeld() {
			t.Errorf("held after %+v", c)
		}
	}
}

// A delayed purge, planned before an undelete, must not remove the topic, even if the topic has been deleted again
// since.
func TestPurge_NeverTakesWhatHasComeBack(t *testing.T) {
	w := newWorld(t, 1)
	id := w.placed("a", 1)
	w.mustDo(removeAt("a", hour))
	late := purgeOf(w.image.TopicByID(id))
	for _, c := range []controller.Command{controller.UndeleteTopic{ID: id, Name: "a"}, removeAt("a", 2*hour)} {
		w.mustDo(c)
		if reply, _ := w.do(late); reply.Topics[0].Code != kafka.ErrUnknownTopicID || w.image.TopicByID(id) == nil {
			t.Fatalf("purged after %+v", c)
		}
	}
	epoch := w.image.TopicByID(id).Partitions[0].LeaderEpoch
	w.mustDo(purgeOf(w.image.TopicByID(id)))
	var causes []meta.Cause
	for _, x := range w.image.Incidents() {
		causes = append(causes, x.Cause)
	}
	if w.image.TopicCount() != 0 || w.image.FirstLeaderEpoch() <= epoch ||
		!slices.Equal(causes, []meta.Cause{meta.TopicDeleted, meta.TopicDeleted, meta.TopicPurged}) {
		t.Errorf("after the purge:\n%s", w.image)
	}
}

// At the open-file limit, soft-deleted topics are purged oldest first to make room for new topics. While deletion
// is paused they are kept, and creation fails.
func TestDeleted_GivesWayToNewTopics(t *testing.T) {
	const openFiles = 4096
	w := newWorld(t, 1)
	third := (config.LogsMax(openFiles) - defaults.OffsetsPartitions - defaults.Transactions.Partitions) / 3
	round := func(name string, at kafka.Timestamp) kafka.ErrorCode {
		in := w.inputs()
		in.OpenFiles = openFiles
		records, reply, err := controller.Decide(w.image, in, create(topic(name, third, 1)))
		if err != nil {
			t.Fatal(err)
		}
		if reply.Topics[0].Code == kafka.ErrNone {
			w.apply(records)
			w.mustDo(removeAt(name, at))
		}
		return reply.Topics[0].Code
	}
	for n, name := range []string{"e", "d", "c", "b", "e"} {
		if code := round(name, kafka.Timestamp(n+1)); code != kafka.ErrNone {
			t.Fatalf("topic %d: %s", n, code)
		}
	}
	if kept := w.image.DeletedTopics(); len(kept) != 3 || kept[0].PlainName() != "c" {
		t.Errorf("%d are kept, the oldest is %s", len(kept), kept[0].Name)
	}
	w.mustDo(change(meta.ClusterResource(), controller.ConfigSet, config.DeletionPausedKey, "true"))
	if code := round("f", 9); code != kafka.ErrPolicyViolation || w.image.TopicCount() != 3 {
		t.Errorf("in a pause: %s", code)
	}
}

func TestUndelete_KeepsTheDefaultsThatWereLoweredMeanwhile(t *testing.T) {
	w := newWorld(t, 1)
	gone, stays := w.placed("a", 1), w.placed("b", 1)
	w.mustDo(removeAt("a", hour))
	for _, c := range [][2]string{{"log.retention.bytes", "1000"}, {"log.retention.bytes", "10"}, {"log.cleanup.policy", "compact"},
		{"log.retention.ms", "5"}, {"log.cleaner.delete.retention.ms", "7"}} {
		w.mustDo(change(meta.ClusterResource(), controller.ConfigSet, c[0], c[1]))
	}
	w.mustDo(controller.UndeleteTopic{ID: gone, Name: "a", At: 2 * hour})
	want := map[string]string{"retention.bytes": "-1", "retention.ms": "604800000", "cleanup.policy": "delete"}
	if got := w.image.TopicByID(gone).Configs; !maps.Equal(got, want) || len(w.image.TopicByID(stays).Configs) > 0 {
		t.Errorf("the topic that was deleted has %v, want %v; the other one has %v", got, want, w.image.TopicByID(stays).Configs)
	}
}
