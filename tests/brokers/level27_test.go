package brokers_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A data directory of feature level 27 must open with its evicted records and its log start, and must go on evicting.
func TestLevel27_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.NewOnStore(t, fixture.SavedStore(t, "level27"), 1)
		v.Unpack("testdata/level27/level27.tar.gz")
		v.Start()
		if tier := v.Tier("orders", 0); tier == nil || tier.Start != 2 || tier.Evictable != 6 {
			t.Fatalf("the tier record is %+v, want the start 2 and 6 evictable offsets", tier)
		}
		brokertest.WantValues(t, v.ReadAll("orders", 0, 7), brokertest.Numbers(2, 9))
		image := v.Metadata()
		if racks := image.TopicByName("orders").Configs[config.LeaderRacksKey]; racks != "zone-a" {
			t.Errorf("leader.racks is %q", racks)
		}
		if on := image.Config(meta.ClusterResource())[config.ContinuousBalanceKey]; on != "true" {
			t.Errorf("continuous balancing is %q", on)
		}
		v.MakeEvictable("orders", 0, 9)
	})
}
