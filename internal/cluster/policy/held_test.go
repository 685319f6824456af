package policy_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

func TestInForce_HoldsWhatIsOrWasDeleted(t *testing.T) {
	for _, fate := range []meta.Lifecycle{{}, {Restored: true}, {Deleted: &meta.Deletion{}}, {Restored: true, HeldUntil: 1}} {
		topic := &meta.Topic{Configs: map[string]string{"retention.ms": "5", "retention.bytes": "5", "delete.retention.ms": "5"},
			Lifecycle: fate}
		s, doubts := policy.InForce(config.Default(), topic)
		removes := s.RetentionMs == 5 || s.DeleteRetentionMs == 5 || s.MinCompactionLagMs == 0
		if (s.RetentionBytes == 5) != (fate.Deleted == nil) {
			t.Errorf("%+v: retention.bytes is %d", fate, s.RetentionBytes)
		}
		if paused, _ := policy.InForce(config.Default().WithDeletionPaused("paused"), topic); paused.RetentionBytes != -1 {
			t.Errorf("%+v: retention.bytes counts during a pause", fate)
		}
		if want := fate.Deleted == nil && fate.HeldUntil == 0; removes != want || len(doubts) > 0 {
			t.Errorf("%+v: %+v, %v", fate, s, doubts)
		}
	}
}

func TestInForce_TheSizeOfACompactedTopicWaitsWithItsCompaction(t *testing.T) {
	topic := &meta.Topic{Configs: map[string]string{"cleanup.policy": "compact,delete", "retention.bytes": "5"}}
	for heldUntil, want := range []int64{5, -1} {
		topic.HeldUntil = kafka.Timestamp(heldUntil)
		if s, _ := policy.InForce(config.Default(), topic); s.RetentionBytes != want {
			t.Errorf("held until %d: retention.bytes is %d", heldUntil, s.RetentionBytes)
		}
	}
}
