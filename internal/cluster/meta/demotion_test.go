package meta_test

import (
	"testing"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func demotionSample() meta.Record {
	return &meta.Demotion{Broker: 2, Rank: meta.DemotedAsSlow, Since: 1234567890123, Probation: time.Minute,
		Delays: meta.Delays{Disk: 210 * time.Millisecond, Link: time.Microsecond, Others: time.Millisecond}, Departing: []kafka.BrokerID{1}}
}

func TestDemotion_InTheImage(t *testing.T) {
	golden(t, "demotion", map[string]meta.Record{"demotion": demotionSample()})
	below, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelUndelete})
	if _, _, err := below.Apply(2, []meta.Record{demotionSample()}); err == nil {
		t.Error("it does not wait for its level")
	}
	i, delta := mustApply(t, below, 2, &meta.FeatureLevelRecord{Level: meta.LevelDemotion}, demotionSample())
	if len(delta.Brokers()) != 1 || len(meta.Difference(below, i).Brokers()) != 1 {
		t.Error("leaders would not hear of it")
	}
	if restored, _ := mustApply(t, meta.Empty(), 2, i.Records()...); !restored.IsDemoted(2) {
		t.Error("a snapshot loses it")
	}
	if _, _, err := i.Apply(3, []meta.Record{&meta.Demotion{Broker: 1, Rank: meta.DemotedByHand}}); err == nil {
		t.Error("two brokers are demoted")
	}
	if i, _ = mustApply(t, i, 3, &meta.RemoveBroker{ID: 2}); i.Demoted() != nil {
		t.Error("it outlives the broker")
	}
}
