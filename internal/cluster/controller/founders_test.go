package controller_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// founded is a cluster of three founders of which one has come.
func founded(t *testing.T) *world {
	w := &world{t: t, image: meta.Empty(), config: defaults}
	records := controller.Found(kafka.ClusterID{1}, meta.FeatureLevelMax)
	for id := range 3 {
		records = append(records, controller.Expect(kafka.BrokerID(id+1), directory(id+1)))
	}
	w.apply(records)
	w.join(registration(1, 1))
	return w
}

// TestFounders_AreAwayUntilTheyCome: topics are made for all founders; who is there leads, and
// each that comes joins as any broker that was away.
func TestFounders_AreAwayUntilTheyCome(t *testing.T) {
	w := founded(t)
	if level := w.image.FeatureLevel(); level != meta.FeatureLevelMax {
		t.Errorf("feature level %d: founders that have not come hold it back", level)
	}
	w.mustDo(create(topic("t", 1, controller.Default)))
	p := w.first("t")
	if len(p.Replicas) != 3 || !slices.Equal(p.ISR, []kafka.BrokerID{1}) || p.Leader != 1 || p.MinISR != 2 {
		t.Errorf("with one of three: %+v", p.PartitionRecord)
	}
	w.join(registration(2, 1))
	w.mustISR("t", 1, 2)
	w.join(registration(3, 1))
	w.mustISR("t", 1, 2, 3)
	if p = w.first("t"); len(p.ISR) != 3 || len(p.Lost)+len(p.ELR) > 0 {
		t.Errorf("with all: %+v", p.PartitionRecord)
	}
	if _, err := w.do(controller.UnregisterBroker{Broker: 3}); !errors.Is(err, kafka.ErrPolicyViolation) {
		t.Errorf("a founder that has come is forgotten: %v", err)
	}
}

// TestFounders_CanBeGivenUp: its replicas, which never held a record, go with it, except where
// a topic's own settings need them.
func TestFounders_CanBeGivenUp(t *testing.T) {
	w := founded(t)
	w.mustDo(create(topic("t", 2, 3)))
	w.mustDo(create(topic("strict", 1, 3, "min.insync.replicas", "3")))
	if _, err := w.do(controller.UnregisterBroker{Broker: 3}); err == nil || !strings.Contains(fmt.Sprint(err), "strict") {
		t.Errorf("min.insync.replicas=3 with two replicas: %v", err)
	}
	w.mustDo(controller.DeleteTopics{Topics: []controller.TopicRef{{Name: "strict"}}})
	for _, id := range []kafka.BrokerID{3, 2} {
		w.mustDo(controller.UnregisterBroker{Broker: id})
	}
	for _, p := range w.image.TopicByName("t").Partitions {
		if !slices.Equal(p.Replicas, []kafka.BrokerID{1}) || p.MinISR != 1 || p.TargetReplicas != 1 || p.Leader != 1 {
			t.Errorf("without the founders: %+v", p.PartitionRecord)
		}
	}
	if n := len(w.image.Brokers()); n != 1 {
		t.Errorf("%d brokers are left", n)
	}
}
