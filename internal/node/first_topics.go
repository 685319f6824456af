package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

const (
	// firstTopicsLimit is how long startup waits for enough brokers to create the topics of KAFKA_CREATE_TOPICS.
	firstTopicsLimit = 5 * time.Minute
	firstTopicsPause = 250 * time.Millisecond
	// knownBrokersTimeout is how long startup waits for registered brokers that are not needed to reach any topic's
	// replication factor.
	knownBrokersTimeout = 10 * time.Second
)

// createFirstTopics creates the missing topics of KAFKA_CREATE_TOPICS and leaves existing topics unchanged. A
// single broker accepts no clients until this has finished, so that no producer auto-creates one of the topics with
// default settings.
func (n *Node) createFirstTopics(ctx context.Context) error {
	if len(n.o.Config.Container.Topics) == 0 || !n.o.Config.Role.HoldsPartitions() {
		return nil
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer n.o.Env.Clock.AfterFunc(firstTopicsLimit, func() { cancel(context.DeadlineExceeded) }).Stop()
	n.awaitKnownBrokers(ctx)
	said := ""
	for {
		lacking, err := n.tryFirstTopics(ctx)
		if err == nil && lacking != "" {
			if said != lacking {
				n.o.Log.Warn("KAFKA_CREATE_TOPICS waits for more brokers", "why", lacking, "at_most", firstTopicsLimit)
			}
			said, err = lacking, n.wait(ctx, firstTopicsPause)
		}
		switch {
		case err != nil && ctx.Err() != nil && said != "":
			return fmt.Errorf("KAFKA_CREATE_TOPICS: %s; start the other brokers, or ask for fewer replicas: %w", said, context.Cause(ctx))
		case err != nil:
			return fmt.Errorf("KAFKA_CREATE_TOPICS: %w", err)
		case lacking == "":
			return nil
		}
	}
}

// awaitKnownBrokers waits, if a topic still has to be created, until every registered broker is live, but for at
// most knownBrokersTimeout. Otherwise the first broker to be unfenced would lead every partition.
func (n *Node) awaitKnownBrokers(ctx context.Context) {
	isAway := func(b *meta.Broker) bool { return !b.IsLive() }
	for began := n.o.Env.Clock.Now(); len(n.missingTopics()) > 0 && slices.ContainsFunc(n.quorum.Image().Hosts(), isAway); {
		if n.o.Env.Clock.Since(began) > knownBrokersTimeout || n.wait(ctx, lookPause) != nil {
			return
		}
	}
}

func (n *Node) missingTopics() (missing []controller.NewTopic) {
	for _, t := range n.o.Config.Container.Topics {
		if n.quorum.Image().Served().TopicByName(t.Name) == nil {
			missing = append(missing, newTopic(t))
		}
	}
	return missing
}

// tryFirstTopics makes one attempt to create the missing topics. The result `lacking` describes a topic for which
// there are not enough brokers yet.
func (n *Node) tryFirstTopics(ctx context.Context) (lacking string, err error) {
	command := controller.CreateTopics{Topics: n.missingTopics()}
	if len(command.Topics) == 0 {
		return "", nil
	}
	reply, err := n.quorum.Submit(ctx, command)
	if err != nil {
		return "", err
	}
	for _, t := range reply.Topics {
		switch t.Code {
		case kafka.ErrNone:
			n.o.Log.Info("topic created for KAFKA_CREATE_TOPICS", "topic", t.Name, "partitions", t.Partitions)
		case kafka.ErrTopicAlreadyExists: // Another broker with the same list has created the topic.
		case kafka.ErrPolicyViolation: // The floor for topics must not keep a broker of a running cluster from restarting.
			n.o.Log.Warn("topic of KAFKA_CREATE_TOPICS not created", "topic", t.Name, "error", t.Message)
		case kafka.ErrInvalidReplicationFactor:
			lacking = fmt.Sprintf("topic %s: %s", t.Name, t.Message)
		default:
			return "", fmt.Errorf("topic %q: %s; correct the variable", t.Name, t.Message)
		}
	}
	return lacking, nil
}

func newTopic(t config.StartupTopic) controller.NewTopic {
	topic := controller.NewTopic{Name: t.Name, Partitions: cmp.Or(t.Partitions, controller.Default),
		ReplicationFactor: cmp.Or(t.Replicas, controller.Default)}
	if t.Policy != "" {
		topic.Configs = []controller.Setting{{Key: "cleanup.policy", Value: &t.Policy}}
	}
	return topic
}
