package archivesvc

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

// submitPause is the minimum time between two manifest submissions of one broker. Each submission costs a write on
// every controller.
const submitPause = 50 * time.Millisecond

// manifestQueue batches the manifests that are stored but not yet recorded in the metadata, and submits them to the
// controller. It holds at most one manifest per partition.
type manifestQueue struct {
	u    *uploader
	kick chan struct{}

	mu      sync.Mutex
	waiting map[controller.Claim][]meta.Manifest
}

func (o *manifestQueue) add(claim controller.Claim, m meta.Manifest) {
	o.mu.Lock()
	if o.waiting == nil {
		o.waiting = map[controller.Claim][]meta.Manifest{}
	}
	o.waiting[claim] = append(o.waiting[claim], m)
	o.mu.Unlock()
	clock.Signal(o.kick)
}

func (o *manifestQueue) send(ctx context.Context) {
	o.mu.Lock()
	waiting := o.waiting
	o.waiting = nil
	o.mu.Unlock()
	for claim, all := range waiting {
		pause := submitPause
		for some := range slices.Chunk(all, controller.ArchiveStep) {
			err := o.u.s.submit(ctx, controller.OfferManifests{Claim: claim, Manifests: some})
			if err != nil {
				pause = storeBackoffMin
			}
			for _, m := range some {
				o.settle(claim, m, err)
			}
		}
		clock.Signal(o.u.kick)
		o.u.s.wait(ctx, pause, nil)
	}
}

// settle handles the result of submitting the manifest `m`, and frees the partition for its next upload. If the
// controller did not reply and may still accept the manifest, settle queues it again instead, so that nothing is
// uploaded twice.
func (o *manifestQueue) settle(claim controller.Claim, m meta.Manifest, submitErr error) {
	s := o.u.s
	image := s.o.Quorum.Image()
	state, exists := image.Partition(m.ID)
	switch now := image.Manifest(m.ID); {
	case !exists || !ownsClaim(image, claim):
	case now != nil && now.Version == m.Version && now.Random == m.Random && now.Epoch == m.Epoch:
		s.orphans.noteAccepted(now)
		o.u.change(m.ID, func(c *uploadState) { c.noteAccepted() })
	case state.LeaderEpoch != m.Epoch: // The next leader scans for orphaned objects.
	case submitErr != nil:
		why := objects.Errorf(archivecall.Retriable, "the controller has not taken its manifest: %v", submitErr)
		o.u.change(m.ID, func(c *uploadState) { c.noteWaiting(why, s.now()) })
		o.add(claim, m)
		return
	default:
		s.orphans.noteRefused(claim, m)
		why := objects.Errorf(archivecall.Retriable, "the controller has refused its manifest, and it is uploaded again")
		o.u.change(m.ID, func(c *uploadState) { c.fail(why, s.now(), uploadBackoffMax) })
	}
	o.u.change(m.ID, func(c *uploadState) { c.isBusy = false })
}
