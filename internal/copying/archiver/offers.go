package archiver

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
)

const (
	// offerPause is the least time between two commands of one broker: each is a write on every controller.
	offerPause = 50 * time.Millisecond
	// collectAfter is a number of uploads, which leave 16 KB of garbage each. Go would let that grow as large as all that 10,000
	// partitions take.
	collectAfter = 1000
)

// offers are manifests that are stored, and that the metadata does not name yet. There is one for a partition at most.
type offers struct {
	u           *uploader
	kick        chan struct{}
	uncollected int // of its goroutine

	mu      sync.Mutex
	waiting map[controller.Claim][]meta.Manifest
}

func (o *offers) add(claim controller.Claim, m meta.Manifest) {
	o.mu.Lock()
	if o.waiting == nil {
		o.waiting = map[controller.Claim][]meta.Manifest{}
	}
	o.waiting[claim] = append(o.waiting[claim], m)
	o.mu.Unlock()
	clock.Signal(o.kick)
}

func (o *offers) send(ctx context.Context) {
	o.mu.Lock()
	waiting := o.waiting
	o.waiting = nil
	o.mu.Unlock()
	for claim, all := range waiting {
		for some := range slices.Chunk(all, controller.ArchiveStep) {
			o.settle(some, o.u.s.submit(ctx, controller.OfferManifests{Claim: claim, Manifests: some}))
			if o.uncollected += len(some); o.uncollected >= collectAfter {
				o.uncollected = 0
				runtime.GC()
			}
		}
		clock.Signal(o.u.kick)
		o.u.s.wait(ctx, offerPause, nil)
	}
}

// settle frees the partitions. One whose manifest was not accepted is uploaded again, and what it has stored is garbage.
func (o *offers) settle(offered []meta.Manifest, err error) {
	s := o.u.s
	if err != nil {
		s.o.Log.Debug("manifests were not accepted, and their partitions are uploaded again", "error", err)
	}
	image := s.o.Quorum.Image()
	for _, m := range offered {
		var retryAt time.Time
		if now := image.Manifest(m.ID); now == nil || *now != m {
			retryAt = s.now().Add(retryFirst)
		}
		o.u.change(m.ID, func(c *course) { *c = course{want: c.want, retryAt: retryAt} })
	}
}
