package coordruntime

import (
	"context"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// Start runs the host in the background until Close is called. When Start returns, every partition that this broker
// leads is at least loading, so clients get COORDINATOR_LOAD_IN_PROGRESS rather than NOT_COORDINATOR.
func (h *Host[M, A]) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	h.stop = cancel
	h.startLoads(ctx, h.reconcile())
	h.Reconciled() // leadership may have changed since the reconcile above
	h.group.Go(func() { h.run(ctx) })
}

// Close stops the host and drops all shards. Waiting callers get NOT_COORDINATOR.
func (h *Host[M, A]) Close() {
	if h.stop != nil {
		h.stop()
	}
	h.group.Wait()
	for _, s := range h.shards.Swap(&shards[M, A]{}).led {
		s.drop("the broker is stopping")
	}
}

// run is the host's main goroutine. After Start, it alone creates shards and fires their timers, and it releases
// replies and actions when the high watermark advances.
func (h *Host[M, A]) run(ctx context.Context) {
	t := h.o.Clock.NewTimer(0)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-h.kick:
		case <-t.C():
		}
		made, next := h.work()
		h.startLoads(ctx, made)
		t.Reset(next)
		// A shard's deadline may have moved up while the timer was being set. Either the shard has already woken
		// this goroutine, or this loop sees the new deadline.
		for _, s := range h.Shards() {
			h.wakeBy(s.due.Load())
		}
	}
}

// startLoads starts a goroutine for each new shard. The goroutine replays the partition, waits until the local
// metadata is current, and then calls MetadataIsCurrent.
func (h *Host[M, A]) startLoads(ctx context.Context, made []*Shard[M, A]) {
	for _, s := range made {
		h.group.Go(func() {
			s.runLoad(ctx)
			for s.Active() && ctx.Err() == nil {
				limited, cancel := context.WithTimeout(ctx, confirmTimeout)
				err := h.AwaitCurrent(limited)
				cancel()
				if err == nil {
					s.MetadataIsCurrent()
					return
				}
				clock.Wait(ctx, h.o.Clock, time.Second, nil)
			}
		})
	}
}

// runLoad loads the shard. It waits for the log to be committed before it takes one of the limited load slots, so
// that a partition with slow replicas does not delay other partitions.
func (s *Shard[M, A]) runLoad(ctx context.Context) {
	// The error can be ignored: a cancelled ctx is detected below, and the first loadStep detects the end of the
	// leader epoch.
	_ = s.awaitCommitted(ctx, s.load.end)
	select {
	case s.h.loads <- struct{}{}:
	case <-ctx.Done():
		return
	}
	defer func() { <-s.h.loads }()
	for ended := false; !ended && ctx.Err() == nil; {
		ended = s.loadStep()
	}
}

// awaitCommitted blocks until the high watermark has reached the offset `end`. It returns an error if ctx is done
// or the shard's leader epoch ends first.
func (s *Shard[M, A]) awaitCommitted(ctx context.Context, end kafka.Offset) error {
	for end > 0 {
		moved := make(chan struct{})
		w := purgatory.New(1, func() { close(moved) })
		if !s.part.AwaitData(end-1, w) {
			break
		}
		select {
		case <-moved:
		case <-ctx.Done():
			w.Finish()
			return ctx.Err()
		}
	}
	if o := s.part.Offsets(); !o.Leading || o.Epoch != s.epoch || o.HighWatermark < end {
		return kafka.ErrNotLeaderOrFollower
	}
	return nil
}

const (
	// confirmTimeout limits one attempt to bring the local metadata up to date with the controller.
	confirmTimeout = 10 * time.Second
	// metadataPollInterval is how often AwaitCurrent checks whether the local metadata has caught up.
	metadataPollInterval = 20 * time.Millisecond
)

// AwaitCurrent blocks until the local metadata contains everything that the controller had committed before the
// call. Only then is a topic that the metadata lacks known to be deleted.
func (h *Host[M, A]) AwaitCurrent(ctx context.Context) error {
	if h.o.Submit == nil {
		return nil
	}
	reply, err := h.o.Submit(ctx, controller.Confirm())
	if err != nil {
		return err
	}
	for h.o.Image().Offset() < reply.Offset {
		if !clock.Wait(ctx, h.o.Clock, metadataPollInterval, nil) {
			return ctx.Err()
		}
	}
	return nil
}
