package archivesvc

import (
	"cmp"
	"context"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/protocol/kafka"
)

// Remains returns what the cluster's archive still has of the deleted records that a survey is about.
func (s *Service) Remains(ctx context.Context, of *erasure.Survey) (found erasure.Store, _ error) {
	image, err := s.current(ctx)
	if err != nil {
		return found, err
	}
	for index := range of.Erased() {
		if image.Tier(kafka.TopicIDPartition{TopicID: of.Topic.ID, Partition: index}).IsAttached() {
			return found, refuse("the topic is attached to an archive that this cluster does not own; see `holdfast archive claim`")
		}
	}
	if image.Archive() == nil {
		return found, nil
	}
	check := archivestore.ErasureCheck{Image: image}
	if check.Archive, err = s.o.Stores.Archive("", image.Archive().ID); err != nil {
		return found, err
	}
	if _, err := check.Marker(ctx); err != nil { // An empty store would otherwise pass.
		return found, err
	}
	roll, err := check.Inventory(ctx)
	if err != nil {
		return found, err
	}
	check.Points = roll.Points
	var firstErased meta.PointID
	if of.Topic != nil {
		found.Partitions, firstErased, err = check.Partitions(ctx, of.Topic.ID, of.Erased())
	}
	purged, purgedErr := check.Purged(ctx, of.Name)
	found.Purged, found.OlderUntil = len(purged), s.sweptBy(image, firstErased.Number)
	retiredSince := map[kafka.TopicID]int64{}
	for r := range image.Retired() {
		retiredSince[r.ID] = r.Since
	}
	for _, id := range purged { // The controller notices a purged topic within one sweep interval.
		found.PurgedUntil = max(found.PurgedUntil, s.sweptBy(image, retiredSince[id])+kafka.Timestamp(s.sweepEvery().Milliseconds()))
	}
	found.Suspended = controller.ExpiryBlocker(image, s.o.Broker.Settings())
	if found.Suspended == "" && s.keepsObjects(image) {
		found.Suspended = "a restore point is damaged, or a restore reads an expired one; see `holdfast archive status`"
	}
	return found, cmp.Or(err, purgedErr)
}

// sweptBy returns about when the objects are gone that only restore points before the number `first` have. The number 0
// stands for a point that is yet to be made.
func (s *Service) sweptBy(image *meta.Image, first int64) kafka.Timestamp {
	settings, now := s.o.Broker.Settings().Archive, s.clusterTime()
	after := func(t kafka.Timestamp, d time.Duration) kafka.Timestamp { return t + kafka.Timestamp(d.Milliseconds()) }
	stored := after(now, 2*settings.Interval)
	if p := image.Point(first); p != nil && p.Stored != 0 {
		stored = p.Stored
	} else if first != 0 && first < image.Archive().Horizon {
		stored = 0
	}
	if a := image.Archive(); a.Generation > 1 { // After a claim, the first expiry may wait for the former owner's answer.
		now = max(now, graceEnd(a))
	}
	return after(max(now, after(stored, settings.History+settings.Interval)), s.sweepEvery())
}

// Uploads returns the partitions whose upload by this broker is running, or waits to be resumed.
func (s *Service) Uploads() (ids []kafka.TopicIDPartition) {
	s.uploader.mu.Lock()
	defer s.uploader.mu.Unlock()
	for id, state := range s.uploader.states {
		if state.isBusy || state.pending != nil {
			ids = append(ids, id)
		}
	}
	return ids
}
