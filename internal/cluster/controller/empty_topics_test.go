package controller_test

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// allEmpty returns the command for topics whose replicas have all just reported empty logs.
func (w *world) allEmpty(ids ...kafka.TopicID) (c controller.MarkEmptyTopics) {
	for _, id := range ids {
		c.Topics = append(c.Topics, controller.EmptyTopic{ID: id, EpochSum: w.image.TopicByID(id).EpochSum()})
	}
	return c
}

// createWithin creates a topic under a limit on open files, and returns its id.
func (w *world) createWithin(openFiles int, t controller.NewTopic) kafka.TopicID {
	w.t.Helper()
	in := w.inputs()
	in.OpenFiles = openFiles
	records, reply, err := controller.Decide(w.image, in, create(t))
	if err != nil || reply.Topics[0].Code != kafka.ErrNone {
		w.t.Fatalf("create %s: %+v, %v", t.Name, reply, err)
	}
	w.apply(records)
	return reply.Topics[0].ID
}

func TestEmptyTopics_PushOutNoOtherTopicOrEntry(t *testing.T) {
	sizetest.Slow(t)
	const openFiles = 4096
	w := newWorld(t, 1)
	room := config.LogsMax(openFiles) - defaults.OffsetsPartitions - defaults.Transactions.Partitions
	ledger := w.placed("ledger", 1)
	w.mustDo(removeAt("ledger", 1))
	for n := range meta.RingSize + 100 {
		name := fmt.Sprint("reply-", n)
		id := w.createWithin(openFiles, topic(name, room/100, 1))
		w.mustDo(removeAt(name, kafka.Timestamp(n+2)))
		w.mustDo(w.allEmpty(id))
	}
	if w.image.TopicByID(ledger) == nil {
		t.Error("the topic with records was purged, want the empty ones purged")
	}
	restarted, _, err := meta.Empty().Apply(w.image.Offset(), w.image.Records())
	if err != nil || restarted.String() != w.image.String() {
		t.Fatalf("a snapshot gives another image, error %v", err)
	}

	// The purge takes more topics than its entry can list.
	w.createWithin(openFiles, topic("large", room, 1))
	var got []string
	for _, x := range w.image.Incidents() {
		if !x.Empty {
			got = append(got, fmt.Sprint(x.Cause, " ", x.Ranges[0]))
		}
	}
	if want := []string{"topic-deleted ledger", "topic-purged ledger"}; !slices.Equal(got, want) {
		t.Errorf("entries that are not about empty topics = %q, want %q", got, want)
	}
	if got := len(w.image.Incidents()); got != meta.RingSize {
		t.Errorf("the ledger has %d entries, want %d", got, meta.RingSize)
	}
}

func TestEmptyTopics_AnEntryIsEmptyOnlyWithAllItsTopics(t *testing.T) {
	w := newWorld(t, 1)
	a, b := w.placed("a", 1), w.placed("b", 1)
	w.mustDo(controller.DeleteTopics{Topics: []controller.TopicRef{{ID: a}, {ID: b}}})
	w.mustDo(w.allEmpty(a, a))
	if x := w.image.Incidents()[0]; x.Empty {
		t.Errorf("with one of two topics empty: %s, want it not empty", x)
	}
	w.mustDo(w.allEmpty(b))
	if x := w.image.Incidents()[0]; !x.Empty {
		t.Errorf("with both topics empty: %s, want it empty", x)
	}
}

func TestEmptyTopics_AnOutdatedReportMarksNothing(t *testing.T) {
	for name, meanwhile := range map[string]func(w *world, id kafka.TopicID){
		"a replica left and returned": func(w *world, id kafka.TopicID) {
			w.mustISR(meta.WithID("a", id), 1)
			w.mustISR(meta.WithID("a", id), 1, 2)
		},
		"undeleted": func(w *world, id kafka.TopicID) { w.mustDo(controller.UndeleteTopic{ID: id, Name: "a"}) },
		"deleted again": func(w *world, id kafka.TopicID) {
			w.mustDo(controller.UndeleteTopic{ID: id, Name: "a"})
			w.mustDo(remove("a"))
		},
		"purged": func(w *world, id kafka.TopicID) { w.mustDo(purgeOf(w.image.TopicByID(id))) },
	} {
		w := newWorld(t, 2)
		id := w.placed("a", 1, 2)
		w.mustDo(remove("a"))
		command := w.allEmpty(id)
		meanwhile(w, id)
		before := w.image
		w.mustDo(command)
		if w.image != before {
			t.Errorf("%s: the command led to\n%s\nwant no change", name, w.image)
		}
	}
}

// Old releases stored a deletion without the number of its incident.
func TestEmptyTopics_OfAnOldDeletion(t *testing.T) {
	w := newWorld(t, 3)
	id := w.placed("a", 1)
	deleted := meta.Lifecycle{Deleted: &meta.Deletion{At: 1000, Until: 86_401_000}}
	w.apply([]meta.Record{&meta.TopicLifecycle{ID: id, Name: meta.WithID("a", id), Lifecycle: deleted}})
	w.mustDo(w.allEmpty(id))
	if !w.image.TopicByID(id).Deleted.Empty {
		t.Error("a topic that was deleted before the upgrade is not marked, want it empty")
	}
}
