package controller_test

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// damagedChunk returns a damage report for a chunk that holds offsets 0 to 4 of manifest m.
func damagedChunk(m meta.Manifest, name string, in meta.PointID) controller.FoundDamage {
	return controller.FoundDamage{Made: m.Version, DamagedObject: meta.DamagedObject{DamageKey: meta.DamageKey{ID: m.ID, Name: name},
		To: 5, Blocks: 1, In: in}}
}

func (w *world) noteDamage(all ...controller.FoundDamage) {
	w.t.Helper()
	w.mustDo(controller.NoteDamage{Claim: firstClaim, Objects: all})
}

func (w *world) trace(key meta.DamageKey, trace meta.Trace, first, until int64) {
	w.t.Helper()
	traced := controller.TracedDamage{DamageKey: key, Trace: trace, First: first, Until: until}
	w.mustDo(controller.SettleDamage{Claim: firstClaim, Traced: []controller.TracedDamage{traced}})
}

func (w *world) wantHorizon(when string, now kafka.Timestamp, want int64) {
	w.t.Helper()
	if got := w.horizonAt(now); got != want {
		w.t.Errorf("%s: the horizon is %d, want %d", when, got, want)
	}
}

func TestHorizon_KeepsTheNewestSoundPoint(t *testing.T) {
	w := archiving(t)
	m := w.nextManifest()
	w.addPoint(1000)
	second, third := w.addPoint(2000), w.addUnread(3000)
	w.wantHorizon("with an unread point", 9999, 2)
	w.readBack(third)
	f := damagedChunk(m, "a", third)
	w.noteDamage(f)
	w.wantHorizon("while any point may have the damage", 9999, 0)
	w.trace(f.DamageKey, meta.OpenEnded, second.Number, 4)
	w.addPoint(4000)
	w.wantHorizon("while a later point may have it", 9999, 1)
	w.trace(f.DamageKey, meta.Bounded, second.Number, 4)
	w.wantHorizon("before the sound point is old", 4099, 1)
	w.mustDo(controller.ExpirePoints{Claim: firstClaim, Horizon: 4, At: 4100})
	if w.noteDamage(damagedChunk(m, "b", third)); len(slices.Collect(w.image.DamagedObjects())) > 0 {
		t.Errorf("expired points have flaws:\n%s", w.image)
	}
}

func TestHorizon_StandsUntilAnUnreadablePointExpires(t *testing.T) {
	w := archiving(t)
	w.addPoint(1000)
	second := w.addPoint(2000)
	w.addPoint(3000)
	w.noteDamage(controller.FoundDamage{DamagedObject: meta.DamagedObject{DamageKey: meta.DamageKey{Name: "point"}, In: second}})
	w.wantHorizon("below it", 3099, 0)
	w.wantHorizon("above it", 3100, 3)
}

func TestNoteFlaws_OnlyALeaderThatKnowsAllRepairs(t *testing.T) {
	w := archiving(t)
	m := w.nextManifest()
	m.Whole = m.Version
	w.accepts(m)
	next := func() meta.Manifest {
		n := w.nextManifest()
		n.Whole, n.DamageCount = m.Whole, w.image.Manifest(m.ID).DamageCount
		return n
	}
	unaware := next()
	w.noteDamage(damagedChunk(m, "a", meta.PointID{}))
	knowsOne := next()
	w.noteDamage(damagedChunk(m, "b", meta.PointID{}))
	if w.image.Manifest(m.ID).State != meta.PartlyDamaged || w.accepts(unaware) || w.accepts(knowsOne) || !w.accepts(next()) {
		t.Errorf("got\n%s", w.image)
	}
	oldManifest := controller.FoundDamage{Made: m.Version,
		DamagedObject: meta.DamagedObject{DamageKey: meta.DamageKey{ID: m.ID, Name: "old"}}}
	if w.noteDamage(damagedChunk(m, "a", meta.PointID{}), oldManifest); w.image.Manifest(m.ID).State != meta.Following {
		t.Error("what the manifest no longer lists has it repaired")
	}
	oldManifest.Name, oldManifest.Made = "present", m.Version+1
	if w.noteDamage(oldManifest); w.image.Manifest(m.ID).State != meta.Damaged {
		t.Error("a damaged manifest is trusted")
	}
}

func TestSettleFlaws_AListThatIsBackHasItsPointsReadAgain(t *testing.T) {
	w := archiving(t)
	first, second := w.addPoint(1000), w.addPoint(2000)
	chunk, page := damagedChunk(w.nextManifest(), "chunk", first), damagedChunk(w.nextManifest(), "page", second)
	page.Blocks = 0
	w.noteDamage(chunk, page)
	w.trace(page.DamageKey, meta.OpenEnded, 2, 3)
	w.mustDo(controller.SettleDamage{Claim: firstClaim, Healed: []meta.DamageKey{chunk.DamageKey, page.DamageKey}})
	w.mustDo(controller.NoteWalk{Claim: firstClaim, Walk: meta.Walk{Of: meta.Scrub, Stage: meta.WalkIdle}, Read: second, At: 1})
	w.wantHorizon("before that", 9999, 1)
}

func TestNoteFlaws_BeyondTheirLimitAllPointsAreInDoubt(t *testing.T) {
	w := archiving(t)
	m, first := w.nextManifest(), w.addPoint(1000)
	w.accepts(m)
	var all []controller.FoundDamage
	var keys []meta.DamageKey
	for i := range controller.DamagedObjectsMax + 1 {
		all = append(all, damagedChunk(m, fmt.Sprint(i), first))
		all[i].Found, keys = 5000, append(keys, all[i].DamageKey)
	}
	for some := range slices.Chunk(all, controller.ArchiveStep) {
		w.noteDamage(some...)
	}
	if n := len(w.image.DamagedObjectsOf(m.ID)); n != controller.DamagedObjectsMax || w.image.Manifest(m.ID).State != meta.Damaged {
		t.Errorf("%d flaws, and %+v", n, w.image.Manifest(m.ID))
	}
	for some := range slices.Chunk(keys, controller.ArchiveStep) {
		w.mustDo(controller.SettleDamage{Claim: firstClaim, Healed: some})
	}
	for proven, want := range []int64{0, 1} {
		ended := meta.Walk{Of: meta.Scrub, Stage: meta.WalkIdle, Proven: kafka.Timestamp(5000 + proven)}
		w.mustDo(controller.NoteWalk{Claim: firstClaim, Walk: ended})
		w.wantHorizon(fmt.Sprint("after a scrub from ", 5000+proven), 9999, want)
	}
}
