package moveback

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// step stores a phase for topics in the attempts that they were seen in.
func (w Way) step(ctx context.Context, step mirrorcall.ReturnStep, topics []mirrorcall.Topic, ends returnedEnds) error {
	for _, t := range topics {
		step.Topics = append(step.Topics, mirrorcall.ReturnedTopic{ID: t.ID, Attempt: t.Back.Attempt, Ends: ends[t.Name]})
	}
	return w.store(ctx, step)
}

func (w Way) store(ctx context.Context, step mirrorcall.ReturnStep) error {
	if err := w.Link.StepBack(ctx, step); err != nil {
		return failure.WithFix(err, "`%s` shows the state of the topics. The command can be run again.", cutover.StatusCommand(w.Link.Name))
	}
	return nil
}

// current is a topic as a later status has it.
func current(status mirrorcall.Status, t mirrorcall.Topic) (mirrorcall.Topic, error) {
	i := slices.IndexFunc(status.Topics, func(x mirrorcall.Topic) bool { return x.ID == t.ID })
	if i < 0 {
		return t, failure.WithFix(fmt.Errorf("topic %s was deleted meanwhile", t.Name), "Run the command again for the others.")
	}
	return status.Topics[i], nil
}

// checkAttempts fails if the attempt in which topics were closed has been given up. A broker that is behind tells an earlier one.
func checkAttempts(status mirrorcall.Status, closed []mirrorcall.Topic) error {
	for _, t := range closed {
		now, err := current(status, t)
		if err != nil {
			return err
		}
		if now.Back.Attempt > t.Back.Attempt || now.Back.Attempt == t.Back.Attempt && !now.Back.IsClosed() {
			return failure.WithFix(fmt.Errorf("somebody has given up the way back of topic %s meanwhile", t.Name),
				"Start no client at the source. `%s` shows the state of the topics.", cutover.StatusCommand(status.Name))
		}
	}
	return nil
}

// leaders has the leader of each partition of some topics, once all have heard of the topics' phases. Else it says who has not.
func (w Way) leaders(ctx context.Context, topics []mirrorcall.Topic) (list []admin.PartitionStatus, waits string, _ error) {
	doors, err := ops.ListDoors(ctx, w.Link.Conn)
	if err != nil {
		return nil, "", err
	}
	all, _ := ops.ReplicaStatuses(ctx, doors, namesOf(topics)) // who is silent leads nothing
	found := map[kafka.TopicPartition]admin.PartitionStatus{}
	for _, replicas := range all {
		for _, p := range replicas {
			at := kafka.TopicPartition{Topic: p.Topic, Partition: p.Index}
			if other, has := found[at]; p.Leading && (!has || other.LeaderEpoch < p.LeaderEpoch) {
				found[at] = p
			}
		}
	}
	for _, t := range topics {
		for i, epoch := range t.Back.Epochs {
			at := kafka.TopicPartition{Topic: t.Name, Partition: kafka.PartitionIndex(i)}
			p, told := found[at]
			if !told || p.LeaderEpoch < epoch || p.Suspended {
				return nil, fmt.Sprintf("%s has no leader here that has heard of the change", at), nil
			}
			list = append(list, p)
		}
	}
	return list, "", nil
}

// drained are the ends of closed topics, once every record in them is committed or aborted. Else it says what they wait for.
func (w Way) drained(ctx context.Context, closed []mirrorcall.Topic) (ends source.Offsets, waits string, _ error) {
	leaders, waits, err := w.leaders(ctx, closed)
	ends = source.Offsets{}
	for _, p := range leaders {
		switch at := (kafka.TopicPartition{Topic: p.Topic, Partition: p.Index}); {
		case p.HighWatermark < p.LogEnd:
			return nil, fmt.Sprintf("%s has records that its replicas have not stored yet", at), nil
		case p.LastStable < p.HighWatermark:
			return nil, fmt.Sprintf("%s has an open transaction from offset %d on", at, p.LastStable), nil
		}
		ends[p.Topic] = append(ends[p.Topic], p.LogEnd)
	}
	return ends, waits, err
}
