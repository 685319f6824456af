package archivestore

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// ReadsBack reports whether the cluster verifies the restore points of the archive `id` by reading them back. That
// requires ownership of the archive.
func ReadsBack(image *meta.Image, id string) bool {
	return image.Archive().IsOwned() && image.Archive().ID == id
}

// HealthOf returns the verification state of a restore point, listing at most `notes` damaged objects. It returns
// nil if the cluster does not read this archive back. For a point of an earlier owner, `wasScrubbed` must confirm
// the read, because the store may have hidden the point from the scrub.
func HealthOf(image *meta.Image, archive string, id meta.PointID, notes int, wasScrubbed func(meta.PointID) bool) *archivecall.PointHealth {
	if !ReadsBack(image, archive) {
		return nil
	}
	if image.Archive().HasExpired(id) {
		return &archivecall.PointHealth{Verdict: archivecall.VerdictExpired}
	}
	p := &archivecall.PointHealth{Verdict: archivecall.VerdictUnread, At: readAt(image, id), Percent: PercentRead(image, id)}
	isAdopted := id.Generation != image.Archive().Generation
	if p.At != 0 && isAdopted && !wasScrubbed(id) {
		p.At, p.Percent = 0, 0
	}
	if p.At != 0 {
		p.Verdict = archivecall.VerdictVerified
	}
	for f := range image.DamagedObjects() {
		if p.Verdict == archivecall.VerdictVerified && (f.MayBeListedBy(id) || isAdopted && f.DamageKey == meta.DamageOverflow) {
			p.Verdict = archivecall.VerdictSuspect
		}
		if !f.IsListedBy(id) {
			continue
		}
		if p.Verdict, p.DamageCount = archivecall.VerdictDamaged, p.DamageCount+1; len(p.Damage) < notes {
			p.Damage = append(p.Damage, DamageError(f))
		}
	}
	return p
}

// DamageError converts the metadata record of a damaged object into an error for display to users.
func DamageError(f *meta.DamagedObject) archivecall.PartitionError {
	return archivecall.PartitionError{Topic: f.Topic, Partition: f.ID.Partition,
		Error: objects.Error{Cause: objects.Cause(f.Cause), Text: f.Text}}
}

// readAt returns when the restore point was last read back completely, or 0 if it never was. Points of an earlier
// owner are read only by the scrub (the periodic re-read of all points).
func readAt(image *meta.Image, id meta.PointID) kafka.Timestamp {
	if a := image.Archive(); id.Generation < a.Generation && a.Keeps(id) {
		return image.Walk(meta.Scrub).Ended
	}
	if p := image.Point(id.Number); p != nil && p.ID == id {
		return p.Read
	}
	return 0
}

// PercentRead returns how much of a restore point has been read back. The result is 100 only when the read has
// finished.
func PercentRead(image *meta.Image, id meta.PointID) int {
	switch w := image.Walk(meta.ReadBack); {
	case readAt(image, id) != 0:
		return 100
	case w.Stage == meta.WalkIdle || w.Point != id || w.Total == 0:
		return 0
	default:
		return min(99, int(float64(w.Bytes)*100/float64(w.Total)))
	}
}
