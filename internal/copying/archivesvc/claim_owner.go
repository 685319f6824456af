package archivesvc

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// judgeOwner looks for signs that another cluster still writes to the archive, and describes them in `sign`. A recent
// restore point alone proves nothing, because a disaster may be recent too. `isAlive` is true only if the recent point
// was made after this cluster had begun to replace the owner.
func (s *Service) judgeOwner(ctx context.Context, a archivestore.Archive, roll archive.Inventory,
	image *meta.Image) (isAlive bool, sign string) {
	if len(roll.Points) == 0 || roll.HasConflict() { // In a conflict, no cluster makes points.
		return false, ""
	}
	id := roll.Points[len(roll.Points)-1]
	if own := image.Point(id.Number); own != nil && own.ID == id {
		return false, ""
	}
	newest, err := a.Point(ctx, id)
	if err != nil { // checkRestored reports this error.
		return false, ""
	}
	interval := s.o.Broker.Settings().Archive.Interval
	if ms, err := strconv.ParseInt(newest.Body.Settings[config.ArchiveIntervalKey], 10, 64); err == nil {
		interval = time.Duration(ms) * time.Millisecond
	}
	age, limit := time.Duration(max(0, s.clusterTime()-newest.Finished))*time.Millisecond, 2*interval+time.Minute
	since, event := replacingSince(image, a.ID, id)
	switch {
	case age > limit:
		return false, ""
	case newest.Finished > since:
		return true, fmt.Sprintf("the archive's owner still makes points: it made point %s %s ago, after %s. The owner counts as gone "+
			"when its newest point is %s old", id, units.Duration(age.Round(time.Second)), event, units.Duration(limit))
	}
	return false, fmt.Sprintf("the newest point is only %s old, so the former owner may be running. Make sure that it is gone",
		units.Duration(age.Round(time.Second)))
}

// replacingSince returns the time since which this cluster stands in for the owner of the archive `id`, and names the
// event of that time. A restore of the point `newest` does not count, so that skewed clocks cannot make a lost
// cluster seem alive.
func replacingSince(image *meta.Image, id string, newest meta.PointID) (since kafka.Timestamp, event string) {
	had := image.Archive()
	switch {
	case had == nil || had.ID != id:
	case had.Ownership == meta.Recovered:
		for t := range image.EachTopic() {
			for _, p := range t.Partitions {
				if p.Forced != nil {
					since = max(since, p.Forced.At)
				}
			}
		}
		return since, "this cluster was recovered"
	case newest.Generation > had.Generation:
		return 0, "it had claimed the archive"
	default:
		return math.MaxInt64, ""
	}
	for _, r := range image.Restores() {
		if r.Archive == id && r.Point != newest {
			return r.Began, "this cluster had begun to restore from the archive"
		}
	}
	return math.MaxInt64, ""
}
