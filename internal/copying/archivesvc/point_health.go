package archivesvc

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
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
)

func readBackStatus(image *meta.Image, settings *config.Broker, now kafka.Timestamp) *archivecall.ReadBackStatus {
	age := func(at kafka.Timestamp) time.Duration {
		if at == 0 {
			return archivecall.Never
		}
		return time.Duration(max(0, now-at)) * time.Millisecond
	}
	scrub, verification, verified := image.Walk(meta.Scrub), image.Verification(), &meta.Point{}
	r := &archivecall.ReadBackStatus{ScrubInterval: settings.Archive.ScrubInterval, Settle: settleWait(image, settings)}
	r.ScrubAge = age(cmp.Or(scrub.Proven, image.Walk(meta.ReadBack).Began))
	r.ScrubTook = time.Duration(max(0, scrub.Ended-scrub.Proven)) * time.Millisecond
	for p := range image.PointsFrom(0) {
		if p.Read != 0 {
			r.Waited = 0
		}
		switch {
		case p.Stored == 0:
		case verification.IsDamaged(p):
			r.DamagedPoints++
		case p.Read == 0:
			r.Waited = max(r.Waited, age(p.Stored))
			if r.Unread++; r.NextPercent == 0 {
				r.Next, r.NextPercent = p.ID.String(), archivestore.PercentRead(image, p.ID)
			}
		case p.Lacking == 0 && verification.IsVerified(p):
			verified = p
		}
	}
	if r.VerifiedAge, r.ReadAge = age(verified.Began), age(verified.Read); verified.Read != 0 {
		r.Verified = verified.ID.String()
	}
	if newest := newestStored(image); newest != nil {
		r.Percent = archivestore.PercentRead(image, newest.ID)
	}
	if scrub.Stage != meta.WalkIdle {
		r.ScrubPoint = scrub.Point.String()
	}
	for f := range image.DamagedObjects() {
		if f.DamageKey == meta.DamageOverflow {
			r.Uncounted = true
		} else if r.DamageCount++; len(r.Damage) < archivecall.ItemsMax {
			r.Damage = append(r.Damage, archivestore.DamageError(f))
		}
	}
	addLostObjects(image, r)
	return r
}

// whyExpiryWaits explains why restore points that should have expired by the time `by` are retained for lack of a
// newer verified point. It returns "" if no points are retained for that reason.
func whyExpiryWaits(image *meta.Image, settings *config.Broker, by kafka.Timestamp) string {
	switch {
	case controller.HorizonIfVerified(image, settings, by) <= controller.Horizon(image, settings, by):
		return ""
	case image.UnreadablePoint() != 0:
		return "a kept point cannot be read, so records stay beyond the history until a verified restore point after it is as old as that"
	}
	return "the points that are as old as the history are damaged or not read back, so the last verified one keeps its records beyond that"
}

// addPointHealth adds the verification state to each restore point in the reply `a`.
func addPointHealth(ctx context.Context, image *meta.Image, from archivestore.Archive, a *archivecall.Reply) {
	scrubbed := sync.OnceValue(func() []meta.PointID {
		roll, _ := from.Inventory(ctx) // If the listing fails, points of earlier owners are shown as unread.
		return roll.Scrubbed
	})
	wasScrubbed := func(id meta.PointID) bool {
		_, was := slices.BinarySearchFunc(scrubbed(), id, meta.PointID.Compare)
		return was
	}
	proofOf := func(h *archive.Head, notes int) *archivecall.PointHealth {
		id, _ := archive.ParsePointID(h.Point) // The name was formatted from a valid id, so it parses.
		return archivestore.HealthOf(image, a.Archive, id, notes, wasScrubbed)
	}
	for i := range a.Points {
		a.Points[i].Health = cmp.Or(a.Points[i].Health, proofOf(&a.Points[i].Head, 1))
	}
	if a.Point != nil {
		a.Health = cmp.Or(a.Health, proofOf(a.Point, archivecall.ItemsMax))
	}
}

// reportFound records in the metadata the damaged objects that a List, Show or Verify call has found in the
// cluster's own archive.
func (s *Service) reportFound(ctx context.Context, claim controller.Claim, a *archivecall.Reply) error {
	var reports []controller.FoundDamage
	for _, x := range slices.Concat(a.Points, a.Skipped) {
		if id, _ := archive.ParsePointID(x.Point); x.Error != nil && x.Error.Cause.IsDamage() {
			reports = append(reports, pointDamage(id, x.Error))
		}
	}
	for i, x := range a.Verified.FailedReads {
		if d, is := archivestore.DamageOf(x.Err); is {
			in, _ := archive.ParsePointID(a.Point.Point)
			reports = append(reports, objectDamage(a.Verified.Damaged[i].Topic, x.ID, in, d))
		}
	}
	return s.reportDamage(ctx, claim, reports...)
}
