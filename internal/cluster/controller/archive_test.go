package controller_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

var firstClaim = controller.Claim{Archive: "00000000000000a1", Generation: 1}

// archiving returns a cluster with the topic orders and an archive that keeps restore points for 100 ms.
func archiving(t *testing.T) *world {
	w := newWorld(t, 3)
	w.mustDo(create(topic("orders", 1, 3)))
	w.mustDo(change(meta.ClusterResource(), controller.ConfigSet, config.ArchiveHistoryKey, "100"))
	w.mustDo(controller.TakeArchive{Claim: firstClaim, Random: 7})
	return w
}

func (w *world) refusesWith(words string, command controller.Command) {
	w.t.Helper()
	if _, err := w.do(command); err == nil || !strings.Contains(err.Error(), words) {
		w.t.Errorf("%T%+v: got %v, want %q", command, command, err, words)
	}
}

// addUnread adds the next restore point without verifying it. A nonzero `stored` is the time at which the point was
// stored.
func (w *world) addUnread(stored kafka.Timestamp) meta.PointID {
	w.t.Helper()
	a := w.image.Archive()
	id := meta.PointID{Generation: a.Generation, Number: a.NextPoint, Random: 9}
	w.mustDo(controller.NotePoint{Claim: controller.ClaimOf(a), Point: meta.Point{ID: id}})
	w.mustDo(controller.NotePoint{Claim: controller.ClaimOf(a), Point: meta.Point{ID: id, Stored: stored}})
	return id
}

func (w *world) readBack(id meta.PointID) {
	w.t.Helper()
	w.mustDo(controller.NoteWalk{Claim: firstClaim, Walk: meta.Walk{Of: meta.ReadBack, Stage: meta.WalkIdle}, Read: id, At: 1})
}

// addPoint adds the next restore point and marks it as read back from the store.
func (w *world) addPoint(stored kafka.Timestamp) meta.PointID {
	w.t.Helper()
	id := w.addUnread(stored)
	w.readBack(id)
	return id
}

func (w *world) horizonAt(now kafka.Timestamp) int64 {
	return controller.Horizon(w.image, w.config.InForce(w.image.Config(meta.ClusterResource()), nil), now)
}

// nextManifest returns the next manifest version for the partition of topic orders.
func (w *world) nextManifest() meta.Manifest {
	p := w.first("orders")
	id := kafka.TopicIDPartition{TopicID: p.TopicID}
	return meta.Manifest{ID: id, Version: w.image.Archive().NextVersion(w.image.Manifest(id)), State: meta.Following, Epoch: p.LeaderEpoch,
		End: 10, Size: 99}
}

// accepts offers the manifests to the controller, and reports whether the first one ends up in the metadata.
func (w *world) accepts(list ...meta.Manifest) bool {
	w.t.Helper()
	w.mustDo(controller.OfferManifests{Claim: controller.ClaimOf(w.image.Archive()), Manifests: list})
	m := w.image.Manifest(list[0].ID)
	return m != nil && *m == list[0]
}

func TestTakeArchive(t *testing.T) {
	w := archiving(t)
	m, second := w.nextManifest(), controller.Claim{Archive: firstClaim.Archive, Generation: 2}
	w.accepts(m)
	w.addPoint(1000)
	w.refusesWith("somebody else", controller.TakeArchive{Claim: second})
	for _, claim := range []controller.Claim{firstClaim, {Generation: 2}, {Archive: "b"}, {Archive: "b", Generation: 1 << 40}} {
		w.refusesWith("cannot follow", controller.TakeArchive{Claim: claim, Replaces: firstClaim})
	}
	w.mustDo(controller.TakeArchive{Claim: second, Replaces: firstClaim})
	if w.image.Manifest(m.ID) != nil || len(w.image.Points()) > 0 || w.nextManifest().Version <= m.Version || w.horizonAt(9999) != 0 {
		t.Errorf("the new generation goes on from the old one:\n%s", w.image)
	}
}

