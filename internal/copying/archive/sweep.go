package archive

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

// Sweep deletes what no point that is kept has. The fields are set.
type Sweep struct {
	Archive
	// Of is the archive as the metadata had it when the settings were confirmed.
	Of        *meta.Archive
	Confirmed permit.Confirmed
	// MayGoOn is asked before each batch, and its error ends the deletion. It may be nil.
	MayGoOn func() error
	// Deleted counts objects.
	Deleted int64
}

// delete goes on behind objects that the store refuses, and returns the first such error.
func (s *Sweep) delete(ctx context.Context, dir string, names []string) (first error) {
	allowed, err := permit.ExpiredIn(s.path(dir), s.Confirmed)
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(names, objects.BatchMax) {
		if s.MayGoOn != nil {
			if err := s.MayGoOn(); err != nil {
				return err
			}
		}
		paths := make([]string, len(batch))
		for i, name := range batch {
			paths[i] = s.path(dir + "/" + name)
		}
		gone, err := s.Store.DeleteAll(ctx, allowed, paths)
		if s.Deleted += int64(gone); objects.StopsDeletions(err) {
			return err
		}
		first = cmp.Or(first, err)
	}
	return first
}

// Points deletes those below the horizon. They go before their chunks.
func (s *Sweep) Points(ctx context.Context, roll catalog.Roll) error {
	var names []string
	for _, id := range roll.Expired(s.Of) {
		names = append(names, id.String()+"."+catalog.KindPoint)
		if _, has := slices.BinarySearchFunc(roll.Scrubbed, id, meta.PointID.Compare); has {
			names = append(names, id.String()+"."+catalog.KindScrubbed)
		}
	}
	return s.delete(ctx, catalog.PointsDir, names)
}

// Partition takes what the point at the horizon has of it, which may be nothing, and what expired points have that are still listed.
func (s *Sweep) Partition(ctx context.Context, id kafka.TopicIDPartition, oldest catalog.Partition, lingering ...catalog.Partition) error {
	dir := catalog.Dir(id)
	names, err := s.names(ctx, dir)
	if err != nil {
		return err
	}
	names = catalog.Garbage(names, s.Of, oldest.Version, nil)
	for _, p := range append([]catalog.Partition{oldest}, lingering...) {
		if len(names) == 0 {
			return nil
		}
		listed, err := s.listed(ctx, dir, p.Manifest)
		if err != nil {
			return err
		}
		names = catalog.Garbage(names, s.Of, oldest.Version, listed)
	}
	return s.delete(ctx, dir, names)
}

// Retired deletes all of a partition whose topic no listed point has.
func (s *Sweep) Retired(ctx context.Context, id kafka.TopicIDPartition) error {
	return s.Partition(ctx, id, catalog.Partition{Version: catalog.LastVersion(s.Of)})
}

// Partitions are those of a topic that have a directory in the archive.
func (a Archive) Partitions(ctx context.Context, id kafka.TopicID) (ids []kafka.TopicIDPartition, _ error) {
	entries, err := a.Store.List(ctx, a.path(catalog.TopicID(id).String()))
	for _, e := range entries {
		if index, notOne := strconv.ParseUint(e.Name, 10, 31); notOne == nil && e.IsDir {
			ids = append(ids, kafka.TopicIDPartition{TopicID: id, Partition: kafka.PartitionIndex(index)})
		}
	}
	return ids, err
}

// Topics are those that have a directory in the archive.
func (a Archive) Topics(ctx context.Context) (ids []kafka.TopicID, _ error) {
	entries, err := a.Store.List(ctx, a.ID)
	for _, e := range entries {
		if id := (catalog.TopicID{}); e.IsDir && id.UnmarshalText([]byte(e.Name)) == nil {
			ids = append(ids, kafka.TopicID(id))
		}
	}
	return ids, err
}

// IsDamage reports whether an error is about one object, and not about the store.
func IsDamage(err error) bool { return objects.CauseOf(err).IsDamage() }
