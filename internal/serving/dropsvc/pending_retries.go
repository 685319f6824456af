package dropsvc

import (
	"context"
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
)

// checkRetries asks the partition leaders once whether producers have successfully retried the rejected batches. It
// reports whether any pending retry remains.
func (k *Store) checkRetries(ctx context.Context, includeTimedOut bool) (left bool) {
	var answers map[drop.Stream]drop.ProducerState
	k.with(func(b *drop.Tracker) { answers = b.PendingStreams(includeTimedOut) })
	image, byLeader := k.o.Image(), map[kafka.BrokerID][]drop.Stream{}
	for s := range answers {
		state, exists := image.Partition(kafka.TopicIDPartition{TopicID: s.TopicID, Partition: s.Partition})
		switch {
		case !exists || image.Served().TopicByID(s.TopicID) == nil:
			answers[s] = drop.ProducerState{Knowledge: drop.Ended}
		case state.Leader == k.o.Self:
			answers[s] = k.producerStateOf(s)
		case state.Leader != kafka.NoBroker:
			byLeader[state.Leader] = append(byLeader[state.Leader], s)
		}
	}
	askLeader := func(ctx context.Context, leader kafka.BrokerID) ([]drop.ProducerState, error) {
		return ask[[]drop.ProducerState](ctx, k, leader, drop.Call{Streams: byLeader[leader]})
	}
	for leader, o := range askAll(ctx, k.o.Env.Clock, slices.Sorted(maps.Keys(byLeader)), askLeader) {
		if o.err != nil || len(o.answer) != len(byLeader[leader]) {
			continue // This leader's batches stay pending, and reports show them as waiting for a retry.
		}
		for i, s := range byLeader[leader] {
			answers[s] = o.answer[i]
		}
	}
	k.with(func(b *drop.Tracker) {
		b.ResolveRetries(answers, retryCheckInterval, k.o.Settings.RetryTimeout)
		left = b.HasPendingRetries()
	})
	return left
}

// ProducerStates returns what this broker, as partition leader, knows about each producer's committed sequences. It
// serves another broker's drop.Call with Streams set.
func (k *Store) ProducerStates(streams []drop.Stream) []drop.ProducerState {
	list := make([]drop.ProducerState, len(streams))
	for i, s := range streams {
		list[i] = k.producerStateOf(s)
	}
	return list
}

func (k *Store) producerStateOf(s drop.Stream) drop.ProducerState {
	p, _ := k.o.Partition(s.TopicID, s.Partition)
	if p == nil {
		return drop.ProducerState{}
	}
	progress, epoch, leads := p.ProgressOf(s.Producer, s.Epoch)
	if !leads {
		return drop.ProducerState{}
	}
	state := drop.ProducerState{Knowledge: drop.Remembered, Committed: progress.Committed, LeaderEpoch: epoch,
		Open: !progress.HasMore && p.Admits() == kafka.ErrNone}
	switch {
	case k.o.Faults.Plants(k.o.Faults.RetriesUnseen):
		state.Committed = kafka.NoSequence
	case progress.Epoch > s.Epoch:
		state.Knowledge = drop.Ended
	case progress.MayBeForgotten:
		state.Knowledge = drop.Forgotten
	}
	return state
}
