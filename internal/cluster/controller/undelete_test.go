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

// TestDeleted_IsLookedAfter: were its replicas not marked, an empty log could lead after the undelete.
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

// TestDeleted_NoTwoTopicsShareADirectory, whatever their case and length, and under whichever name they come back.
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

// TestUndelete_ANameThatWasUsed: a consumer of the other topic would go on at its offset in this one.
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

// TestUndelete_RetentionWaits: with an hour of retention and an undelete after five, the first pass would delete everything.
func TestUndelete_RetentionWaits(t *testing.T) {
	w := newWorld(t, 1)
	id := w.mustDo(create(topic("a", 1, 1, "retention.ms", "3600000"))).Topics[0].ID
	isHeld := func() bool { return w.image.TopicByID(id).IsHeld() }
	w.mustDo(removeAt("a", hour))
	w.mustDo(controller.EndHolds{At: 3 * hour})
	w.mustDo(controller.UndeleteTopic{ID: id, Name: "a", At: 6 * hour})
	w.mustDo(removeAt("a", 7*hour)) // four hours of the hold are left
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

// TestPurge_NeverTakesWhatHasComeBack: it may have been planned before the undelete, and arrive after the next deletion.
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

// TestDeleted_GivesWayToNewTopics: a program that creates and deletes topics goes on at the limit of open files, and the
// oldest go first. A pause of deletion keeps them.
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
