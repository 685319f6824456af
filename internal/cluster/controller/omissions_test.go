package controller_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func TestOmissions_FollowATopicThroughItsChanges(t *testing.T) {
	w, whole := newWorld(t, 3), meta.Subject{Topic: "orders", Partition: -1}
	want := func(when string, subject meta.Subject, cause string, since kafka.Timestamp) {
		t.Helper()
		all := slices.Collect(w.image.Omissions("old"))
		if len(all) != 1 || all[0].Subject != subject || all[0].Cause != cause || all[0].Since != since {
			t.Fatalf("%s: want %v %s since %d in\n%s", when, subject, cause, since, w.image)
		}
	}
	cover := func(seen kafka.Offset) {
		w.mustDo(controller.NoteOmissions{Link: "old", Pattern: ".*", Covered: []meta.Subject{whole}, Seen: seen})
	}
	endRound := func(began kafka.Timestamp) {
		cover(w.image.Offset())
		w.mustDo(controller.EndRound{Link: "old", Pattern: ".*", After: w.image.Link("old").Rounds, Began: began})
	}
	w.mustDo(controller.SetLink{Link: "old", Source: "kafka", Pattern: new(".*"), At: hour})
	w.mustDo(mirrorOf("orders", 1, ".*"))
	want("it is new", whole, meta.OmittedFirstCopy, hour)
	endRound(2 * hour)

	id := w.image.TopicByName("orders").ID
	w.mustDo(controller.ReportDiverged{Partitions: []controller.DivergedPartition{{ID: id, Epoch: w.first("orders").LeaderEpoch}}})
	endRound(3 * hour)
	want("it has diverged", meta.Subject{Topic: "orders"}, meta.OmittedDiverged, 2*hour)

	seen := w.image.Offset()
	w.mustDo(remove("orders"))
	cover(seen)
	want("it is deleted during a round", whole, meta.OmittedDeleted, 2*hour)

	endRound(4 * hour)
	w.mustDo(controller.UndeleteTopic{ID: id, Name: "orders"})
	want("it is undeleted", whole, meta.OmittedFirstCopy, 4*hour)
	if restored, _, err := meta.Empty().Apply(w.image.Offset(), w.image.Records()); err != nil || restored.String() != w.image.String() {
		t.Errorf("a snapshot differs: %v", err)
	}

	w.mustDo(controller.PromoteMirrors{Link: "old", All: true, Force: true})
	if w.mustDo(controller.RemoveLink{Link: "old"}); w.image.OmissionCount() != 0 {
		t.Errorf("omissions outlive their link:\n%s", w.image)
	}
}
