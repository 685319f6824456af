package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/trial/ackfile"
)

// retentionAfterRun is how long the topic keeps a run's records after the run has ended, so that --check can read
// them.
const retentionAfterRun = 7 * 24 * time.Hour

// prepare finds or creates the topic to write to, and warns if its layout leaves brokers or replication untested.
func (a *app) prepare(ctx context.Context, adm *kadm.Client, name string) (kadm.TopicDetail, error) {
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout+a.wait)
	defer cancel()
	find := a.create
	if a.topic.Existing != "" {
		find = a.findExisting
	}
	m, err := find(ctx, adm, name)
	if err != nil {
		return kadm.TopicDetail{}, err
	}
	topic := m.Topics[name]
	if idle := withoutLeader(m.Brokers, topic); len(idle) > 0 {
		a.Talk("warning: %s not the leader of any partition of the topic, and so hardly tested", display.AreText(idle))
	}
	if behind := outOfSync(m.Brokers, topic); len(behind) > 0 {
		a.Talk("warning: %s down or out of sync, so stopping another broker may stop the writes", display.AreText(behind))
	}
	if topic.Partitions.NumReplicas() == 1 && len(m.Brokers) > 1 {
		a.Talk("warning: each partition has a single replica, so replication is not tested; -r 3 gives a new topic three")
	}
	return topic, nil
}

func (a *app) findExisting(ctx context.Context, adm *kadm.Client, name string) (kadm.Metadata, error) {
	m, err := adm.Metadata(ctx, name)
	if err != nil {
		return m, err
	}
	switch topic := m.Topics[name]; {
	case topic.Err != nil:
		return m, fmt.Errorf("topic %s: %w", name, topic.Err)
	case topic.IsInternal:
		return m, failure.Usagef("topic %s belongs to the brokers; choose another one", name)
	case len(topic.Partitions) > ackfile.PartitionsMax:
		return m, failure.Usagef("topic %s has %d partitions, and verify takes at most %d",
			name, len(topic.Partitions), ackfile.PartitionsMax)
	}
	return m, nil
}

// create creates the topic with the cluster's normal replica placement. Unless --partitions was given, it then adds
// a partition for each broker that leads none.
func (a *app) create(ctx context.Context, adm *kadm.Client, name string) (kadm.Metadata, error) {
	m, err := adm.BrokerMetadata(ctx)
	if err != nil {
		return m, err
	}
	count := int(a.partitions)
	if count == 0 {
		count = max(1, min(len(m.Brokers), ackfile.PartitionsMax))
	}
	answer, err := adm.CreateTopic(ctx, int32(count), a.replicas, a.topicSettings(), name)
	switch {
	case errors.Is(err, kerr.TopicAlreadyExists):
		return m, failure.WithFix(fmt.Errorf("topic %s exists already, and verify writes only to a topic of its own", name),
			"Choose another name. If its consumers may get test records: `%s`.",
			shell.Holdfast("verify").With("--existing-topic", name).With(a.ClusterFlags()...))
	case answer.Err != nil:
		return m, a.ExplainTestTopic(answer, "create,write,read,describe-configs", cmp.Or(a.topic.New, "holdfast-verify-*"))
	case err != nil:
		return m, fmt.Errorf("create topic %s: %w", name, err)
	}
	a.Talk("created topic %s", display.Clean(name))
	if m, err = a.awaitLeaders(ctx, adm, name, count); err != nil {
		return m, err
	}
	more := assignments(m.Brokers, m.Topics[name])
	if a.partitions != 0 || len(more) == 0 || count+len(more) > ackfile.PartitionsMax {
		return m, nil
	}
	if err := a.addPartitions(ctx, name, count, more); err != nil {
		a.Talk("warning: partitions for the brokers that lead none cannot be added: %v", err)
		return m, nil
	}
	return a.awaitLeaders(ctx, adm, name, count+len(more))
}

// topicSettings returns the configs of the new topic, which stop retention from deleting the run's records.
// Durability settings are left at the cluster's defaults, because those are under test.
func (a *app) topicSettings() map[string]*string {
	settings := map[string]*string{
		"cleanup.policy": kadm.StringPtr("delete"), "retention.bytes": kadm.StringPtr("-1"),
		"retention.ms": kadm.StringPtr(strconv.FormatInt(a.duration.Milliseconds()+retentionAfterRun.Milliseconds(), 10)),
	}
	return a.topic.SettingsOver(settings)
}

