package plan

import (
	"context"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/security/access"
)

// Floor returns the cluster's floor for topics. With an error, it returns a floor that refuses nothing.
func Floor(ctx context.Context, adm *kadm.Client) (config.Floor, error) {
	if ops.WouldBeDenied(ctx, access.DescribeConfigs, access.Cluster, access.ClusterName) {
		return config.Floor{}, fmt.Errorf("describe the cluster's settings: %w", kerr.ClusterAuthorizationFailed)
	}
	all, err := adm.DescribeBrokerConfigs(ctx)
	if err == nil && len(all) > 0 {
		err = all[0].Err
	}
	if err != nil {
		return config.Floor{}, fmt.Errorf("describe the cluster's settings: %w", err)
	}
	values := map[string]string{}
	for _, resource := range all {
		for _, c := range resource.Configs {
			values[c.Key] = c.MaybeValue()
		}
	}
	return config.FloorOf(values), nil
}

// CheckFewerReplicas predicts whether the floor refuses to lower a topic's replication factor to `replicas`, because
// Kafka's protocol cannot validate a reassignment without starting it. `minISR` is the min.insync.replicas that the
// topic gets first, or 0 if that setting stays. The results are the message and the error code that the controller
// would return. What cannot be read is left to the controller.
func CheckFewerReplicas(ctx context.Context, adm *kadm.Client, t kadm.TopicDetail, replicas, minISR int) (message string, err error) {
	had := 0
	for _, p := range t.Partitions {
		had = max(had, len(p.Replicas))
	}
	if t.IsInternal || replicas >= had {
		return "", nil
	}
	floor, _ := Floor(ctx, adm)
	settings := config.Topic{MinISR: minISR}
	if minISR == 0 && floor.MinISR > 1 {
		settings = minISROf(ctx, adm, t.Topic)
	}
	if weakening := floor.Weakening(settings.Protection(had), settings.Protection(replicas)); weakening != "" {
		return weakening + ": " + config.FloorAdvice, kerr.PolicyViolation
	}
	return "", nil
}

// minISROf returns topic settings that hold only the topic's min.insync.replicas. If that setting cannot be read,
// the result has a value that no replication factor lowers.
func minISROf(ctx context.Context, adm *kadm.Client, topic string) config.Topic {
	all, _ := adm.DescribeTopicConfigs(ctx, topic)
	for _, resource := range all {
		for _, c := range resource.Configs {
			switch n, _ := strconv.Atoi(c.MaybeValue()); {
			case c.Key != config.MinISRKey:
			case c.Source == kmsg.ConfigSourceDefaultConfig:
				return config.Topic{}
			default:
				return config.Topic{MinISR: n, MinISRBounded: c.Source != kmsg.ConfigSourceDynamicTopicConfig}
			}
		}
	}
	return config.Topic{MinISR: 1}
}
