package plan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
)

// CreationRequest asks for new topics. A Partitions or Replicas of -1 selects the brokers' default.
type CreationRequest struct {
	Topics     []string
	Partitions int32
	Replicas   int16
	Settings   map[string]*string
}

// LowReplication warns that a new topic gets too few replicas. The broker's warning is preferred, because the
// broker applies the defaults and also counts brokers that are down. Apache Kafka sends no warning.
type LowReplication struct {
	Warning string // Warning is the broker's warning text.
	Single  bool   // Single is true if the broker sent no warning and the replication factor is 1.
}

// lowReplicationOf derives the warning about too few replicas from a CreateTopics response. `factor` and `settings`
// are the values that were requested.
func lowReplicationOf(r kadm.CreateTopicResponse, factor int16, settings map[string]*string) LowReplication {
	_, asked := settings[config.MinISRKey]
	switch {
	case r.Err != nil:
		return LowReplication{}
	// The warning is about min.insync.replicas, which Costs already reports.
	case asked && strings.HasPrefix(r.ErrMessage, config.MinISRKey):
		return LowReplication{}
	case r.ErrMessage != "":
		return LowReplication{Warning: r.ErrMessage}
	}
	return LowReplication{Single: factor == 1 || r.ReplicationFactor == 1}
}

// Creation is the plan for creating topics.
type Creation struct {
	SettingWarnings
	Topics  []TopicCreation
	Brokers int // Brokers is the number of running brokers. It is looked up only if a topic gets a single replica.

	conn    *ops.Conn
	request CreationRequest
}

// TopicCreation is the brokers' answer about one new topic. They tell its Partitions, Replicas and Configs only to a
// user who may read its settings.
type TopicCreation struct {
	Topic      string
	Partitions int32
	Replicas   int16
	Configs    map[string]kadm.Config
	Copies     LowReplication
	Refusal    error
}

// CreateTopics has the brokers validate new topics.
func CreateTopics(ctx context.Context, conn *ops.Conn, q CreationRequest) (Creation, error) {
	answers, err := kadm.NewClient(conn.Client).ValidateCreateTopics(ctx, q.Partitions, q.Replicas, q.Settings, q.Topics...)
	if err != nil {
		return Creation{}, err
	}
	groups := config.ParseGroups(display.Deref(q.Settings[config.GroupsKey])).Names()
	c := Creation{SettingWarnings: settingWarnings(ctx, conn, q.Settings), conn: conn, request: q}
	c.Missing = missingGroups(ctx, conn.Client, groups)
	for _, topic := range q.Topics {
		c.Topics = append(c.Topics, q.answerFor(topic, answers))
	}
	c.Schemas = q.schemaWarnings(ctx, conn, c.Topics)
	if slices.ContainsFunc(c.Topics, func(t TopicCreation) bool { return t.Copies.Single }) {
		brokers, _ := ops.ListBrokers(ctx, conn.Client) // The number only refines a warning.
		c.Brokers = len(brokers)
	}
	return c, nil
}

func (q CreationRequest) answerFor(topic string, answers kadm.CreateTopicResponses) TopicCreation {
	r, isAnswered := answers[topic]
	if !isAnswered {
		r.Err = ErrUnanswered
	}
	return TopicCreation{Topic: topic, Partitions: r.NumPartitions, Replicas: r.ReplicationFactor, Configs: r.Configs,
		Copies: lowReplicationOf(r, q.Replicas, q.Settings), Refusal: ops.BrokerErrorOf(r.Err, r.ErrMessage)}
}

// Apply creates the topics. It returns c.Topics with the brokers' final answers.
func (c Creation) Apply(ctx context.Context) ([]TopicCreation, error) {
	var accepted []string
	for _, t := range c.Topics {
		if t.Refusal == nil {
			accepted = append(accepted, t.Topic)
		}
	}
	q := c.request
	answers, err := kadm.NewClient(c.conn.Client).CreateTopics(ctx, q.Partitions, q.Replicas, q.Settings, accepted...)
	if err != nil {
		return nil, err
	}
	results := slices.Clone(c.Topics)
	for i, t := range results {
		if t.Refusal == nil {
			results[i] = q.answerFor(t.Topic, answers)
		}
	}
	return results, nil
}

// Kinds returns the kinds of loss that the new topics' settings and replication factor allow.
func (c Creation) Kinds() []Kind {
	kinds := costKinds(c.Costs)
	for _, t := range c.Topics {
		if t.Copies != (LowReplication{}) {
			kinds = append(kinds, Kind{TooFewReplicas, fmt.Sprint(t.Replicas)})
		}
	}
	return kinds
}

func (t TopicCreation) failure() error { return t.Refusal }
