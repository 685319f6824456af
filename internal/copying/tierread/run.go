package tierread

import (
	"context"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// New returns a Reader. The caller must call Run.
func New(o Options) *Reader {
	if o.CacheBytes == 0 {
		o.CacheBytes = CacheBytesDefault
	}
	r := &Reader{o: o, kick: make(chan struct{}, 1), lookups: make(chan struct{}, lookupsMax)}
	r.histories = map[kafka.TopicIDPartition]*history{}
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r
}

// tickInterval is how often timeouts, the age of items and the rate limit are checked while the cache is in use.
const tickInterval = 250 * time.Millisecond

// Run maintains the cache until ctx is done, and then ends all downloads.
func (r *Reader) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if r.tick() {
			clock.Wait(ctx, r.o.Clock, tickInterval, nil)
			continue
		}
		select {
		case <-r.kick:
		case <-ctx.Done():
		}
	}
	r.mu.Lock()
	r.stop()
	for _, h := range r.histories {
		for _, p := range h.positions {
			r.notify(p) // Its download may never start.
		}
	}
	r.unlockAndWake()
	r.running.Wait()
}

// goDownload runs the download of an item in the background.
func (r *Reader) goDownload(it *item) {
	l := it.location
	r.running.Go(func() { r.download(it, l) })
}