// batchLimit returns the topic's max.message.bytes, or 0 if it cannot be fetched. A run does not require permission
// to describe configs.
func (a *app) batchLimit(ctx context.Context, name string) int64 {
	const key = "max.message.bytes"
	if limit, err := strconv.ParseInt(display.Deref(a.topicSettings()[key]), 10, 64); err == nil {
		return limit // Use the value from --set, because the broker that would be asked may not know the new topic yet.
	}
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	for _, said := range ops.TopicSettings(ctx, a.Client, []string{name}, key) {
		if limit, told := display.NumberOf(said, key); told {
			return limit
		}
	}
	return 0
}

// awaitLeaders waits until the topic has at least `count` partitions, each with a leader.
func (a *app) awaitLeaders(ctx context.Context, adm *kadm.Client, name string, count int) (kadm.Metadata, error) {
	for {
		m, err := adm.Metadata(ctx, name)
		if _, refused := errors.AsType[*kadm.AuthError](err); refused {
			return m, fmt.Errorf("describe topic %s: %w", name, err)
		}
		partitions := m.Topics[name].Partitions.Sorted()
		led := !slices.ContainsFunc(partitions, func(p kadm.PartitionDetail) bool { return p.Leader < 0 })
		if err == nil && len(partitions) >= count && led {
			return m, nil
		}
		t := a.Streams.Clock.NewTimer(ops.HealthEvery)
		select {
		case <-t.C():
		case <-ctx.Done():
			t.Stop()
			return m, fmt.Errorf("wait for the leaders of topic %s: %w", name, display.CmpOr(err, ctx.Err()))
		}
	}
}

func (a *app) addPartitions(ctx context.Context, name string, count int, more [][]int32) error {
	topic := kmsg.CreatePartitionsRequestTopic{Topic: name, Count: int32(count + len(more))}
	for _, replicas := range more {
		topic.Assignment = append(topic.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: replicas})
	}
	request := kmsg.NewPtrCreatePartitionsRequest()
	request.Topics = append(request.Topics, topic)
	answer, err := request.RequestWith(ctx, a.Client)
	if err != nil {
		return err
	}
	for _, t := range answer.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return errors.New(display.Detailed(err, display.Deref(t.ErrorMessage)))
		}
	}
	return nil
}

// withoutLeader returns the brokers that lead no partition of the topic.
func withoutLeader(brokers kadm.BrokerDetails, topic kadm.TopicDetail) []int32 {
	ids := brokers.NodeIDs()
	for _, p := range topic.Partitions {
		ids = slices.DeleteFunc(ids, func(id int32) bool { return id == p.Leader })
	}
	return ids
}

// outOfSync returns the brokers with a replica of the topic that are down or not in its ISR.
func outOfSync(brokers kadm.BrokerDetails, topic kadm.TopicDetail) (ids []int32) {
	live := brokers.NodeIDs()
	for _, p := range topic.Partitions {
		for _, id := range p.Replicas {
			if !slices.Contains(live, id) || !slices.Contains(p.ISR, id) {
				ids = append(ids, id)
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// assignments returns the replicas of one additional partition for each broker that leads none. The followers are
// the next brokers in the list, preferring those in other racks.
func assignments(brokers kadm.BrokerDetails, topic kadm.TopicDetail) (more [][]int32) {
	idle, factor := withoutLeader(brokers, topic), topic.Partitions.NumReplicas()
	if factor > len(brokers) { // Too few brokers are up for the replication factor.
		return nil
	}
	for i, leader := range brokers {
		if !slices.Contains(idle, leader.NodeID) {
			continue
		}
		var replicas []int32
		racks := map[string]bool{}
		for rest := slices.Concat(brokers[i:], brokers[:i]); len(replicas) < factor; {
			next := max(0, slices.IndexFunc(rest, func(b kadm.BrokerDetail) bool { return !racks[display.Deref(b.Rack)] }))
			racks[display.Deref(rest[next].Rack)] = true
			replicas = append(replicas, rest[next].NodeID)
			rest = slices.Delete(rest, next, next+1)
		}
		more = append(more, replicas)
	}
	return more
}
