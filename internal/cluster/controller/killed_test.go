package controller_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// A killed broker whose page cache survived leaves the ISR, but its replica is not marked lost. That applies from
// LevelRemade on, because older brokers do not know this state.
func TestRegisterBroker_AKeptCacheCountsFromLevelRemadeOn(t *testing.T) {
	for level, wantLost := range map[meta.FeatureLevel]bool{meta.LevelRemade - 1: true, meta.LevelRemade: false} {
		w := &world{t: t, image: meta.Empty(), config: defaults}
		w.apply(controller.Found(kafka.ClusterID{1}, level))
		for id := 1; id <= 3; id++ {
			r := registration(id, 1)
			r.Features = level
			w.join(r)
		}
		w.mustDo(create(topic("t", 1, 3, "durability", "page-cache")))
		killed := registration(3, 2)
		killed.CacheKept = true
		w.join(killed)
		if p := w.first("t"); p.InSync(3) || slices.Contains(p.Lost, 3) != wantLost {
			t.Errorf("level %d: the ISR is %v, and %v are lost", level, p.ISR, p.Lost)
		}
	}
}
