package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// estimateTimeout keeps a broker that hangs from delaying the findings, which matter more than the estimate.
const estimateTimeout = 3 * time.Second

// SlowestReplacement estimates how long replacing a dead broker would take. It returns nil if there is nothing to copy.
// If the brokers' values of move.bytes.per.second differ, the lowest counts.
func SlowestReplacement(ctx context.Context, a *ops.Conn, facts risk.Cluster) (*risk.Replacement, error) {
	ctx, cancel := clock.Within(ctx, a.Clock, estimateTimeout)
	defer cancel()
	var running []int32
	for _, m := range facts.Members {
		if !m.Down && !m.OnlyController && m.Unreliable == "" {
			running = append(running, int32(m.ID))
		}
	}
	if len(running) == 0 {
		return nil, errors.New("no broker is known to be serving")
	}
	adm := kadm.NewClient(a.Client)
	described, err := adm.DescribeBrokerConfigs(ctx, running...) // The brokers that answer are enough for an estimate.
	var rates []int64
	for _, settings := range described {
		if rate, told := display.NumberOf(settings, config.MoveRateKey); told && rate > 0 {
			rates = append(rates, rate)
		}
	}
	if len(rates) == 0 && errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, fmt.Errorf("no broker reported %s, which needs DESCRIBE_CONFIGS on the cluster", config.MoveRateKey)
	}
	if len(rates) == 0 {
		return nil, fmt.Errorf("no broker reported %s", config.MoveRateKey)
	}
	sizes := partitionSizes(ctx, adm, nil)
	for i := range facts.Topics {
		topic := &facts.Topics[i]
		for _, p := range topic.Partitions {
			if _, told := sizes[kafka.TopicPartition{Topic: topic.Name, Partition: p.Index}]; !told && len(p.Replicas) > 1 {
				return nil, fmt.Errorf("no broker reported the size of partition %d of %s", p.Index, topic.Name)
			}
		}
	}
	return risk.SlowestReplacement(facts, sizes, slices.Min(rates)), nil
}

// partitionSizes returns the size of each partition's largest replica, for all partitions if `set` is nil. A partition
// is missing if none of its brokers answers.
func partitionSizes(ctx context.Context, adm *kadm.Client, set kadm.TopicsSet) map[kafka.TopicPartition]int64 {
	sizes := map[kafka.TopicPartition]int64{}
	brokers, _ := adm.DescribeAllLogDirs(ctx, set)
	brokers.Each(func(dir kadm.DescribedLogDir) {
		dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
			at := kafka.TopicPartition{Topic: p.Topic, Partition: kafka.PartitionIndex(p.Partition)}
			sizes[at] = max(sizes[at], p.Size)
		})
	})
	return sizes
}
