package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/compat/options"
)

// These messages are copied from Kafka's tool, because scripts may compare them.
const (
	collisionWarning = "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. " +
		"To avoid issues it is best to use either, but not both."
	badConfig     = `requirement failed: Invalid topic config: all configs to be added must be in the format "key=val".`
	badPartitions = "The partitions must be greater than 0"
	badFactor     = "The replication factor must be between 1 and 32767 inclusive"
)

// brokerDefault, as a partition count or replication factor, makes the broker use its default.
const brokerDefault = -1

func (c *topicsCall) create(ctx context.Context) error {
	topic, err := newTopic(c.line)
	if err != nil {
		return err
	}
	if strings.ContainsAny(topic.Topic, "._") {
		if err := c.print("%s\n", collisionWarning); err != nil {
			return err
		}
	}
	if _, err := c.awaitMetadata(ctx, noTopics); err != nil {
		return err
	}
	q := kmsg.NewPtrCreateTopicsRequest()
	q.TimeoutMillis = c.timeoutMillis()
	q.Topics = []kmsg.CreateTopicsRequestTopic{topic}
	err = c.retry(ctx, func(ctx context.Context) error {
		answer, err := q.RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		for _, t := range answer.Topics {
			err = cmp.Or(err, errorForCode(t.ErrorCode, t.ErrorMessage))
		}
		return err
	})
	switch exists := errors.Is(err, kerr.TopicAlreadyExists); {
	case exists && c.line.Has("if-not-exists"):
		return nil
	case exists:
		return kafkaError{err, fmt.Sprintf("Topic '%s' already exists.", topic.Topic)}
	case err != nil:
		return err
	}
	c.awaitPropagation(ctx, topic.Topic, func(t kmsg.MetadataResponseTopic) bool { return len(t.Partitions) > 0 })
	return c.print("Created topic %s.\n", topic.Topic)
}

// newTopic builds the topic of a CreateTopics request from the options of --create.
func newTopic(line options.Line) (kmsg.CreateTopicsRequestTopic, error) {
	topic := kmsg.NewCreateTopicsRequestTopic()
	partitions, err1 := line.Int("partitions", brokerDefault)
	factor, err2 := line.Int("replication-factor", brokerDefault)
	assignment, err3 := parseAssignment(line.Value("replica-assignment"))
	configs, err4 := parseConfigs(line.Values("config"))
	switch err := cmp.Or(err1, err2, err3, err4); {
	case err != nil:
		return topic, err
	case line.Has("replication-factor") && (factor < 1 || factor > math.MaxInt16):
		return topic, kafkaError{kerr.InvalidReplicationFactor, badFactor}
	case line.Has("partitions") && partitions < 1:
		return topic, kafkaError{kerr.InvalidPartitions, badPartitions}
	}
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = line.Value("topic"), partitions, int16(factor)
	for i, replicas := range assignment {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas})
	}
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(configs[name])})
	}
	return topic, nil
}

// parseConfigs parses KEY=VALUE topic configs. The last value of a key wins.
func parseConfigs(pairs []string) (map[string]string, error) {
	configs := map[string]string{}
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || strings.Contains(value, "=") {
			return nil, kafkaError{kerr.InvalidConfig, badConfig}
		}
		configs[strings.TrimSpace(key)] = strings.TrimSpace(value)
	}
	return configs, nil
}

// parseAssignment parses a replica assignment such as "1:2,2:3" into the replicas of each partition.
func parseAssignment(text string) (all [][]int32, err error) {
	if text == "" {
		return nil, nil
	}
	for partition := range strings.SplitSeq(text, ",") {
		var replicas []int32
		for word := range strings.SplitSeq(partition, ":") {
			id, err := strconv.ParseInt(strings.TrimSpace(word), 10, 32)
			if err != nil {
				return nil, fmt.Errorf("--replica-assignment %s: expected ids of brokers, such as 1:2,2:3 for two partitions", text)
			}
			if slices.Contains(replicas, int32(id)) {
				return nil, kafkaError{kerr.InvalidReplicaAssignment,
					fmt.Sprint("Partition replica lists may not contain duplicate entries: ", id)}
			}
			replicas = append(replicas, int32(id))
		}
		if len(all) > 0 && len(replicas) != len(all[0]) {
			return nil, kafkaError{kerr.InvalidReplicaAssignment,
				fmt.Sprintf("Partition %d has different replication factor: [%s]", len(all), joinIDs(replicas, ", "))}
		}
		all = append(all, replicas)
	}
	return all, nil
}

func (c *topicsCall) alter(ctx context.Context) error {
	count, err := c.line.Int("partitions", 0)
	if err != nil {
		return err
	}
	assignment, err := parseAssignment(c.line.Value("replica-assignment"))
	if err != nil {
		return err
	}
	found, err := c.existing(ctx)
	if err != nil {
		return err
	}
	var failed error
	for _, topic := range found {
		grown := kmsg.CreatePartitionsRequestTopic{Topic: nameOf(topic), Count: count}
		if assignment != nil { // --replica-assignment also lists the existing partitions, which the request must leave out.
			grown.Assignment = []kmsg.CreatePartitionsRequestTopicAssignment{}
			for _, replicas := range assignment[min(len(topic.Partitions), len(assignment)):] {
				grown.Assignment = append(grown.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: replicas})
			}
		}
		err := c.grow(ctx, grown)
		if err != nil && !isFinal(err) {
			return err
		}
		failed = cmp.Or(failed, err)
	}
	return failed
}

func (c *topicsCall) grow(ctx context.Context, topic kmsg.CreatePartitionsRequestTopic) error {
	q := kmsg.NewPtrCreatePartitionsRequest()
	q.TimeoutMillis = c.timeoutMillis()
	q.Topics = []kmsg.CreatePartitionsRequestTopic{topic}
	err := c.retry(ctx, func(ctx context.Context) error {
		answer, err := q.RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		for _, t := range answer.Topics {
			err = cmp.Or(err, errorForCode(t.ErrorCode, t.ErrorMessage))
		}
		return err
	})
	if err == nil {
		c.awaitPropagation(ctx, topic.Topic, func(t kmsg.MetadataResponseTopic) bool { return len(t.Partitions) >= int(topic.Count) })
	}
	return err
}
