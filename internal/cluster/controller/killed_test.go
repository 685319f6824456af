package controller_test

import (
	"slices"
	"testing"
)

// A killed broker whose page cache survived leaves the ISR, but its replica is not marked lost.
func TestRegisterBroker_AKeptCacheIsNotLost(t *testing.T) {
	w := newWorld(t, 3)
	w.mustDo(create(topic("t", 1, 3, "durability", "page-cache")))
	killed := registration(3, 2)
	killed.CacheKept = true
	w.join(killed)
	if p := w.first("t"); p.InSync(3) || slices.Contains(p.Lost, 3) {
		t.Errorf("the ISR is %v, and %v are lost", p.ISR, p.Lost)
	}
}
