package failbacksteps

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// step stores a new failback phase for the topics. It names the attempt in which each topic was seen, so that a
// late step changes nothing.
func (w Failback) step(ctx context.Context, step mirrorcall.FailbackStep, topics []mirrorcall.Topic, ends failbackEnds) error {
	for _, t := range topics {
		step.Topics = append(step.Topics, mirrorcall.FailbackTopic{ID: t.ID, Attempt: t.Failback.Attempt, Ends: ends[t.Name]})
	}
	return w.store(ctx, step)
}

func (w Failback) store(ctx context.Context, step mirrorcall.FailbackStep) error {
	if err := w.Link.StoreFailbackStep(ctx, step); err != nil {
		return failure.WithFix(err, "`%s` shows the state of the topics. The command can be run again.", cutover.StatusCommand(w.Link.Name))
	}
	return nil
}

// current returns the topic t as it appears in a newer status. It fails if the topic was deleted.
func current(status mirrorcall.Status, t mirrorcall.Topic) (mirrorcall.Topic, error) {
	i := slices.IndexFunc(status.Topics, func(x mirrorcall.Topic) bool { return x.ID == t.ID })
	if i < 0 {
		return t, failure.WithFix(fmt.Errorf("topic %s was deleted meanwhile", t.Name), "Run the command again for the others.")
	}
	return status.Topics[i], nil
}

// checkAttempts returns an error if the failback attempt in which the topics were closed has been aborted. An
// earlier attempt in the status is no error, because the broker's metadata may lag.
func checkAttempts(status mirrorcall.Status, closed []mirrorcall.Topic) error {
	for _, t := range closed {
		now, err := current(status, t)
		if err != nil {
			return err
		}
		if now.Failback.Attempt > t.Failback.Attempt || now.Failback.Attempt == t.Failback.Attempt && !now.Failback.IsClosed() {
			return failure.WithFix(fmt.Errorf("somebody has cancelled the failback of topic %s meanwhile", t.Name),
				"Start no client at the source. `%s` shows the state of the topics.", cutover.StatusCommand(status.Name))
		}
	}
	return nil
}

// leaders returns the leader's status for each partition of the topics, once all leaders know the topics' failback
// phase. Otherwise `waits` names a partition whose leader does not know it yet.
func (w Failback) leaders(ctx context.Context, topics []mirrorcall.Topic) (list []report.PartitionStatus, waits string, _ error) {
	endpoints, err := ops.ListAdminEndpoints(ctx, w.Link.Conn)
	if err != nil {
		return nil, "", err
	}
	all, _ := ops.ReplicaStatuses(ctx, endpoints, namesOf(topics)) // a broker that does not reply counts as leading no partition
	found := map[kafka.TopicPartition]report.PartitionStatus{}
	for _, replicas := range all {
		for _, p := range replicas.Partitions {
			at := kafka.TopicPartition{Topic: p.Topic, Partition: p.Index}
			if other, has := found[at]; p.Leading && (!has || other.LeaderEpoch < p.LeaderEpoch) {
				found[at] = p
			}
		}
	}
	for _, t := range topics {
		for i, epoch := range t.Failback.Epochs {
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

// drained returns the log end offsets of the closed topics, once every record in them is committed or aborted.
// Otherwise `waits` says what is still outstanding.
func (w Failback) drained(ctx context.Context, closed []mirrorcall.Topic) (ends mirrorsource.Offsets, waits string, _ error) {
	leaders, waits, err := w.leaders(ctx, closed)
	ends = mirrorsource.Offsets{}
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
