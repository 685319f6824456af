package broker

import (
	"context"
	"errors"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
)

// noteStarved takes down that a replica here follows and has no space for what it is
// sent. Its leader would wait for it until it counts as slow, and every write with it.
// It never waits.
func (b *Broker) noteStarved(p *partition.Partition) {
	b.mu.Lock()
	fresh := b.mu.last != nil
	if fresh {
		state, ok := b.mu.begun.Partition(p.ID())
		fresh = ok && state.InSync(b.o.Self) && state.Leader != b.o.Self
	}
	if fresh {
		b.mu.starved[p.ID()] = struct{}{}
	}
	b.mu.Unlock()
	if fresh {
		b.proposals.poke() // the same goroutine tells
	}
}

// noteClosed takes down that an in-sync replica's log has failed, or does not open for want of permission,
// file descriptors or space. While it leads nobody can write.
func (b *Broker) noteClosed(id kafka.TopicIDPartition, state meta.Partition, err error) {
	if errors.Is(err, datadir.ErrBusy) || !state.InSync(b.o.Self) || len(state.ISR) < 2 || b.o.Controller == nil {
		return
	}
	b.mu.Lock()
	b.mu.closed[id] = struct{}{}
	b.mu.Unlock()
	b.proposals.poke() // the same goroutine tells
}

// leaveISRs asks the controller to take such replicas out of the in-sync ones. What fails is
// not tried again: the next records that they refuse do that, or the next attempt to open.
func (b *Broker) leaveISRs(ctx context.Context) {
	b.leaveISR(ctx, b.mu.starved, false, "the disk is full: followers on this broker have left the ISR, and return by themselves when there is space")
	b.leaveISR(ctx, b.mu.closed, true, "logs cannot be opened or have failed: their replicas leave the ISR, and others lead")
}

func (b *Broker) leaveISR(ctx context.Context, which map[kafka.TopicIDPartition]struct{}, closed bool, why string) {
	b.mu.Lock()
	list := make([]kafka.TopicIDPartition, 0, len(which))
	for id := range which {
		list = append(list, id)
	}
	clear(which)
	b.mu.Unlock()
	epoch := b.o.Epoch()
	if len(list) == 0 || epoch < 0 {
		return
	}
	slices.SortFunc(list, compareIDs)
	limited, cancel := context.WithTimeout(ctx, proposalTimeout)
	defer cancel()
	if _, err := b.o.Controller.Submit(limited, controller.LeaveISR{Broker: b.o.Self, Epoch: epoch, Replicas: list, Closed: closed}); err != nil {
		b.o.Log.Warn("replicas here cannot follow or lead, and the controller has not been told yet", "replicas", len(list), "error", err)
		return
	}
	b.o.Log.Warn(why, "replicas", len(list))
}
