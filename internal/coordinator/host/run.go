package host

import (
	"context"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// Start begins the work, until Close. When it returns, every partition that is led here
// is at least loading: who asks then is told to wait, not that there is nothing.
func (h *Host[M, A]) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	h.stop = cancel
	h.startLoads(ctx, h.reconcile())
	h.Reconciled() // the partitions may have moved meanwhile
	h.group.Go(func() { h.run(ctx) })
}

// Close ends the work. Whoever waits is told to find the coordinator again.
func (h *Host[M, A]) Close() {
	if h.stop != nil {
		h.stop()
	}
	h.group.Wait()
	for _, s := range h.shards.Swap(&shards[M, A]{}).led {
		s.drop("the broker is stopping")
	}
}

// run is the only goroutine that makes shards, moves their time on and releases
// what the high watermark has passed.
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
		// What came due between the look and the arming has poked already or is
		// seen here.
		for _, s := range h.Shards() {
			h.alarm(s.due.Load())
		}
	}
}

// startLoads replays partitions in the background, and then waits for the metadata to be current.
func (h *Host[M, A]) startLoads(ctx context.Context, made []*Shard[M, A]) {
	for _, s := range made {
		h.group.Go(func() {
			s.runLoad(ctx)
			for s.Active() && ctx.Err() == nil {
				limited, cancel := context.WithTimeout(ctx, currentWait)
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

// runLoad takes its turn only when it has no replica to wait for, so that it holds up no other partition.
func (s *Shard[M, A]) runLoad(ctx context.Context) {
	_ = s.AwaitCommitted(ctx, s.load.end) // the end of ctx is seen below, and that of the epoch by the first step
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

// AwaitCommitted waits until the high watermark has reached end, in the shard's epoch.
func (s *Shard[M, A]) AwaitCommitted(ctx context.Context, end kafka.Offset) error {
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
	// currentWait bounds an attempt to learn what is committed.
	currentWait = 10 * time.Second
	// currentPause is how long a look at the metadata waits for the next.
	currentPause = 20 * time.Millisecond
)

// AwaitCurrent waits until the metadata here holds everything that was committed
// before the call. Only then is a topic that it does not know one that is gone.
func (h *Host[M, A]) AwaitCurrent(ctx context.Context) error {
	if h.o.Submit == nil {
		return nil
	}
	reply, err := h.o.Submit(ctx, controller.Confirm())
	if err != nil {
		return err
	}
	for h.o.Image().Offset() < reply.Offset {
		if !clock.Wait(ctx, h.o.Clock, currentPause, nil) {
			return ctx.Err()
		}
	}
	return nil
}
