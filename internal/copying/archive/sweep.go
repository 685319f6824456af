package archive

import (
	"context"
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
	// Deleted counts objects.
	Deleted int64
}

func (s *Sweep) delete(ctx context.Context, dir string, names []string) error {
	allowed, err := permit.ExpiredIn(s.path(dir), s.Confirmed)
	if err != nil {
		return err
	}
	paths := make([]string, len(names))
	for i, name := range names {
		paths[i] = s.path(dir + "/" + name)
	}
	gone, err := s.Store.DeleteAll(ctx, allowed, paths)
	s.Deleted += int64(gone)
	return err
}

// Points deletes those below the horizon. They go before their chunks.
func (s *Sweep) Points(ctx context.Context, roll catalog.Roll) error {
	var names []string
	for _, id := range roll.Expired(s.Of) {
		names = append(names, id.String()+"."+catalog.KindPoint)
	}
	return s.delete(ctx, catalog.PointsDir, names)
}

// Partition takes what the point at the horizon has of it, which may be nothing.
func (s *Sweep) Partition(ctx context.Context, id kafka.TopicIDPartition, oldest catalog.Partition) error {
	dir := catalog.Dir(id)
	names, err := s.names(ctx, dir)
	if err != nil || len(catalog.Garbage(names, s.Of, oldest.Version, nil)) == 0 {
		return err
	}
	listed, err := s.listed(ctx, dir, oldest.Manifest)
	if err != nil {
		return err
	}
	return s.delete(ctx, dir, catalog.Garbage(names, s.Of, oldest.Version, listed))
}

// Topic deletes all of a retired one.
func (s *Sweep) Topic(ctx context.Context, id kafka.TopicID) error {
	entries, err := s.Store.List(ctx, s.path(catalog.TopicID(id).String()))
	for _, e := range entries {
		if index, notOne := strconv.ParseUint(e.Name, 10, 31); err == nil && notOne == nil && e.IsDir {
			all := catalog.Partition{Version: catalog.LastVersion(s.Of)}
			err = s.Partition(ctx, kafka.TopicIDPartition{TopicID: id, Partition: kafka.PartitionIndex(index)}, all)
		}
	}
	return err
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
