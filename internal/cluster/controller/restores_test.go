package controller_test

import (
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func restoring(names ...string) controller.BeginRestore {
	c := controller.BeginRestore{Origin: meta.Origin{Archive: "another", Point: meta.PointID{Generation: 1, Number: 5}}, Last: true}
	for _, name := range names {
		c.Topics = append(c.Topics, controller.RestoredTopic{Name: name, SourceID: kafka.TopicID{name[0]}, Partitions: 2, Replicas: 3,
			Settings: map[string]string{"retention.ms": "-1"}})
	}
	return c
}

func (w *world) endingAt(name string, ends ...kafka.Offset) controller.EndRestore {
	return controller.EndRestore{Number: 1, Topics: []controller.PromotedTopic{{ID: w.image.TopicByName(name).ID, Ends: ends}}, At: 1000}
}

func TestBeginRestore_MakesAllTopicsOrNone(t *testing.T) {
	w := archiving(t)
	trial, empty := restoring("a"), restoring("a", "b")
	trial.ValidateOnly, empty.Topics[1].Partitions = true, 0
	before := w.image
	for _, c := range []controller.BeginRestore{trial, empty, restoring("a", "orders"), restoring("a", "a"), restoring("a", "no name")} {
		reply, err := w.do(c)
		isRefused := err == nil && reply.Topics[len(c.Topics)-1].Code != kafka.ErrNone
		if isRefused == c.ValidateOnly || reply.Restore != 0 {
			t.Errorf("%+v: %+v, %v", c.Topics, reply, err)
		}
	}
	if w.image != before {
		t.Errorf("something was made:\n%s", w.image)
	}
	for range controller.RestoresMax {
		w.mustDo(restoring())
	}
	w.refusesWith("restores are running", restoring("a"))
}

func TestRestore_InSeveralCommands(t *testing.T) {
	w := archiving(t)
	first, second := restoring("a"), restoring("a", "b")
	first.Last = false
	second.Number = w.mustDo(first).Restore
	a := w.image.TopicByName("a")
	if !a.Mirror.IsCopying() || a.Mirror.SourceID != (kafka.TopicID{'a'}) || a.Configs["retention.ms"] != "-1" || len(a.Partitions) != 2 {
		t.Fatalf("got %+v", a)
	}
	w.refusesWith("has not created all", w.endingAt("a", 5, 5))
	if reply := w.mustDo(second); reply.Topics[0].ID != a.ID {
		t.Error("a topic is made twice")
	}
	w.refusesWith("topic b is not complete", w.endingAt("a", 5, 5))
	w.mustDo(controller.DeleteTopics{Topics: []controller.TopicRef{{Name: "b"}}, At: 1000})
	w.refusesWith("topic a is not complete", w.endingAt("a", 5))
	w.refusesWith("topic a is not complete", w.endingAt("a", 5, kafka.NoOffset))

	end := w.endingAt("a", 5, 7)
	end.Hold = 2 * controller.ForcedHold
	w.mustDo(end)
	r, opened := w.image.Restores()[0], w.image.TopicByName("a")
	if r.Phase != meta.Restored || r.Topics != 1 || len(r.Notes) != 1 || w.image.Link(r.Link()) != nil || len(w.image.Losses()) > 0 {
		t.Errorf("got\n%s", w.image)
	}
	if opened.Mirror.IsCopying() || opened.Mirror.FirstOwn(1) != 7 || opened.Partitions[0].LeaderEpoch <= a.Partitions[0].LeaderEpoch ||
		opened.HeldUntil != 1000+kafka.Timestamp(end.Hold/time.Millisecond) {
		t.Errorf("got %+v", opened)
	}
	w.refusesWith("is not running", end)
	w.refusesWith("is not running", second)
}

func TestEndRestore_CutShortIsInTheLedger(t *testing.T) {
	w := archiving(t)
	w.mustDo(restoring("a"))
	end := w.endingAt("a", 5, 7)
	end.Force, end.Lacking = true, []meta.Range{{Topic: "a", Partition: 1, From: 3, To: 7}}
	if w.mustDo(end); w.image.Restores()[0].Phase != meta.EndedEarly || len(w.image.Losses()) != 1 {
		t.Errorf("got\n%s", w.image)
	}
}

func TestEndRestore_WithoutTopicsIsCancelled(t *testing.T) {
	w := archiving(t)
	w.mustDo(restoring("a"))
	w.mustDo(controller.DeleteTopics{Topics: []controller.TopicRef{{Name: "a"}}, Now: true})
	if w.mustDo(controller.EndRestore{Number: 1}); w.image.Restores()[0].Phase != meta.Cancelled {
		t.Errorf("got\n%s", w.image)
	}
}

func TestEndRestore_CutShortMarksOnlyWhatLacksRecords(t *testing.T) {
	w := archiving(t)
	w.mustDo(restoring("a", "b"))
	end := w.endingAt("a", 5, 7)
	end.Topics = append(end.Topics, w.endingAt("b", 5, 7).Topics...)
	end.Force, end.Lacking = true, []meta.Range{{Topic: "a", Partition: 1, From: 3, To: 7}}
	w.mustDo(end)
	short, whole := w.image.TopicByName("a").Mirror.Diverged, w.image.TopicByName("b").Mirror.Diverged
	if len(short) != 1 || short[0].Partition != 1 || short[0].At != 3 || len(whole) > 0 {
		t.Errorf("a has the marks %v, and b %v", short, whole)
	}
}
