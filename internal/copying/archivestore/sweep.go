package archivestore

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

// Sweep deletes objects that no retained restore point needs. The caller sets the exported fields.
type Sweep struct {
	Archive
	// Of is the archive's metadata record as of the moment when the settings were confirmed.
	Of        *meta.Archive
	Confirmed permit.Confirmed
	// MayContinue is called before each batch of deletions, and an error from it stops the deletion. It may be nil.
	MayContinue func() error
	// Pages caches the pages of the partition that is swept next. It may be nil.
	Pages Pages
	// Deleted is the number of objects deleted so far.
	Deleted int64
}

// delete deletes the named objects in `dir`, in batches. If the store refuses individual objects, delete continues
// with the rest and returns the first such error.
func (s *Sweep) delete(ctx context.Context, dir string, names []string) (first error) {
	allowed, err := permit.ExpiredIn(s.path(dir), s.Confirmed)
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(names, objects.BatchMax) {
		if s.MayContinue != nil {
			if err := s.MayContinue(); err != nil {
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

// Points deletes the objects of the expired restore points themselves. Restore points are deleted before the chunks
// that they list.
func (s *Sweep) Points(ctx context.Context, roll archive.Inventory) error {
	var names []string
	for _, id := range roll.Expired(s.Of) {
		names = append(names, id.String()+"."+archive.KindPoint)
		if _, has := slices.BinarySearchFunc(roll.Scrubbed, id, meta.PointID.Compare); has {
			names = append(names, id.String()+"."+archive.KindScrubbed)
		}
	}
	return s.delete(ctx, archive.PointsDir, names)
}

// Partition deletes the objects of a partition that only expired restore points needed. `oldest` is the partition
// in the oldest unexpired point, and may be zero. `lingering` is the partition in the expired points that the store
// still lists, whose objects are kept.
func (s *Sweep) Partition(ctx context.Context, id kafka.TopicIDPartition, oldest archive.Partition, lingering ...archive.Partition) error {
	dir := archive.Dir(id)
	names, err := s.names(ctx, dir)
	if err != nil {
		return err
	}
	names = archive.Garbage(names, s.Of, oldest.Version, nil)
	for _, p := range append([]archive.Partition{oldest}, lingering...) {
		if len(names) == 0 {
			return nil
		}
		listed, err := s.listedNames(ctx, dir, p.Manifest, s.Pages)
		if err != nil {
			return err
		}
		names = archive.Garbage(names, s.Of, oldest.Version, listed)
	}
	return s.delete(ctx, dir, names)
}

// Retired deletes all objects of a partition whose topic is not in any listed restore point.
func (s *Sweep) Retired(ctx context.Context, id kafka.TopicIDPartition) error {
	return s.Partition(ctx, id, archive.Partition{Version: archive.LastVersion(s.Of)})
}

// Partitions returns the partitions of a topic that have a directory in the archive.
func (a Archive) Partitions(ctx context.Context, id kafka.TopicID) (ids []kafka.TopicIDPartition, _ error) {
	entries, err := a.Store.List(ctx, a.path(archive.TopicID(id).String()))
	for _, e := range entries {
		if index, notOne := strconv.ParseUint(e.Name, 10, 31); notOne == nil && e.IsDir {
			ids = append(ids, kafka.TopicIDPartition{TopicID: id, Partition: kafka.PartitionIndex(index)})
		}
	}
	return ids, err
}

// Topics returns the topics that have a directory in the archive.
func (a Archive) Topics(ctx context.Context) (ids []kafka.TopicID, _ error) {
	entries, err := a.Store.List(ctx, a.ID)
	for _, e := range entries {
		if id := (archive.TopicID{}); e.IsDir && id.UnmarshalText([]byte(e.Name)) == nil {
			ids = append(ids, kafka.TopicID(id))
		}
	}
	return ids, err
}

// IsDamage reports whether `err` means that a single object is missing, corrupt or unreadable, as opposed to a
// failure of the whole store.
func IsDamage(err error) bool { return objects.CauseOf(err).IsDamage() }
