package archivestore

import (
	"context"
	"maps"
	"math/bits"
	"slices"
	"sort"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
)

// ErasureCheck finds the chunks that can hold a topic's deleted records. It relies on the order of manifest versions: once
// a manifest has none of these records, no later version uploads them, unless it is the manifest's Lowered or Break.
type ErasureCheck struct {
	Archive
	Image  *meta.Image
	Points []meta.PointID // Points are the restore points that the store lists, the oldest first.
}

// checkedPartition is a partition whose chunks are being checked.
type checkedPartition struct {
	erasure.StoredPartition
	id     kafka.TopicIDPartition
	erased erasure.Erased
	chunks []string
	// reference is the oldest manifest that is known to have no deleted records. Its Version is 0 if there is none.
	reference archive.Partition
	// versionMin is the lowest version from which on the manifests have only advanced.
	versionMin int64
}

// Partitions describes the objects of the partitions in `erased`. It also returns the oldest restore point without the
// deleted records, or the zero id if there is none yet.
func (c ErasureCheck) Partitions(ctx context.Context, topic kafka.TopicID, erased map[kafka.PartitionIndex]erasure.Erased) (
	found []erasure.StoredPartition, firstErased meta.PointID, _ error) {
	var all []*checkedPartition
	for _, index := range slices.Sorted(maps.Keys(erased)) {
		all = append(all, &checkedPartition{id: kafka.TopicIDPartition{TopicID: topic, Partition: index}, erased: erased[index]})
	}
	if err := parallel.Try(len(all), readsAtOnce, func(i int) error { return c.checkCurrent(ctx, all[i]) }); err != nil {
		return nil, firstErased, err
	}
	needsNoPoint := func(p *checkedPartition) bool { return p.reference.Version == 0 || len(p.chunks) == 0 }
	current := slices.DeleteFunc(slices.Clone(all), needsNoPoint)
	var err error
	first := sort.Search(len(c.Points), func(i int) (isErased bool) {
		if err == nil && len(current) > 0 {
			isErased, err = c.tryReference(ctx, c.Points[i], current)
		}
		return isErased
	})
	if first < len(c.Points) {
		firstErased = c.Points[first]
	}
	if err == nil {
		err = parallel.Try(len(all), readsAtOnce, func(i int) error { return c.checkOlder(ctx, all[i]) })
	}
	for _, p := range all {
		found = append(found, p.StoredPartition)
	}
	return found, firstErased, err
}

// checkCurrent lists the partition's chunks, and makes its current manifest the reference if that has no deleted records.
func (c ErasureCheck) checkCurrent(ctx context.Context, p *checkedPartition) (err error) {
	p.Partition = p.id.Partition
	names, err := c.NamesOf(ctx, p.id)
	p.chunks = slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, "."+archive.KindChunk) })
	m := c.Image.Manifest(p.id)
	if err != nil || m == nil || !c.Image.Archive().IsOwned() {
		return err
	}
	p.HasManifest, p.versionMin = true, max(m.Lowered, m.Break)
	current := archive.Partition{Version: m.Version, Manifest: archive.ObjectOf(m)}
	if current.Manifest.Name != "" {
		p.IsUncompacted, p.IsUntrimmed = m.Cleaned < p.erased.Cleaned || m.Reaped < p.erased.Reaped, m.Start < p.erased.Start
	}
	p.FirstChunkEnd, err = c.trimmedChunkEnd(ctx, p, current.Manifest, p.erased.Start)
	if !p.IsUncompacted && !p.IsUntrimmed && p.FirstChunkEnd == 0 {
		p.reference = current
	}
	return err
}

// trimmedChunkEnd returns the end of a manifest's first chunk that ends above `from` if it has trimmed records, and otherwise 0.
func (c ErasureCheck) trimmedChunkEnd(ctx context.Context, p *checkedPartition, manifest archive.Object, from kafka.Offset) (
	kafka.Offset, error) {
	if manifest.Name == "" || p.erased.Start == 0 {
		return 0, nil
	}
	e, err := c.ChunkFrom(ctx, p.id, manifest, from)
	if e.From >= p.erased.Start {
		return 0, err
	}
	return e.To, err
}

