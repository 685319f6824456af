package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

// withTargetReplicas returns a copy of `all` in which the topics in `wanted` list the replicas that they will have
// once their reassignments complete. `wanted` maps topic names to the requested replication factor.
func withTargetReplicas(ctx context.Context, a *App, all kadm.TopicDetails, wanted map[string]int) (kadm.TopicDetails, error) {
	all = maps.Clone(all)
	var unresolved kadm.TopicsSet
	for name, n := range wanted {
		t := all[name]
		differs := func(p kadm.PartitionDetail) bool { return len(p.Replicas) != n }
		if n > 0 && (ops.MayBeReassigning(t) || slices.ContainsFunc(t.Partitions.Sorted(), differs)) {
			unresolved.Add(name, t.Partitions.Numbers()...)
			t.Partitions = maps.Clone(t.Partitions)
			all[name] = t
		}
	}
	const tries = 5
	err := errors.New("their replicas keep changing; try again")
	for try := 0; try < tries && len(unresolved) > 0; try++ {
		switch failed := learnTargets(ctx, a, unresolved, all); {
		case errors.Is(failed, kerr.ClusterAuthorizationFailed):
			assumeMoves(a, unresolved, all, wanted)
			return all, nil
		case failed != nil:
			err = failed
		}
	}
	if len(unresolved) > 0 {
		return nil, fmt.Errorf("find out which partitions of %s are being reassigned: %w", display.SomeNames(unresolved.Topics()), err)
	}
	return all, nil
}

// learnTargets stores the target replicas of partitions in `all`, and removes those partitions from `unresolved`. A
// reassignment may start or end around the moment of listing, so the same broker is asked for the replicas before
// and after, and an unlisted partition counts only if both agree.
func learnTargets(ctx context.Context, a *App, unresolved kadm.TopicsSet, all kadm.TopicDetails) error {
	cluster, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, a.Client)
	if err != nil {
		return err
	}
	broker := a.Client.Broker(int(cluster.ControllerID))
	before, err := replicasAt(ctx, broker, unresolved.Topics())
	if err != nil {
		return err
	}
	moves, err := ops.ListReassignments(ctx, broker)
	if err != nil {
		return err
	}
	after, err := replicasAt(ctx, broker, unresolved.Topics())
	if err != nil {
		return err
	}
	unresolved.Each(func(topic string, index int32) {
		_, isMoving := moves[topic][index]
		if now := after[topic][index]; isMoving || len(now) > 0 && slices.Equal(now, before[topic][index]) {
			p := all[topic].Partitions[index]
			p.Replicas = moves.Target(topic, index, now)
			all[topic].Partitions[index] = p
			unresolved.Delete(topic, index)
		}
	})
	return nil
}

func replicasAt(ctx context.Context, broker kmsg.Requestor, topics []string) (map[string]map[int32][]int32, error) {
	q := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	answer, err := q.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	replicas := map[string]map[int32][]int32{}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			display.Put(replicas, display.Deref(t.Topic), p.Partition, p.Replicas)
		}
	}
	return replicas, nil
}

// assumeMoves guesses the target replicas for a user who may not list reassignments, and so cannot start any
// either. A partition with more replicas than both the wanted count and its ISR is taken to be in a reassignment.
func assumeMoves(a *App, unresolved kadm.TopicsSet, all kadm.TopicDetails, wanted map[string]int) {
	assumed := 0
	unresolved.Each(func(topic string, index int32) {
		if p := all[topic].Partitions[index]; len(p.Replicas) > max(wanted[topic], len(p.ISR)) {
			p.Replicas = p.Replicas[:wanted[topic]]
			all[topic].Partitions[index] = p
			assumed++
		}
	})
	if assumed > 0 {
		a.Talk("warning: %s more replicas than asked for. Such partitions seem to be in a reassignment, and are left as they "+
			"are. It takes Describe on the cluster to be sure", units.PluralAs(assumed, "partition has", "partitions have"))
	}
}
