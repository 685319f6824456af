package archiver

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
)

func readingOf(image *meta.Image, settings *config.Broker, now kafka.Timestamp) *archivecall.Reading {
	age := func(at kafka.Timestamp) time.Duration {
		if at == 0 {
			return archivecall.Never
		}
		return time.Duration(max(0, now-at)) * time.Millisecond
	}
	scrub, soundness, sound := image.Walk(meta.Scrub), image.Verification(), &meta.Point{}
	r := &archivecall.Reading{ScrubInterval: settings.Archive.ScrubInterval}
	r.ProvenAge = age(cmp.Or(scrub.Proven, image.Walk(meta.ReadBack).Began))
	for p := range image.PointsFrom(0) {
		switch {
		case p.Stored == 0:
		case soundness.IsDamaged(p):
			r.DamagedPoints++
		case p.Read == 0:
			if r.Unread++; r.NextPercent == 0 {
				r.Next, r.NextPercent = p.ID.String(), archive.PercentRead(image, p.ID)
			}
		case p.Lacking == 0 && soundness.IsVerified(p):
			sound = p
		}
	}
	if r.SoundAge, r.ReadAge = age(sound.Began), age(sound.Read); sound.Read != 0 {
		r.Verified = sound.ID.String()
	}
	if newest := newestStored(image); newest != nil {
		r.Percent = archive.PercentRead(image, newest.ID)
	}
	if scrub.Stage != meta.WalkIdle {
		r.Scrubs = scrub.Point.String()
	}
	for f := range image.DamagedObjects() {
		if f.DamageKey == meta.DamageOverflow {
			r.Uncounted = true
		} else if r.DamageCount++; len(r.Damage) < archivecall.NotesMax {
			r.Damage = append(r.Damage, archive.NoteOf(f))
		}
	}
	return r
}

// whyExpiryWaits explains why restore points that should have expired by the time `by` are retained for lack of a
// newer verified point. It returns "" if no points are retained for that reason.
func whyUnsoundPointsKeep(image *meta.Image, settings *config.Broker, by kafka.Timestamp) string {
	switch {
	case controller.HorizonIfVerified(image, settings, by) <= controller.Horizon(image, settings, by):
		return ""
	case image.UnreadablePoint() != 0:
		return "a kept point cannot be read, so records stay beyond the history until a sound point after it is as old as that"
	}
	return "the points that are as old as the history are damaged or not read back, so the last sound one keeps its records beyond that"
}

// addPointHealth adds the verification state to each restore point in the reply `a`.
func addProofs(ctx context.Context, image *meta.Image, from archive.Archive, a *archivecall.Reply) {
	scrubbed := sync.OnceValue(func() []meta.PointID {
		roll, _ := from.Roll(ctx) // If the listing fails, points of earlier owners are shown as unread.
		return roll.Scrubbed
	})
	wasScrubbed := func(id meta.PointID) bool {
		_, was := slices.BinarySearchFunc(scrubbed(), id, meta.PointID.Compare)
		return was
	}
	proofOf := func(h *catalog.Head, notes int) *archivecall.Proof {
		id, _ := catalog.ParsePointID(h.Point) // The name was formatted from a valid id, so it parses.
		return archive.ProofOf(image, a.Archive, id, notes, wasScrubbed)
	}
	for i := range a.Points {
		a.Points[i].Proof = cmp.Or(a.Points[i].Proof, proofOf(&a.Points[i].Head, 1))
	}
	if a.Point != nil {
		a.Proof = cmp.Or(a.Proof, proofOf(a.Point, archivecall.NotesMax))
	}
}

// reportFound records in the metadata the damaged objects that a List, Show or Verify call has found in the
// cluster's own archive.
func (s *Service) reportFound(ctx context.Context, claim controller.Claim, a *archivecall.Reply) error {
	var flaws []controller.FoundDamage
	for _, x := range slices.Concat(a.Points, a.Passed) {
		if id, _ := catalog.ParsePointID(x.Point); x.Error != nil && x.Error.Cause.IsDamage() {
			flaws = append(flaws, pointDamage(id, x.Error))
		}
	}
	for i, x := range a.Verified.Spoiled {
		if d, is := archive.DamageOf(x.Err); is {
			in, _ := catalog.ParsePointID(a.Point.Point)
			flaws = append(flaws, objectDamage(a.Verified.Damaged[i].Topic, x.ID, in, d))
		}
	}
	return s.report(ctx, claim, flaws...)
}