// tryReference makes a restore point the reference of the partitions if it has no deleted records of any of them.
func (c ErasureCheck) tryReference(ctx context.Context, id meta.PointID, all []*checkedPartition) (isErased bool, _ error) {
	point, err := c.Point(ctx, id)
	if err != nil {
		return false, unlessDamage(err)
	}
	topic := point.ByID()[all[0].id.TopicID]
	for _, p := range all {
		x := topic.Partition(p.Partition)
		if x.Version < max(p.versionMin, 1) || x.From < p.erased.Start || x.Cleaned < p.erased.Cleaned || x.Reaped < p.erased.Reaped {
			return false, nil
		}
	}
	ends := make([]kafka.Offset, len(all))
	err = parallel.Try(len(all), readsAtOnce, func(i int) (err error) { // A point's manifest may begin below the point's From.
		ends[i], err = c.trimmedChunkEnd(ctx, all[i], topic.Partition(all[i].Partition).Manifest, 0)
		return err
	})
	if err != nil || slices.Max(ends) > 0 {
		return false, unlessDamage(err)
	}
	for _, p := range all {
		p.reference = topic.Partition(p.Partition)
	}
	return true, nil
}

// unlessDamage drops an error about one object, such as that of a restore point which has just expired.
func unlessDamage(err error) error {
	if IsDamage(err) {
		return nil
	}
	return err
}

// checkOlder looks for chunks that are not newer than the reference, and not part of it. Without a reference, all chunks count.
func (c ErasureCheck) checkOlder(ctx context.Context, p *checkedPartition) error {
	listed, err := c.listedNames(ctx, archive.Dir(p.id), p.reference.Manifest, nil)
	p.HasOlder = slices.ContainsFunc(p.chunks, func(name string) bool {
		version, _ := archive.VersionOf(name)
		return p.reference.Version == 0 || version <= p.reference.Version && !listed[name]
	})
	return err
}

// Purged returns the topics that have chunks in the store and are not in the metadata, unless a restore point shows that
// they had another name than `name`. It reads at most 256 restore points.
func (c ErasureCheck) Purged(ctx context.Context, name string) ([]kafka.TopicID, error) {
	const pointsMax = 256
	ids, err := c.Topics(ctx)
	ids = slices.DeleteFunc(ids, func(id kafka.TopicID) bool { return c.Image.TopicByID(id) != nil })
	named := map[kafka.TopicID]bool{}
	for r := range c.Image.Retired() { // Restore points may know only an earlier name.
		named[r.ID] = r.Name == name
	}
	// A topic is in consecutive points, so those with the longest gaps between them are read first.
	order := make([]int, len(c.Points))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(x, y int) int { return bits.TrailingZeros(uint(y)) - bits.TrailingZeros(uint(x)) })
	others := map[kafka.TopicID]bool{}
	for batch := range slices.Chunk(order[:min(len(order), pointsMax)], readsAtOnce) {
		if err != nil || !slices.ContainsFunc(ids, func(id kafka.TopicID) bool { return !named[id] && !others[id] }) {
			break
		}
		points := make([]*archive.Point, len(batch))
		err = parallel.Try(len(batch), readsAtOnce, func(i int) (err error) {
			points[i], err = c.Point(ctx, c.Points[batch[i]])
			return unlessDamage(err)
		})
		for _, point := range slices.DeleteFunc(points, func(p *archive.Point) bool { return p == nil }) {
			for _, t := range point.Body.Topics {
				id := kafka.TopicID(t.ID)
				named[id], others[id] = named[id] || t.Name == name, others[id] || t.Name != name
			}
		}
	}
	var purged []kafka.TopicID
	for _, id := range ids {
		if err == nil && (named[id] || !others[id]) {
			var hasObjects bool
			if hasObjects, err = c.hasObjects(ctx, id); hasObjects {
				purged = append(purged, id)
			}
		}
	}
	return purged, err
}

// hasObjects reports whether a topic has any object. A store in a directory can keep empty directories.
func (c ErasureCheck) hasObjects(ctx context.Context, topic kafka.TopicID) (bool, error) {
	partitions, err := c.Archive.Partitions(ctx, topic)
	for _, id := range partitions {
		if names, err := c.NamesOf(ctx, id); err != nil || len(names) > 0 {
			return len(names) > 0, err
		}
	}
	return false, err
}
