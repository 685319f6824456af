package tierread

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Source says where a partition's evicted records are listed.
type Source struct {
	Store    string // Store is the store's name in the broker's configuration, and empty for archive.url.
	Archive  string
	Manifest archive.Object
	// Evictable is the partition's Evictable offset, and Uploaded is the offset at which the manifest ends.
	Evictable, Uploaded kafka.Offset
	// OwnEpochsFrom is the offset below which the stored leader epochs are those of another cluster.
	OwnEpochsFrom kafka.Offset
}

// SourceOf returns the source of a partition according to the metadata. The result has no manifest if the partition is
// not tiered or nothing is uploaded.
func SourceOf(image *meta.Image, id kafka.TopicIDPartition) Source {
	t := image.Tier(id)
	if t.IsAttached() {
		a := t.Attached
		manifest := archive.Object{Name: archive.Name(a.Version, a.Random, archive.KindManifest), Size: a.Size, Sum: a.Sum}
		return Source{Store: a.Origin.Store, Archive: a.Origin.Archive, Manifest: manifest, Evictable: t.Evictable, Uploaded: t.Evictable,
			OwnEpochsFrom: image.OwnEpochsFrom(id)}
	}
	m := image.Manifest(id)
	if t == nil || m == nil || image.Archive() == nil {
		return Source{}
	}
	return Source{Archive: image.Archive().ID, Manifest: archive.ObjectOf(m), Evictable: t.Evictable, Uploaded: m.End,
		OwnEpochsFrom: image.OwnEpochsFrom(id)}
}

// epochOf returns the leader epoch with which a stored batch is served. A client would take the epoch of another cluster for
// a truncation. No leader has written a gap that a repair of the archive has made, so gaps have no epoch either.
func (s *Source) epochOf(h *record.Header) kafka.LeaderEpoch {
	if h.BaseOffset < s.OwnEpochsFrom || h.IsGap() {
		return kafka.NoLeaderEpoch
	}
	return h.LeaderEpoch
}

// CacheBytesDefault is the size of the cache unless Options.CacheBytes is set.
const CacheBytesDefault = 128 << 20

// Options are the dependencies of a Reader. All fields except CacheBytes are required.
type Options struct {
	Clock clock.Clock
	Log   *slog.Logger
	// Source returns a partition's source from the newest metadata. It must not wait.
	Source func(kafka.TopicIDPartition) Source
	// Open returns an archive. Its store must not share its limit of concurrent calls with uploads.
	Open func(store, id string) (archivestore.Archive, error)
	// Damaged reports the error `damage` of an object that `in` lists, or of its manifest. It may wait.
	Damaged func(ctx context.Context, id kafka.TopicIDPartition, in Source, damage error)
	// BytesPerSecond returns remote.log.manager.fetch.max.bytes.per.second. It must not wait.
	BytesPerSecond func() int64
	// CacheBytes limits the memory of the cache. Zero means CacheBytesDefault.
	CacheBytes int
}

// Reader implements partition.EvictedRecords for all partitions of a broker. It is safe for concurrent use.
type Reader struct {
	o       Options
	ctx     context.Context // ctx bounds the downloads, which outlive the requests that started them.
	stop    context.CancelFunc
	running sync.WaitGroup
	kick    chan struct{} // kick tells Run that the cache is not empty any more.
	lookups chan struct{} // lookups has one element for each running look-up by timestamp.

	bytes, calls, failures atomic.Int64

	mu sync.Mutex
	cache
}

var errStopped = errors.New("the broker is stopping")

// UploadedEnd implements partition.EvictedRecords.
func (r *Reader) UploadedEnd(id kafka.TopicIDPartition) kafka.Offset { return r.o.Source(id).Uploaded }

// Stats are the figures of a Reader for metrics.
type Stats struct {
	// DownloadedBytes, Downloads and Errors count since the broker started. A download is one request for records or
	// for a list of them. Errors counts the downloads that failed.
	DownloadedBytes, Downloads, Errors int64
	// CacheBytes is the memory that the cache uses or has reserved for running downloads.
	CacheBytes int64
	// WaitingReads is the number of queued or running downloads that a reader has asked for. Read-ahead does not count.
	WaitingReads int
}

// Stats returns the current figures.
func (r *Reader) Stats() Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := Stats{DownloadedBytes: r.bytes.Load(), Downloads: r.calls.Load(), Errors: r.failures.Load(), CacheBytes: int64(r.used)}
	for _, h := range r.histories {
		for _, it := range h.items {
			if it.isAsked && it.isPending() {
				s.WaitingReads++
			}
		}
	}
	return s
}

// Failure describes the last failed read of a partition's evicted records.
type Failure struct {
	ID     kafka.TopicIDPartition
	Offset kafka.Offset
	At     time.Time
	Err    error
}

// Text names the offsets that cannot be read, and the reason. It has the whole range of a damaged chunk or page.
func (f Failure) Text() string {
	if d, is := archivestore.DamageOf(f.Err); is && d.Entry.From < d.Entry.To {
		return fmt.Sprintf("offsets %d to %d: %v", d.Entry.From, d.Entry.To-1, f.Err)
	}
	return fmt.Sprintf("offset %d: %v", f.Offset, f.Err)
}

// Failures returns the last failure of each partition whose reads have failed in the last 30 seconds, in no order.
func (r *Reader) Failures() (list []Failure) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, h := range r.histories {
		if h.hasFailed(r.o.Clock.Now()) {
			list = append(list, h.failure)
		}
	}
	return list
}
