package api

import (
	"sync"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/replication/partition"
)

// firstDownloadWait is how long a connection's first fetch of evicted records waits for them although it has local
// records. Downloads are held only for open connections, so a consumer that is slow enough to reconnect for each fetch
// would otherwise never get any. The value is Kafka's default for remote.fetch.max.wait.ms.
const firstDownloadWait = 500 * time.Millisecond

// evictedStep is how many bytes of evicted records are written at once.
const evictedStep = 64 << 10

var evictedBuffers = sync.Pool{New: func() any { return new([evictedStep]byte) }}

func (a *API) evictedConsumerOf(c *Conn) partition.EvictedConsumer {
	if c.evicted == nil && a.o.NewEvictedConsumer != nil {
		c.evicted = a.o.NewEvictedConsumer(c.Gone)
	}
	return c.evicted
}

// storeWait is the state of one fetch's wait for downloads.
type storeWait struct {
	// delay is how long after its arrival the fetch is answered at the latest. It is 0 if the request's maximum wait applies.
	delay       time.Duration
	isFirst     bool // isFirst is true for a connection's first fetch of evicted records.
	wasEmpty    bool // wasEmpty is true if the reply of the previous scan looked like a gap.
	hasTimedOut bool // hasTimedOut is true once a partition with an unfinished download has to get an error.
}

// looksLikeGap reports whether the reply b has neither records nor an error, only because a download is unfinished. Such a
// reply is never sent, because brod would take the offset for one that compaction has emptied, and skip its record.
//
// In any other reply, the partition is empty and has no error, as when Kafka has no room for it. An error would make
// ruby-kafka discard the records of the other partitions, and would make other clients back off.
func (f *fetching) looksLikeGap(b *building) bool {
	return len(f.downloads) > 0 && b.found.Bytes == 0 && !b.found.Failed
}

// endEvictedScan starts the downloads that the fetch needs. It reports whether the reply b has to wait for them. The
// parameter isDue says whether the request's own limits would have b sent now.
func (f *fetching) endEvictedScan(b *building, isDue bool, now time.Time) (mustWait bool) {
	w := &f.store
	if f.evicted != nil && f.evicted.EndScan(b.left+b.sent) {
		w.isFirst = true
	}
	if len(f.downloads) == 0 || b.found.Failed {
		w.delay, w.wasEmpty = 0, false
		return false
	}
	waited, maxWait := now.Sub(f.request.Received), f.wait.Until().Sub(f.request.Received)
	isEmpty := f.looksLikeGap(b)
	switch {
	case isEmpty && w.wasEmpty: // The deadline stays.
	case isEmpty:
		w.delay = max(maxWait, waited+archivecall.FetchWait)
	case isDue && w.isFirst && !b.hasEvicted:
		w.delay = min(maxWait, firstDownloadWait)
	default:
		w.delay = 0
	}
	w.wasEmpty = isEmpty
	return waited < w.delay
}

// placeEvicted puts evicted records after what has been written so far.
func (r *Reply) placeEvicted(p partition.EvictedPart) {
	r.files = append(r.files, placedFile{at: len(r.buf), part: FilePart{Length: int64(p.Len())}, evicted: p})
}

// sendEvicted passes the last bytes of a part to `last` and the others to `more`, and releases the part. It copies them
// through a small buffer, because a blocked write of the cached bytes would keep the whole download in memory.
func sendEvicted(p partition.EvictedPart, waits vnet.Watcher, more, last func([]byte) error) error {
	defer p.Release()
	buffer := evictedBuffers.Get().(*[evictedStep]byte)
	defer evictedBuffers.Put(buffer)
	for from := 0; from < p.Len(); from += evictedStep {
		piece, write := buffer[:], more
		if left := p.Len() - from; left <= evictedStep {
			piece, write = buffer[:left], last
		}
		waits.Pause()
		err := p.CopyTo(piece, from)
		waits.Resume()
		if err != nil {
			return err
		}
		if err := write(piece); err != nil {
			return err
		}
	}
	return nil
}
