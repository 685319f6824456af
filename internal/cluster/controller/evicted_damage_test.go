package controller_test

import (
	"fmt"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
)

func newEvictedWorld(t *testing.T) tieredWorld {
	w := newTieredWorld(t)
	w.mustDo(w.readPoint())
	return w
}

func (w tieredWorld) lostReport(lost ...meta.DamagedObject) controller.NoteEvictedDamage {
	m := w.image.Manifest(w.id)
	return controller.NoteEvictedDamage{Claim: firstClaim, ID: w.id, Epoch: w.first("orders").LeaderEpoch, Version: m.Version,
		DamageCount: m.DamageCount, Lost: lost}
}

// lose damages an evicted object, and has the leader keep it in the next manifest.
func (w tieredWorld) lose(name string, blocks int) meta.DamagedObject {
	f := damagedChunk(*w.image.Manifest(w.id), name, meta.PointID{})
	f.Blocks = blocks
	w.noteDamage(f)
	for range 2 { // The report may be repeated.
		w.mustDo(w.lostReport(append(w.lostObjects(), f.DamagedObject)...))
	}
	if !w.offers(func(*meta.Manifest) {}) {
		w.t.Fatal("the manifest with the lost object is refused")
	}
	return f.DamagedObject
}

func (w tieredWorld) lostObjects() (all []meta.DamagedObject) {
	for _, f := range w.image.LostObjectsOf(w.id) {
		all = append(all, *f)
	}
	return all
}

func (w tieredWorld) wantLost(objects int, open int64) {
	w.t.Helper()
	if len(w.lostObjects()) != objects || w.image.OpenLosses() != open {
		w.t.Fatalf("lost: %+v; losses: %v; want %d objects and %d open losses", w.lostObjects(), w.image.Losses(), objects, open)
	}
}

func TestEvictedDamage_IsAnOpenLossUntilTheObjectIsBack(t *testing.T) {
	w := newEvictedWorld(t)
	chunk, page := w.lose("a", 1), w.lose("b", 0)
	w.offers(func(m *meta.Manifest) { m.End = 20 })
	w.trace(chunk.DamageKey, meta.Bounded, 0, 0)
	w.wantLost(2, 2)
	if got := fmt.Sprint(w.image.Losses()[0].Ranges); got != "[orders-0 offsets 0 to 4]" {
		t.Errorf("the loss is of %s", got)
	}
	w.mustDo(controller.SettleDamage{Claim: firstClaim, Healed: []meta.DamageKey{chunk.DamageKey}})
	w.wantLost(1, 1)
	w.mustDo(controller.SettleDamage{Claim: firstClaim, Healed: []meta.DamageKey{page.DamageKey}})
	if w.wantLost(0, 0); w.image.Manifest(w.id).State != meta.PartlyDamaged {
		t.Error("nobody looks for damaged chunks in the page that is back")
	}
}

func TestEvictedDamage_AnAcceptedLossStillStopsEviction(t *testing.T) {
	w := newEvictedWorld(t)
	w.lose("a", 1)
	w.mustDo(controller.AcceptLosses{Numbers: []int64{w.image.LastIncident()}, Reason: "seen"})
	if w.wantLost(1, 0); !controller.RaiseBlocker(w.image, w.config.InForce(nil, nil), w.id).Blocks() {
		t.Error("the partition evicts")
	}
	w.mustDo(controller.RaiseStarts{Partitions: w.startAt(5)})
	w.wantLost(0, 0)
}

func TestEvictedDamage_IsGivenUpByTheNextRepair(t *testing.T) {
	w := newEvictedWorld(t)
	late := w.lostReport(w.lose("a", 1))
	count := w.image.Manifest(w.id).DamageCount
	w.mustDo(controller.GiveUpEvicted{Claim: firstClaim, ID: w.id, By: "User:ann", Reason: "gone"})
	w.refusesWith("changed meanwhile", late)
	if w.offers(func(m *meta.Manifest) { m.DamageCount = count }) {
		t.Error("a manifest from before the decision is accepted")
	}
	gaps := w.lostReport()
	gaps.Gaps, gaps.By, gaps.Reason = []controller.Span{{From: 2, To: 5}}, "User:ann", "gone"
	w.mustDo(gaps)
	w.wantLost(1, 1)
	w.offers(func(*meta.Manifest) {})
	w.wantLost(0, 0)
	if x := w.image.Losses()[1]; x.Cause != meta.RecordsDeclaredLost || x.By != "User:ann" || x.Ranges[0].From != 2 {
		t.Errorf("the ledger has %v", x)
	}
}

func TestEvictedDamage_ADistrustedManifestKeepsItsHistory(t *testing.T) {
	w := newEvictedWorld(t)
	m := w.image.Manifest(w.id)
	w.mustDo(controller.DistrustManifests{Claim: firstClaim, Manifests: []controller.ManifestVersion{{ID: w.id, Version: m.Version}}})
	count := w.image.Manifest(w.id).DamageCount
	w.noteDamage(damagedChunk(*m, "a", meta.PointID{}))
	for name, change := range map[string]func(*meta.Manifest){
		"of a leader that knew nothing": func(x *meta.Manifest) { x.DamageCount = m.DamageCount },
		"that misses the later damage":  func(x *meta.Manifest) { x.DamageCount = count },
		"that begins later":             func(x *meta.Manifest) { x.Start = 5 },
		"that is uploaded anew":         func(x *meta.Manifest) { x.Whole = x.Version },
	} {
		if w.offers(change) {
			t.Fatalf("a manifest %s is accepted", name)
		}
	}
	if !w.offers(func(*meta.Manifest) {}) {
		t.Error("the repaired manifest is refused")
	}
}

func TestEvictedDamage_ADecisionThatTheLeaderDeclinesIsWithdrawn(t *testing.T) {
	w := newEvictedWorld(t)
	f := w.lose("a", 1)
	w.mustDo(controller.GiveUpEvicted{Claim: firstClaim, ID: w.id, Reason: "gone"})
	f.Cause = "failing"
	w.mustDo(w.lostReport(f))
	w.offers(func(*meta.Manifest) {})
	if w.wantLost(1, 1); w.lostObjects()[0].IsGivenUp() || w.lostObjects()[0].Cause != "failing" {
		t.Errorf("lost: %+v", w.lostObjects())
	}
}
