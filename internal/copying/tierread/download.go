package tierread

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// storeTimeout is how long the whole store may be silent before a download fails.
	storeTimeout = 30 * time.Second
	// manifestExtents is how many entries of a manifest one item keeps. The memory of a reader therefore does not grow with
	// the history.
	manifestExtents = 32
)

// retryDelay returns how long readers get the error of a failed download before it is tried again.
func retryDelay(err error) time.Duration {
	if archivestore.IsDamage(err) {
		return 5 * time.Second
	}
	return time.Second
}

func errUnlisted(at kafka.Offset) error {
	return fmt.Errorf("the partition's manifest does not list the evicted offset %d", at)
}

func extentAt(list []archivestore.Extent, at kafka.Offset) (archivestore.Extent, bool) {
	i := sort.Search(len(list), func(i int) bool { return list[i].To > at })
	if i == len(list) || list[i].From > at {
		return archivestore.Extent{}, false
	}
	return list[i], true
}

// start begins the download of an item that admit has allowed.
func (r *Reader) start(it *item, now time.Time) {
	if r.downloads++; r.downloads == 1 {
		r.progressAt = now
	}
	it.state, it.since = downloading, now
	if it.Level == archivestore.LevelRecords {
		r.setCost(it, it.Bytes)
	}
	r.allowance -= float64(transferBytes(it.Extent))
	r.goDownload(it)
}

// transferBytes returns about how many bytes the download of x transfers.
func transferBytes(x archivestore.Extent) int {
	if x.Level == archivestore.LevelChunk {
		return archive.FooterBytes(x.Entry.Blocks)
	}
	return x.Bytes
}

// outcome is the result of one download.
type outcome struct {
	parts   []archivestore.Extent
	batches batches
	err     error
	// isReplaced is true if the object is damaged, but the partition's present manifest does not list it any more.
	isReplaced bool
}

func (r *Reader) download(it *item, l location) {
	// Long retries of a few failing objects would take all of downloadsMax from the healthy partitions.
	ctx, id := archivestore.WithBriefRetries(objects.WithIdleTimeout(r.ctx, storeTimeout)), it.of.id
	var got outcome
	var content []byte
	if content, got.parts, got.err = r.get(ctx, id, l); got.err == nil && l.Level == archivestore.LevelRecords {
		got.batches = indexBatches(content, l.To, &l.source)
	}
	if got.err == nil && l.Level == archivestore.LevelManifest {
		got.parts = slices.Clone(got.parts[:min(len(got.parts), manifestExtents)])
	}
	damaged, damage := r.confirmDamage(ctx, id, l, got.err)
	got.isReplaced = archivestore.IsDamage(got.err) && damage == nil
	r.finish(it, got)
	if archivestore.IsDamage(damage) {
		r.o.Damaged(ctx, id, damaged, damage)
	}
}

// get downloads an extent, and returns its records or its parts. The parts begin at or below l.From, and have no hole.
func (r *Reader) get(ctx context.Context, id kafka.TopicIDPartition, l location) (content []byte, parts []archivestore.Extent, _ error) {
	r.calls.Add(1)
	a, err := r.o.Open(l.source.Store, l.source.Archive)
	switch {
	case err != nil:
	case l.Level == archivestore.LevelRecords:
		content, err = a.ReadRecords(ctx, id, l.Extent)
	default:
		if parts, err = a.Expand(ctx, id, l.Extent); err == nil && (len(parts) == 0 || parts[0].From > l.From) {
			err = errUnlisted(l.From)
		}
	}
	if err != nil {
		r.failures.Add(1)
		return nil, nil, err
	}
	r.bytes.Add(int64(transferBytes(l.Extent)))
	return content, parts, nil
}

// confirmDamage checks whether the partition's present manifest still leads to the object of l, whose download failed
// with `err`. A repair may have replaced the object, and the sweep may have deleted it since. The result is nil if the
// object is not listed any more or `err` is no damage. Otherwise it is the present source, with the damage or with the
// error that prevented the check.
func (r *Reader) confirmDamage(ctx context.Context, id kafka.TopicIDPartition, l location, err error) (Source, error) {
	if !archivestore.IsDamage(err) {
		return Source{}, nil
	}
	source := r.o.Source(id)
	if source.Manifest == l.source.Manifest {
		return source, err
	}
	if source.Manifest.Name == "" {
		return source, nil
	}
	// The last offset is the one that retention deletes last.
	at := location{archivestore.ManifestExtent(source.Manifest, l.To-1, l.To), source}
	for at.Entry.Object != l.Entry.Object {
		if l.Level == archivestore.LevelManifest || at.Level >= archivestore.LevelChunk {
			return source, nil
		}
		_, parts, failed := r.get(ctx, id, at)
		if failed != nil {
			return source, failed
		}
		var isListed bool
		if at.Extent, isListed = extentAt(parts, l.To-1); !isListed {
			return source, nil
		}
	}
	return source, err
}

// finish ends a download, and starts the next ones of the partition's consumers without waiting for their next reads.
func (r *Reader) finish(it *item, got outcome) {
	r.mu.Lock()
	defer r.unlockAndWake()
	now := r.o.Clock.Now()
	active := slices.DeleteFunc(slices.Clone(it.of.positions), func(p *position) bool { return p.turn == nil })
	r.store(it, got, now)
	for _, p := range active {
		_, _, _ = r.advance(p, now) // The position keeps an error for its next read.
	}
	for _, p := range active {
		r.schedule(p.by, now)
	}
	r.makeRoom(0, now) // Nothing was reserved for a list, or for the index of the batches.
	r.startQueued(now)
}

// store puts the outcome of a download into its item.
func (r *Reader) store(it *item, got outcome, now time.Time) {
	r.downloads--
	it.state, it.since, it.usedAt, it.parts, it.batches, it.err = finished, now, now, got.parts, got.batches, got.err
	close(it.done)
	r.classify(it)
	switch {
	case got.err != nil:
		r.setCost(it, 0)
		// The next attempt begins at the present manifest, which may list a replacement.
		for _, old := range slices.Clone(it.of.items) {
			if old.isList() && archivestore.IsDamage(got.err) || old == it && got.isReplaced {
				r.remove(old)
			}
		}
	case it.Level == archivestore.LevelRecords:
		r.progressAt = now
		r.setCost(it, itemBytes+cap(got.batches.bytes)+cap(got.batches.index)*batchIndexBytes)
		r.trim(&r.spareItems, spareMax, it)
	default:
		r.progressAt, it.To = now, got.parts[len(got.parts)-1].To
		r.setCost(it, itemBytes+cap(got.parts)*extentBytes)
		r.trim(&r.listItems, listsMax, it)
		for r.listBytes > r.o.CacheBytes/4 && r.listItems.Len() > 1 {
			r.remove(r.listItems.Front().Value.(*item))
		}
	}
}

func (h *history) hasFailed(now time.Time) bool {
	return h.failure.Err != nil && now.Sub(h.failure.At) < keepFor
}

// noteFailure records the error that a reader gets, and logs it at most once in keepFor for each partition.
func (r *Reader) noteFailure(h *history, at kafka.Offset, err error, now time.Time) {
	h.failure = Failure{ID: h.id, Offset: at, At: now, Err: err}
	if now.Sub(h.loggedAt) >= keepFor {
		h.loggedAt = now
		r.o.Log.Warn("evicted records cannot be read from the store; their readers get KAFKA_STORAGE_ERROR and try again",
			"topic_id", h.id.TopicID, "partition", h.id.Partition, "offset", at, "error", err)
	}
}
