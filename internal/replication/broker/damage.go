package broker

import (
	"context"
	"errors"
	"maps"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
)

// noteOpened looks whether a log that was opened has lost its tail, or may have.
func (b *Broker) noteOpened(p *partition.Partition, state meta.Partition) {
	if b.o.Controller == nil {
		return
	}
	err := DetectLoss(b.o.Self, p, state, b.o.Dir.MayLack(p.ID()))
	b.mu.Lock()
	b.mu.damaged.NoteOpened(p.ID(), state, err)
	b.mu.Unlock()
	b.announce(p, err)
}

// announce logs what a replica lacks, if anything, and has the controller told.
func (b *Broker) announce(p *partition.Partition, err *LostError) {
	if err == nil {
		return
	}
	if err.HighWatermark == kafka.NoOffset {
		b.o.Log.Warn("a replica may be missing records, and copies them from the leader", "topic", p.Topic(),
			"partition", p.ID().Partition, "cause", err)
	} else {
		b.o.Log.Error("a replica has lost records", "topic", p.Topic(), "partition", p.ID().Partition, "error", err)
	}
	b.proposals.poke() // the same goroutine tells
}

// noteMissed takes down that a follower here lacks committed records. It never waits.
func (b *Broker) noteMissed(p *partition.Partition, below kafka.Offset) {
	_, state, ok := b.stateOf(p.ID())
	if !ok {
		return
	}
	b.mu.Lock()
	err := b.mu.damaged.NoteMissed(b.o.Self, p, state, below)
	b.mu.Unlock()
	b.announce(p, err)
}

// noteFailed keeps why a log did not open. One that is damaged is made anew where another
// replica leads.
func (b *Broker) noteFailed(id kafka.TopicIDPartition, state meta.Partition, err error) {
	b.mu.Lock()
	b.mu.failed[id] = err
	damaged := b.o.Controller != nil && b.mu.damaged.NoteOpenFailed(b.o.Self, id, state, b.mu.begun, err)
	b.mu.Unlock()
	if !damaged {
		b.noteClosed(id, state, err)
		return
	}
	b.proposals.poke()
}

func (b *Broker) staysClosed(id kafka.TopicIDPartition, state meta.Partition) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.damaged.StayClosed(b.o.Self, id, state)
}

func (b *Broker) mayNotLead(id kafka.TopicIDPartition, state meta.Partition, image *meta.Image) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.damaged.MayNotLead(id, state, image)
}

// Damaged lists the replicas here that have lost records and are not whole again,
// with what is wrong.
func (b *Broker) Damaged() map[kafka.TopicIDPartition]error {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := make(map[kafka.TopicIDPartition]error, len(b.mu.damaged))
	for id, d := range b.mu.damaged {
		out[id] = d.err
	}
	return out
}

// Offline lists the replicas here that take nothing any more, with the reasons: logs
// that did not open or have failed, and logs that a leader wanted to be cut below
// their high watermark.
func (b *Broker) Offline() map[kafka.TopicIDPartition]error {
	out := b.Failed()
	for _, p := range b.Partitions() {
		if err := p.Err(); err != nil {
			out[p.ID()] = err
		}
	}
	return out
}

// untold is a report of the damage that the controller does not know of.
func (b *Broker) untold() controller.ReportLost {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.damaged.Report()
}

// IsWhole reports whether every log that belongs here is open, and the controller knows of
// everything that is missing in one.
func (b *Broker) IsWhole() bool {
	report := b.untold()
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.last != nil && len(b.mu.failed)+report.Count() == 0
}

// reportDamage tells the controller of all damage, and tries until it has taken
// the report or ctx ends.
func (b *Broker) reportDamage(ctx context.Context) {
	for b.tellDamage(ctx) {
		b.pause(ctx, proposalPause)
	}
}

// tellDamage tells the controller once. It reports whether there is something left
// to tell.
func (b *Broker) tellDamage(ctx context.Context) (again bool) {
	report := b.untold()
	if report.Count() == 0 || b.o.Controller == nil || ctx.Err() != nil {
		return false
	}
	if report.Broker, report.Epoch = b.o.Self, b.o.Epoch(); report.Epoch < 0 {
		return true
	}
	limited, cancel := context.WithTimeout(ctx, proposalTimeout)
	defer cancel()
	reply, err := b.o.Controller.Submit(limited, report)
	if err != nil {
		b.o.Log.Warn("cannot tell the controller which replicas have lost records; trying again", "replicas", report.Count(), "error", err)
		return true
	}
	if err := b.lowerHighWatermarks(report.Short); err != nil {
		b.o.Log.Warn("cannot note that losses were reported; the next start may report them again", "error", err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.againLocked(b.mu.damaged.NoteReported(report, reply.Offset))
	b.poke()
	return false
}

// repairAll makes the replicas anew whose logs do not open and that are marked as lost: they
// begin with nothing, and fetch everything from their leaders. Those that are in sync again
// are well.
func (b *Broker) repairAll(ctx context.Context, image *meta.Image, changed map[kafka.TopicID]struct{}) {
	b.mu.Lock()
	before := slices.Collect(maps.Keys(b.mu.damaged))
	ready, news := b.mu.damaged.Reconcile(b.o.Self, image)
	// A replica that may lead again needs an assignment, even if the controller has not changed its partition.
	well := slices.DeleteFunc(before, func(id kafka.TopicIDPartition) bool { return b.mu.damaged[id] != nil })
	for _, id := range well {
		b.mu.due.partitions[id] = struct{}{}
	}
	b.mu.Unlock()
	if len(well) > 0 {
		b.poke()
	}
	if news {
		b.proposals.poke()
	}
	for _, id := range ready {
		b.repair(ctx, image, id)
		changed[id.TopicID] = struct{}{}
	}
}

// findLeaders asks, for the replicas that are to be made anew, whether their leaders have
// their logs.
func (b *Broker) findLeaders(ctx context.Context) {
	for _, id := range b.unserved() {
		_, state, ok := b.stateOf(id)
		if !ok {
			continue
		}
		_, _, err := b.o.Followers.Copy(ctx, state.Leader, id, 0, 1)
		if err != nil && !errors.Is(err, kafka.ErrOffsetOutOfRange) {
			continue // in a second it is asked again
		}
		b.mu.Lock()
		b.mu.damaged.NoteLeaderReady(id, state.LeaderEpoch)
		b.againLocked([]kafka.TopicIDPartition{id})
		b.mu.Unlock()
		b.poke()
	}
}

func (b *Broker) unserved() []kafka.TopicIDPartition {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.damaged.AwaitingLeader(b.o.Self, b.mu.begun)
}

// repair sets a log aside that does not open, so that an empty one is opened next.
func (b *Broker) repair(ctx context.Context, image *meta.Image, id kafka.TopicIDPartition) {
	t := image.TopicByID(id.TopicID)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeLimit)
	defer cancel()
	err := b.o.Dir.Remove(ctx, []datadir.Removal{{Topic: t.Dir(), ID: id, Keep: true}})
	b.setAsideSince.Store(true)
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		b.mu.failed[id] = err
		b.o.Log.Error("cannot set a damaged log aside", "topic", t.Name, "partition", id.Partition, "error", err)
		return
	}
	b.o.Log.Warn("a log that cannot be opened was set aside, and the replica fetches everything from its leader",
		"topic", t.Name, "partition", id.Partition, "error", b.mu.damaged[id].err)
	b.mu.damaged.NoteEmptied(id)
	delete(b.mu.failed, id)
}
