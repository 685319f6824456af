package controller_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
)

// Of two erasures that run at once, the one with the older offsets may reach the controller last.
func TestNoteCutOff_CoversTheCutOffThatItReplaces(t *testing.T) {
	w := newWorld(t, 1)
	w.mustDo(controller.CreateTopics{Topics: []controller.NewTopic{{Name: "a", Partitions: 2, ReplicationFactor: 1}}})
	id := w.image.TopicByName("a").ID
	newer := meta.CutOff{ID: id, At: 2000, Partitions: []meta.LogBounds{{Start: 5, End: 9}, {Start: 1, End: 2}}}
	w.mustDo(controller.NoteCutOff{CutOff: newer})
	w.mustDo(controller.NoteCutOff{CutOff: meta.CutOff{ID: id, At: 1000, Partitions: []meta.LogBounds{{Start: 4, End: 8}}}})
	if got := w.image.TopicByName("a").CutOffFrom(2000); got == nil || !slices.Equal(got.Partitions, newer.Partitions) {
		t.Errorf("got the cut-off %+v, want %+v", got, newer)
	}
	for _, invalid := range [][]meta.LogBounds{{{Start: -1}}, make([]meta.LogBounds, 3)} {
		if _, err := w.do(controller.NoteCutOff{CutOff: meta.CutOff{ID: id, Partitions: invalid}}); err == nil {
			t.Errorf("the offsets %v were accepted, want a refusal", invalid)
		}
	}
}
