package tierread

import (
	"cmp"
	"context"
	"slices"

	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/objects"
)

// lookupsMax limits the concurrent look-ups by timestamp. Each holds up to one download of records in memory.
const lookupsMax = 16

// FindTime implements partition.EvictedRecords. It descends only into extents whose largest timestamp can be the
// answer, which usually takes up to four downloads. They bypass the cache, and do not wait for the rate limit.
func (r *Reader) FindTime(ctx context.Context, id kafka.TopicIDPartition, ts kafka.Timestamp, from, to kafka.Offset) (partition.OffsetAt,
	bool, error) {
	select {
	case r.lookups <- struct{}{}:
		defer func() { <-r.lookups }()
	case <-ctx.Done():
		return partition.OffsetAt{}, false, ctx.Err()
	}
	ctx = objects.WithIdleTimeout(ctx, stallTimeout)
	source := r.o.Source(id)
	if source.Manifest.Name == "" || to > source.Evictable {
		return partition.OffsetAt{}, false, errUnlisted(to - 1)
	}
	s := search{r: r, id: id, ts: ts, from: from, to: to}
	err := s.visit(ctx, location{archivestore.ManifestExtent(source.Manifest, from, to), source})
	return s.best, s.isFound && err == nil, err
}

// LargestTime returns an upper bound for the timestamps of the evicted offsets [from, to). It reads the manifest, and
// the page that `to` divides. No client waits for those downloads, so the Reader's figures do not count them.
func (r *Reader) LargestTime(ctx context.Context, id kafka.TopicIDPartition, from, to kafka.Offset) (kafka.Timestamp, error) {
	source := r.o.Source(id)
	if source.Manifest.Name == "" || to > source.Evictable {
		return 0, errUnlisted(to - 1)
	}
	a, err := r.o.Open(source.Store, source.Archive)
	if err != nil {
		return 0, err
	}
	ctx = objects.WithIdleTimeout(ctx, storeTimeout)
	largest, last := kafka.NoTimestamp, archivestore.ManifestExtent(source.Manifest, from, to)
	for last.Level == archivestore.LevelManifest || last.Level == archivestore.LevelPage && last.Entry.To > to {
		parts, err := a.Expand(ctx, id, last)
		if err != nil {
			return 0, err
		}
		if len(parts) == 0 || parts[0].From > last.From || parts[len(parts)-1].To < to {
			return 0, errUnlisted(last.From)
		}
		for _, x := range parts[:len(parts)-1] {
			largest = max(largest, x.MaxTimestamp)
		}
		last = parts[len(parts)-1]
	}
	return max(largest, last.MaxTimestamp), nil
}

// search is one look-up by timestamp among the offsets [from, to).
type search struct {
	r        *Reader
	id       kafka.TopicIDPartition
	ts       kafka.Timestamp
	from, to kafka.Offset
	best     partition.OffsetAt
	isFound  bool
}

// improves reports whether a record with the given timestamp and offset would be a better answer than the present one.
func (s *search) improves(ts kafka.Timestamp, offset kafka.Offset) bool {
	if s.ts != kafka.TimestampMax {
		return !s.isFound && ts >= s.ts
	}
	return !s.isFound || ts > s.best.Timestamp || ts == s.best.Timestamp && offset < s.best.Offset
}

func (s *search) visit(ctx context.Context, l location) error {
	content, parts, err := s.r.get(ctx, s.id, l)
	if source, damage := s.r.confirmDamage(ctx, s.id, l, err); archivestore.IsDamage(damage) {
		s.r.o.Damaged(ctx, s.id, source, damage)
	}
	switch {
	case err != nil:
		return err
	case l.Level == archivestore.LevelRecords:
		return s.scan(content, &l.source)
	case parts[len(parts)-1].To < l.To:
		return errUnlisted(parts[len(parts)-1].To)
	case s.ts == kafka.TimestampMax:
		slices.SortStableFunc(parts, func(a, b archivestore.Extent) int { return cmp.Compare(b.MaxTimestamp, a.MaxTimestamp) })
	}
	for _, x := range parts {
		if x.To <= s.from || !s.improves(x.MaxTimestamp, x.From) {
			continue
		}
		if err := s.visit(ctx, location{x, l.source}); err != nil {
			return err
		}
	}
	return nil
}

func (s *search) scan(content []byte, source *Source) error {
	var c record.Cursor
	var x record.Record
	for len(content) > 0 {
		h, _ := record.ParseHeader(content) // archivestore has validated the headers.
		bytes := content[:h.Size()]
		if content = content[h.Size():]; h.IsEmpty() || h.End() <= s.from || !s.improves(h.MaxTimestamp, h.BaseOffset) {
			continue
		}
		for c.Open(bytes, &h); c.Next(&x); {
			if x.Offset >= s.from && x.Offset < s.to && s.improves(x.Timestamp, x.Offset) {
				s.best, s.isFound = partition.OffsetAt{Timestamp: x.Timestamp, Offset: x.Offset, Epoch: source.epochOf(&h)}, true
			}
		}
		if err := c.Err(); err != nil {
			return err
		}
	}
	return nil
}
