package archivestore

import (
	"context"
	"maps"
	"slices"
	"sort"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
)

// ErasureCheck finds the chunks that can hold a topic's deleted records. It relies on the order of manifest versions: once
// a manifest has none of these records, no later version uploads them, unless it is the manifest's Lowered or Break.
type ErasureCheck struct {
	Archive
	*erasure.Survey
	Image  *meta.Image
	Points []meta.PointID // Points are the restore points that the store lists, the oldest first.
}

// checkedPartition is a partition whose chunks are being checked.
type checkedPartition struct {
	erasure.Log // Log is the leader's log at the cut-off.
	erasure.Findings
	id     kafka.TopicIDPartition
	chunks []string
	// reference is the oldest manifest that is known to have no deleted records. Its Version is 0 if there is none.
	reference archive.Partition
	// versionMin is the lowest version from which on the manifests have only advanced.
	versionMin int64
}

// Copies returns the copies in the topic's partitions that have deleted records. It also returns the oldest restore point
// without those records, or the zero id if there is none yet.
func (c ErasureCheck) Copies(ctx context.Context) (copies []erasure.Copy, firstErased meta.PointID, _ error) {
	var all []*checkedPartition
	for _, l := range c.AtCutOff() {
		if l.HasDeleted() {
			all = append(all, &checkedPartition{Log: l, id: kafka.TopicIDPartition{TopicID: c.Topic.ID, Partition: l.Partition}})
		}
	}
	err := parallel.Try(len(all), readsAtOnce, func(i int) error { return c.checkCurrent(ctx, all[i]) })
	needsNoPoint := func(p *checkedPartition) bool { return p.reference.Version == 0 || len(p.chunks) == 0 }
	current := slices.DeleteFunc(slices.Clone(all), needsNoPoint)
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
		copies = append(copies, p.Copies...)
	}
	return copies, firstErased, err
}

// checkCurrent lists the partition's chunks, and makes its current manifest the reference if that has no deleted records.
func (c ErasureCheck) checkCurrent(ctx context.Context, p *checkedPartition) error {
	names, err := c.NamesOf(ctx, p.id)
	p.chunks = slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, "."+archive.KindChunk) })
	m := c.Image.Manifest(p.id)
	if err != nil || m == nil || !c.Image.Archive().IsOwned() {
		return err
	}
	manifest := archive.ObjectOf(m)
	if manifest.Name != "" && (m.Cleaned < p.SupersedeEnd || m.Reaped < p.Reaped) {
		p.Add(p.Partition, 0, erasure.Place{Kind: erasure.Backup, Remedy: c.Call.Again() + " It asks for a new upload.",
			Detail: "new restore points still get values or tombstones that compaction has removed"})
	}
	if manifest.Name != "" && m.Start < p.Start {
		p.Add(p.Partition, 0, erasure.Place{Kind: erasure.Backup, Detail: "the backup or tier has not followed the log start yet",
			Remedy: "The next restore point does that; `holdfast archive point` makes one now."})
	}
	chunk, err := c.TrimmedChunk(ctx, p.id, manifest, p.Start, p.Start)
	if chunk.To > 0 {
		p.AddTrimmed(p.Partition, chunk.From, chunk.To)
	}
	if len(p.Copies) == 0 {
		p.reference, p.versionMin = archive.Partition{Version: m.Version, Manifest: manifest}, max(m.Lowered, m.Break)
	}
	return err
}

// TrimmedChunk returns the manifest's first chunk that ends above `from`, if that chunk begins below the log start offset
// `start`. Otherwise it returns the zero Entry.
func (a Archive) TrimmedChunk(ctx context.Context, id kafka.TopicIDPartition, manifest archive.Object, from, start kafka.Offset) (
	archive.Entry, error) {
	if manifest.Name == "" || start == 0 {
		return archive.Entry{}, nil
	}
	l, err := a.readManifest(ctx, archive.Dir(id), manifest)
	l = l.From(from)
	if err == nil && len(l.Pages) > 0 {
		l, err = a.readPage(ctx, archive.Dir(id), l.Pages[0], l.Start)
	}
	if err != nil || len(l.Chunks) == 0 || l.Chunks[0].From >= start {
		return archive.Entry{}, err
	}
	return l.Chunks[0], nil
}

// tryReference makes a restore point the reference of the partitions if it has no deleted records of any of them.
func (c ErasureCheck) tryReference(ctx context.Context, id meta.PointID, all []*checkedPartition) (isErased bool, _ error) {
	point, err := c.Point(ctx, id)
	if err != nil {
		return false, unlessDamage(err)
	}
	topic := point.ByID()[c.Topic.ID]
	for _, p := range all {
		x := topic.Partition(p.Partition)
		if x.Version < max(p.versionMin, 1) || x.From < p.Start || x.Cleaned < p.SupersedeEnd || x.Reaped < p.Reaped {
			return false, nil
		}
	}
	ends := make([]kafka.Offset, len(all))
	err = parallel.Try(len(all), readsAtOnce, func(i int) error { // A point's manifest may begin below the point's From.
		chunk, err := c.TrimmedChunk(ctx, all[i].id, topic.Partition(all[i].Partition).Manifest, 0, all[i].Start)
		ends[i] = chunk.To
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
	hasOlder := slices.ContainsFunc(p.chunks, func(name string) bool {
		version, _ := archive.VersionOf(name)
		return p.reference.Version == 0 || version <= p.reference.Version && !listed[name]
	})
	if hasOlder {
		p.Add(p.Partition, 0, erasure.Place{Kind: erasure.RestorePoints,
			Detail: "older restore points or failed uploads have objects in the store"})
	}
	return err
}

// Purged returns the topics that have objects in the store and are not in the metadata, unless they are known to have had
// another name than the survey's.
func (c ErasureCheck) Purged(ctx context.Context, now clock.Clock) (purged []kafka.TopicID, _ error) {
	exists := func(id kafka.TopicID) bool { return c.Image.TopicByID(id) != nil }
	reversed := slices.Clone(c.Points)
	slices.Reverse(reversed)
	ids := map[kafka.TopicID]bool{}
	for _, points := range [][]meta.PointID{c.Points, reversed} { // One search finds each topic's last name, the other its first.
		search := topicSearch{archive: c.Archive, points: points, isKnown: exists}
		others, err := search.run(ctx, now)
		if err != nil {
			return nil, err
		}
		maps.Copy(ids, search.unseen)
		for _, t := range others.Topics {
			if t.Name == c.Call.Topic {
				ids[kafka.TopicID(t.ID)] = true
			}
		}
	}
	for r := range c.Image.Retired() { // Restore points may know only an earlier name.
		if r.Name == c.Call.Topic {
			ids[r.ID] = true
		}
	}
	for id := range ids {
		hasObjects, err := c.hasObjects(ctx, id)
		if err != nil {
			return nil, err
		}
		if hasObjects {
			purged = append(purged, id)
		}
	}
	return purged, nil
}

// hasObjects reports whether a topic has any object. A store in a directory can keep empty directories.
func (c ErasureCheck) hasObjects(ctx context.Context, topic kafka.TopicID) (bool, error) {
	partitions, err := c.Partitions(ctx, topic)
	for _, id := range partitions {
		if names, err := c.NamesOf(ctx, id); err != nil || len(names) > 0 {
			return len(names) > 0, err
		}
	}
	return false, err
}
