package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Horizon is the number of the oldest point that has to be kept at a time; 0 while nothing has expired. A point is kept for
// the history after the next complete and sound one was stored: counted from its own time, all good ones would expire after a long
// outage. And after a recovery, the partitions that have no replica left are only in the points before.
func Horizon(image *meta.Image, settings *config.Broker, now kafka.Timestamp) int64 {
	if image.FeatureLevel() < meta.LevelSound { // nothing can say that it was read back
		return HorizonIfSound(image, settings, now)
	}
	horizon := horizonBy(image, settings, now, image.Soundness().IsSound)
	if horizon <= image.UnreadablePoint() { // what it needs is not known
		return image.Archive().Horizon
	}
	return horizon
}

// HorizonIfSound is what Horizon would be if every point were sound.
func HorizonIfSound(image *meta.Image, settings *config.Broker, now kafka.Timestamp) int64 {
	return horizonBy(image, settings, now, func(*meta.Point) bool { return true })
}

func horizonBy(image *meta.Image, settings *config.Broker, now kafka.Timestamp, isSound func(*meta.Point) bool) int64 {
	a := image.Archive()
	horizon := a.Horizon
	for p := range image.PointsFrom(0) {
		isPassed := func(r *meta.Restore) bool { return r.IsRunning() && r.Archive == a.ID && r.Point.Compare(p.ID) < 0 }
		isYoung := p.Stored+kafka.Timestamp(settings.Archive.History.Milliseconds()) > now
		if slices.ContainsFunc(image.Restores(), isPassed) {
			break
		}
		if p.Stored != 0 && p.Lacking == 0 && !isYoung && isSound(p) {
			horizon = p.ID.Number
		}
	}
	return horizon
}
