package survivor_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/protocol/kafka"
)

func TestPlan_HasTiersOnlyWithATieredPartition(t *testing.T) {
	image := cluster(t, 3, meta.PartitionRecord{Replicas: ids(1, 2, 3), ISR: ids(1, 2, 3)})
	apply := func(records ...meta.Record) (hasTiers bool) {
		var err error
		if image, _, err = image.Apply(image.Offset()+1, records); err != nil {
			t.Fatal(err)
		}
		plan, _ := decide(t, image, survivor.Options{})
		return plan.HasTiers()
	}
	if apply(&meta.FeatureLevelRecord{Level: meta.LevelTiering},
		&meta.Archive{ID: "00000000000000a1", Generation: 1, Claim: 1, Ownership: meta.Owner, NextPoint: 1}) {
		t.Error("a plan without a tiered partition has tiers")
	}
	if !apply(&meta.Tier{ID: kafka.TopicIDPartition{TopicID: image.TopicByName("orders").ID}, Evictable: 9}) {
		t.Error("a plan with a tiered partition has no tiers")
	}
}