func TestArchive_OnlyItsOwnerChangesIt(t *testing.T) {
	without, claimed, conflicted, displaced := newWorld(t, 1), archiving(t), archiving(t), archiving(t)
	claimed.mustDo(controller.TakeArchive{Claim: controller.Claim{Archive: firstClaim.Archive, Generation: 2}, Replaces: firstClaim})
	conflicted.mustDo(controller.ReleaseArchive{Claim: firstClaim, Why: meta.Owner})
	displaced.mustDo(controller.ReleaseArchive{Claim: firstClaim, Why: meta.Displaced})
	if conflicted.image.Archive().Ownership != meta.Conflicted || displaced.image.Archive().Ownership != meta.Displaced {
		t.Errorf("got %+v and %+v", conflicted.image.Archive(), displaced.image.Archive())
	}
	for _, w := range []*world{without, claimed, conflicted, displaced} {
		for _, command := range []controller.Command{controller.ReleaseArchive{Claim: firstClaim},
			controller.OfferManifests{Claim: firstClaim}, controller.DistrustManifests{Claim: firstClaim},
			controller.NotePoint{Claim: firstClaim}, controller.ExpirePoints{Claim: firstClaim},
			controller.RetireTopics{Claim: firstClaim}} {
			w.refusesWith("does not own", command)
		}
	}
	archiving(t).refusesWith("at once", controller.RetireTopics{Claim: firstClaim, Found: make([]kafka.TopicID, controller.ArchiveStep+1)})
}

func TestOfferManifests(t *testing.T) {
	w := archiving(t)
	for name, spoil := range map[string]func(*meta.Manifest){
		"of another epoch":      func(m *meta.Manifest) { m.Epoch++ },
		"behind a missing one":  func(m *meta.Manifest) { m.Version++ },
		"of no partition":       func(m *meta.Manifest) { m.ID.Partition = 1 },
		"of no topic":           func(m *meta.Manifest) { m.ID.TopicID = kafka.TopicID{9} },
		"without a state":       func(m *meta.Manifest) { m.State = 0 },
		"that ends too early":   func(m *meta.Manifest) { m.Start = 11 },
		"with a negative count": func(m *meta.Manifest) { m.Bytes = -1 },
	} {
		m := w.nextManifest()
		if spoil(&m); w.accepts(m) {
			t.Errorf("a manifest %s is accepted", name)
		}
	}
	first, rival := w.nextManifest(), w.nextManifest()
	if rival.Random = 1; !w.accepts(first, rival) || w.accepts(rival) || !w.accepts(w.nextManifest()) {
		t.Error("each version is not accepted just once")
	}
	deposed := w.nextManifest()
	if w.fence(int(w.first("orders").Leader)); w.accepts(deposed) {
		t.Error("a deposed leader's manifest is accepted")
	}
}

func TestDistrustManifests_LastsUntilAWholeUpload(t *testing.T) {
	w := archiving(t)
	damaged := w.nextManifest()
	damaged.Whole = damaged.Version
	distrust := controller.DistrustManifests{Claim: firstClaim,
		Manifests: []controller.ManifestVersion{{ID: damaged.ID, Version: damaged.Version}}}
	w.mustDo(distrust) // the partition has no manifest yet
	w.accepts(damaged)
	next := func(whole int64) meta.Manifest {
		m := w.nextManifest()
		m.Whole = whole
		return m
	}
	w.accepts(next(damaged.Version))
	if w.mustDo(distrust); w.image.Manifest(damaged.ID).State != meta.Damaged {
		t.Error("a later manifest with the same chunks is trusted")
	}
	if w.accepts(next(damaged.Version)) || !w.accepts(next(w.nextManifest().Version)) {
		t.Error("it is not just a whole upload that follows a damaged manifest")
	}
	if w.mustDo(distrust); w.image.Manifest(damaged.ID).State != meta.Following {
		t.Error("a late report spoils the new upload")
	}
}

func TestNotePoint(t *testing.T) {
	w := archiving(t)
	stored, pending := w.addPoint(1000), w.addPoint(0)
	note := func(p meta.Point, forget ...int64) controller.NotePoint {
		return controller.NotePoint{Claim: firstClaim, Point: p, Forget: forget}
	}
	rival, third := pending, meta.PointID{Generation: 1, Number: 3}
	rival.Random++
	for _, p := range []meta.Point{{ID: stored, Stored: 2000}, {ID: rival}, {ID: rival, Stored: 2000}, {ID: third, Stored: 2000},
		{ID: meta.PointID{Generation: 1, Number: 4}}, {ID: meta.PointID{Generation: 2, Number: 3}}} {
		w.refusesWith("another controller", note(p))
	}
	w.mustDo(note(meta.Point{ID: third}, 1, 2, 77))
	if w.image.Point(1) == nil || w.image.Point(2) != nil || w.image.Archive().NextPoint != 4 {
		t.Errorf("it is not just the pending point that is forgotten:\n%s", w.image)
	}
	w.refusesWith("another controller", note(meta.Point{ID: pending, Stored: 2000}))
}

