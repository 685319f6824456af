package compat

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type partitionState = kmsg.DescribeTopicPartitionsResponseTopicPartition

// description holds everything that --describe fetches about one topic.
type description struct {
	name          string
	id            [16]byte
	partitions    []partitionState
	configs       []kadm.Config
	reassignments map[int32]kadm.ListPartitionReassignmentsResponse
}

func (c *topicsCall) describe(ctx context.Context) error {
	pageSize, err := c.line.Int("partition-size-limit-per-response", 2000)
	if err != nil {
		return err
	}
	found, err := c.described(ctx)
	if err != nil {
		return err
	}
	for _, topic := range found {
		d := description{name: nameOf(topic), id: topic.TopicID}
		err := c.retry(ctx, func(ctx context.Context) error {
			if err := c.fetchPartitions(ctx, &d, max(pageSize, 1)); err != nil {
				return err
			}
			return cmp.Or(c.fetchConfigs(ctx, &d), c.fetchReassignments(ctx, &d))
		})
		if err != nil {
			return err
		}
		if err := c.print("%s", c.show(d)); err != nil {
			return err
		}
	}
	return nil
}

// described returns the topics to describe. --topic-id takes precedence over --topic.
func (c *topicsCall) described(ctx context.Context) ([]kmsg.MetadataResponseTopic, error) {
	if !c.line.Has("topic-id") {
		return c.existing(ctx)
	}
	id := c.line.Value("topic-id")
	found, err := c.matching(ctx)
	found = slices.DeleteFunc(found, func(t kmsg.MetadataResponseTopic) bool { return uuidText(t.TopicID) != id })
	if err == nil && len(found) == 0 && !c.line.Has("if-exists") {
		return nil, kafkaError{kerr.UnknownTopicID, fmt.Sprintf("TopicId '%s' does not exist as expected", id)}
	}
	return found, err
}

func uuidText(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

func (c *topicsCall) fetchPartitions(ctx context.Context, d *description, pageSize int32) error {
	q := kmsg.NewPtrDescribeTopicPartitionsRequest()
	q.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: d.name}}
	q.ResponsePartitionLimit = pageSize
	d.partitions = nil
	for {
		answer, err := q.RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		for _, t := range answer.Topics {
			if err := errorForCode(t.ErrorCode, nil); err != nil {
				return err
			}
			d.partitions = append(d.partitions, t.Partitions...)
		}
		if answer.NextCursor == nil {
			slices.SortFunc(d.partitions, func(a, b partitionState) int { return cmp.Compare(a.Partition, b.Partition) })
			return nil
		}
		q.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: d.name, Partition: answer.NextCursor.Partition}
	}
}

func (c *topicsCall) fetchConfigs(ctx context.Context, d *description) error {
	all, err := kadm.NewClient(c.client).DescribeTopicConfigs(ctx, d.name)
	for _, topic := range all {
		d.configs, err = topic.Configs, cmp.Or(err, topic.Err)
	}
	return err
}

func (c *topicsCall) fetchReassignments(ctx context.Context, d *description) error {
	var asked kadm.TopicsSet
	for _, p := range d.partitions {
		asked.Add(d.name, p.Partition)
	}
	all, err := kadm.NewClient(c.client).ListPartitionReassignments(ctx, asked)
	// Without cluster permission, omit the reassignments: Describe on the topic is enough for the rest of the
	// output.
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil
	}
	d.reassignments = all[d.name]
	return err
}

// show formats the --describe output of one topic, applying filters such as --under-replicated-partitions.
func (c *topicsCall) show(d description) string {
	var b strings.Builder
	filters, overrides := c.line.Among(partitionFilters...), d.overrides()
	onlyOverrides := c.line.Has("topics-with-overrides")
	if len(filters) == 0 && len(d.partitions) > 0 && (!onlyOverrides || overrides != "") {
		fmt.Fprintf(&b, "Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
			d.name, uuidText(d.id), len(d.partitions), d.factor(d.partitions[0]), overrides)
	}
	for _, p := range d.partitions {
		if !onlyOverrides && (len(filters) == 0 || slices.ContainsFunc(filters, func(f string) bool { return d.passes(p, f) })) {
			b.WriteString(d.partitionLine(p))
		}
	}
	return b.String()
}

func (d description) partitionLine(p partitionState) string {
	leader := "none"
	if p.LeaderID >= 0 {
		leader = fmt.Sprint(p.LeaderID)
	}
	line := fmt.Sprintf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s",
		d.name, p.Partition, leader, joinIDs(p.Replicas, ","), joinIDs(p.ISR, ","))
	if move, ok := d.reassignments[p.Partition]; ok {
		line += fmt.Sprintf("\tAdding Replicas: %s\tRemoving Replicas: %s",
			joinIDs(move.AddingReplicas, ","), joinIDs(move.RemovingReplicas, ","))
	}
	return line + fmt.Sprintf("\tElr: %s\tLastKnownElr: %s\n", joinIDs(p.EligibleLeaderReplicas, ","), joinIDs(p.LastKnownELR, ","))
}

func joinIDs(ids []int32, separator string) string {
	var words []string
	for _, id := range ids {
		words = append(words, fmt.Sprint(id))
	}
	return strings.Join(words, separator)
}

// factor returns a partition's replication factor, without the replicas that a reassignment is still adding.
func (d description) factor(p partitionState) int {
	adding := d.reassignments[p.Partition].AddingReplicas
	return len(slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return slices.Contains(adding, id) }))
}

func (d description) passes(p partitionState, filter string) bool {
	switch filter {
	case "under-replicated-partitions":
		return len(p.ISR) < d.factor(p)
	case "under-min-isr-partitions":
		return p.LeaderID < 0 || len(p.ISR) < d.minISR()
	case "at-min-isr-partitions":
		return len(p.ISR) == d.minISR()
	}
	return p.LeaderID < 0 || slices.Contains(p.OfflineReplicas, p.LeaderID)
}

func (d description) minISR() int {
	for _, c := range d.configs {
		if n, err := strconv.Atoi(c.MaybeValue()); c.Key == "min.insync.replicas" && err == nil {
			return n
		}
	}
	return 1
}

// overrides formats the topic's non-default configs. They are in the iteration order of the Java HashMap in which
// Kafka's tool holds all configs, because scripts compare the whole list.
func (d description) overrides() string {
	buckets := uint32(16)
	for len(d.configs) > int(buckets/4*3) {
		buckets *= 2
	}
	bucket := func(c kadm.Config) uint32 {
		var hash uint32
		for _, r := range c.Key {
			hash = 31*hash + uint32(r)
		}
		return (hash ^ hash>>16) % buckets
	}
	set := slices.DeleteFunc(slices.Clone(d.configs), func(c kadm.Config) bool { return c.Source == kmsg.ConfigSourceDefaultConfig })
	slices.SortStableFunc(set, func(a, b kadm.Config) int { return cmp.Compare(bucket(a), bucket(b)) })
	var pairs []string
	for _, c := range set {
		pairs = append(pairs, c.Key+"="+c.MaybeValue())
	}
	return strings.Join(pairs, ",")
}
