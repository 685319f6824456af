package archivesvc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
)

// Remains returns the copies that the cluster's archive still has of the deleted records that a survey is about.
func (s *Service) Remains(ctx context.Context, of *erasure.Survey) ([]erasure.Copy, error) {
	image, err := s.current(ctx)
	if err != nil {
		return nil, err
	}
	for _, l := range of.AtCutOff() {
		if l.HasDeleted() && image.Tier(kafka.TopicIDPartition{TopicID: of.Topic.ID, Partition: l.Partition}).IsAttached() {
			return nil, refuse("the topic is attached to an archive that this cluster does not own; see `holdfast archive claim`")
		}
	}
	if image.Archive() == nil {
		return nil, nil
	}
	check := archivestore.ErasureCheck{Survey: of, Image: image}
	if check.Archive, err = s.o.Stores.Archive("", image.Archive().ID); err != nil {
		return nil, err
	}
	if _, err := check.Marker(ctx); err != nil { // An empty store would otherwise pass.
		return nil, err
	}
	roll, err := check.Inventory(ctx)
	if err != nil {
		return nil, err
	}
	check.Points = roll.Points
	suspended := controller.ExpiryBlocker(image, s.o.Broker.Settings())
	if suspended == "" && s.keepsObjects(image) {
		suspended = "a restore point is damaged, or a restore reads an expired one; see `holdfast archive status`"
	}
	copies, firstErased, err := check.Copies(ctx)
	for i, c := range copies {
		if c.Kind == erasure.RestorePoints {
			copies[i].Until, copies[i].Suspended = s.sweptBy(image, firstErased.Number), suspended
		}
	}
	purged, purgedErr := check.Purged(ctx, s.o.Env.Clock)
	retiredSince := map[kafka.TopicID]int64{}
	for r := range image.Retired() {
		retiredSince[r.ID] = r.Since
	}
	for _, id := range purged { // The controller notices a purged topic within one sweep interval.
		copies = append(copies, erasure.Copy{Partition: erasure.None, Place: erasure.Place{Kind: erasure.RestorePoints,
			Detail: "the store has objects of a purged topic that had this name, or whose name is not known",
			Until:  s.sweptBy(image, retiredSince[id]) + kafka.Timestamp(s.sweepEvery().Milliseconds()), Suspended: suspended}})
	}
	return copies, cmp.Or(err, purgedErr)
}

// PreviewTrim says which offsets below the call's log starts stay in new restore points. It reads the current manifests,
// so it knows nothing of later uploads.
func (s *Service) PreviewTrim(ctx context.Context, call erasure.Call) ([]string, error) {
	image := s.o.Quorum.Image()
	t := image.TopicByName(call.Topic)
	if t == nil || !image.Archive().IsOwned() {
		return nil, nil
	}
	a, err := s.o.Stores.Archive("", ownID(image))
	if err != nil {
		return nil, err
	}
	notes := make([]string, len(t.Partitions))
	err = parallel.Try(len(t.Partitions), workers, func(i int) error {
		start, m := call.Starts[kafka.PartitionIndex(i)], image.Manifest(idOf(t.Partitions[i]))
		if m == nil || start < m.Start || start >= m.End {
			return nil
		}
		chunk, err := a.TrimmedChunk(ctx, m.ID, archive.ObjectOf(m), start, start)
		if chunk.To > 0 {
			notes[i] = fmt.Sprintf("partition %d: the trimmed offsets %d to %d stay in the backup store until the log start reaches %d, "+
				"because their object also has later records", i, chunk.From, start-1, chunk.To)
		}
		return err
	})
	return slices.DeleteFunc(notes, func(text string) bool { return text == "" }), err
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
