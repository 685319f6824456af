package api

import (
	"sync"
	"time"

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

// endEvictedScan starts the downloads that the fetch needs. It reports whether the reply b has to wait for them.
func (f *fetching) endEvictedScan(b *building) (mustWait bool) {
	if f.evicted != nil && f.evicted.EndScan(b.left+b.sent) {
		f.isFirstEvicted = true
	}
	return f.isFirstEvicted && len(f.downloads) > 0 && !b.hasEvicted && !b.found.Failed &&
		f.a.o.Clock.Now().Before(f.firstDownloadDeadline())
}

func (f *fetching) firstDownloadDeadline() time.Time {
	return f.request.Received.Add(min(firstDownloadWait, f.wait.Until().Sub(f.request.Received)))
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
