package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Horizon returns the number of the oldest restore point that must be kept at time `now`, or 0 if none has expired.
// A point expires when the next complete and verified point is older than the archive's history setting. If a
// point's own age counted, all good points would expire during a long outage. Also, after a recovery, partitions
// that lost all replicas exist only in the earlier points.
func Horizon(image *meta.Image, settings *config.Broker, now kafka.Timestamp) int64 {
	horizon := horizonBy(image, settings, now, image.Verification().IsVerified)
	// Let no further restore point expire while an unreadable point would be kept, because it is unknown which
	// objects that point needs.
	if horizon <= image.UnreadablePoint() {
		return image.Archive().Horizon
	}
	return horizon
}

// HorizonIfVerified returns what Horizon would return if every restore point were verified.
func HorizonIfVerified(image *meta.Image, settings *config.Broker, now kafka.Timestamp) int64 {
	return horizonBy(image, settings, now, func(*meta.Point) bool { return true })
}

func horizonBy(image *meta.Image, settings *config.Broker, now kafka.Timestamp, isVerified func(*meta.Point) bool) int64 {
	a := image.Archive()
	horizon := a.Horizon
	for p := range image.PointsFrom(0) {
		isPassed := func(r *meta.Restore) bool { return r.IsRunning() && r.Archive == a.ID && r.Point.Compare(p.ID) < 0 }
		isYoung := p.Stored+kafka.Timestamp(settings.Archive.History.Milliseconds()) > now
		if slices.ContainsFunc(image.Restores(), isPassed) {
			break
		}
		if p.Stored != 0 && p.Lacking == 0 && !isYoung && isVerified(p) {
			horizon = p.ID.Number
		}
	}
	return horizon
}