func TestExpirePoints(t *testing.T) {
	w := archiving(t)
	w.addPoint(1000)
	w.addPoint(0)
	third := w.addPoint(5000)
	w.addPoint(6000)
	for now, want := range map[kafka.Timestamp]int64{1099: 0, 1100: 1, 5099: 1, 5100: 3, 1 << 50: 4} {
		if got := w.horizonAt(now); got != want {
			t.Errorf("at %d: horizon %d, want %d", now, got, want)
		}
	}
	expire := controller.ExpirePoints{Claim: firstClaim, Horizon: 4, At: 6100}
	w.refusesWith("changed meanwhile", controller.ExpirePoints{Claim: firstClaim, Horizon: 4, At: 6099})
	w.mustDo(change(meta.ClusterResource(), controller.ConfigSet, config.DeletionPausedKey, "true"))
	w.refusesWith("paused", expire)
	w.mustDo(change(meta.ClusterResource(), controller.ConfigSet, config.DeletionPausedKey, "false"))

	number := w.mustDo(controller.BeginRestore{Origin: meta.Origin{Archive: firstClaim.Archive, Point: third}, Last: true}).Restore
	w.mustDo(controller.BeginRestore{Origin: meta.Origin{Archive: "another"}, Last: true})
	if w.refusesWith("changed meanwhile", expire); w.horizonAt(6100) != 3 {
		t.Errorf("under a restore the horizon is %d", w.horizonAt(6100))
	}
	w.mustDo(controller.EndRestore{Number: number})
	if w.mustDo(expire); len(w.image.Points()) != 1 || w.image.Archive().Horizon != 4 || w.horizonAt(0) != 4 {
		t.Errorf("got\n%s", w.image)
	}
	w.refusesWith("changed meanwhile", expire)
	w.refusesWith("has expired", controller.BeginRestore{Origin: meta.Origin{Archive: firstClaim.Archive, Point: third}})
}

func TestExpirePoints_WaitsWhileALossIsOpen(t *testing.T) {
	w := archiving(t)
	w.addPoint(1000)
	w.apply([]meta.Record{&meta.Incident{Cause: meta.RecordsLost}})
	w.refusesWith("a loss is open", controller.ExpirePoints{Claim: firstClaim, Horizon: 1, At: 9999})
}

func TestRetireTopics_SparesThePointUnderWay(t *testing.T) {
	w := archiving(t)
	found := controller.RetireTopics{Claim: firstClaim, Found: []kafka.TopicID{w.first("orders").TopicID, {9}}}
	w.mustDo(found)
	underWay := w.addPoint(1000)
	w.mustDo(found)
	if all := slices.Collect(w.image.Retired()); len(all) != 1 ||
		*all[0] != (meta.Retired{ID: kafka.TopicID{9}, Since: underWay.Number + 1}) {
		t.Errorf("got\n%s", w.image)
	}
	if w.mustDo(controller.RetireTopics{Claim: firstClaim, Emptied: found.Found}); w.image.IsRetired(kafka.TopicID{9}) {
		t.Error("an emptied topic stays")
	}
}

func TestPoints_AYearOfThemIsKeptAndExpiresAtOnce(t *testing.T) {
	const year = 365 * 24 * 4
	w := archiving(t)
	a := *w.image.Archive()
	a.NextPoint = year + 1
	records := []meta.Record{&a}
	for n := range int64(year) {
		records = append(records, &meta.Point{ID: meta.PointID{Generation: 1, Number: n + 1}, Stored: 1, Read: 1})
	}
	var err error
	if w.image, _, err = w.image.Apply(w.image.Offset()+1, records); err != nil {
		t.Fatal(err)
	}
	last := w.addPoint(2)
	if w.mustDo(controller.ExpirePoints{Claim: firstClaim, Horizon: last.Number, At: 1000}); w.image.PointCount() != 1 {
		t.Errorf("%d points are left", w.image.PointCount())
	}
}
