package brokers_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
)

// A data directory of feature level 27 must open with its evicted records and its log start, and must go on evicting.
func TestLevel27_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newRigOnStore(t, keptStore(t, "level27"), 1)
		unpackKept(t, v.boxes[0].ground.Disk, "testdata/level27/level27.tar.gz")
		v.begin()
		if tier := v.tier("orders", 0); tier == nil || tier.Start != 2 || tier.Evictable != 6 {
			t.Fatalf("the tier record is %+v, want the start 2 and 6 evictable offsets", tier)
		}
		wantValues(t, v.readAll("orders", 0, 7), numbers(2, 9))
		image := v.metadata()
		if racks := image.TopicByName("orders").Configs[config.LeaderRacksKey]; racks != "zone-a" {
			t.Errorf("leader.racks is %q", racks)
		}
		if on := image.Config(meta.ClusterResource())[config.ContinuousBalanceKey]; on != "true" {
			t.Errorf("continuous balancing is %q", on)
		}
		v.makeEvictable("orders", 0, 9)
	})
}
