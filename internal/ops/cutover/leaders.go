package cutover

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// leaderStatuses holds the status of each local partition as its leader reports it. A partition whose leader did
// not reply has no entry.
type leaderStatuses map[kafka.TopicPartition]report.PartitionStatus

func at(topic string, index kafka.PartitionIndex) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: topic, Partition: index}
}

// readLeaders returns the leaders' statuses for the topics' partitions. It also returns each topic's replication
// factor, taken from the partition with the most replicas.
func readLeaders(ctx context.Context, endpoints []ops.Door, topics []string) (_ leaderStatuses, factors map[string]int) {
	all, _ := ops.ReplicaStatuses(ctx, endpoints, topics) // a broker that does not reply counts as leading no partition
	found, factors := leaderStatuses{}, map[string]int{}
	for _, list := range all {
		for _, p := range list.Partitions {
			factors[p.Topic] = max(factors[p.Topic], len(p.Replicas)-len(p.Arriving))
			if other, has := found[at(p.Topic, p.Index)]; p.Leading && (!has || other.LeaderEpoch < p.LeaderEpoch) {
				found[at(p.Topic, p.Index)] = p
			}
		}
	}
	return found, factors
}

// whyNotWritable returns why some partition of the promoted topics does not accept writes yet, or "" if all do.
func (all leaderStatuses) whyNotWritable(topics []mirrorcall.Topic) string {
	for _, t := range topics {
		for i, end := range t.Ends {
			where := at(t.Name, kafka.PartitionIndex(i))
			switch p, told := all[where]; {
			case !told:
				return fmt.Sprintf("%s has no leader that answers", where)
			case p.Mirror, p.Suspended:
				return fmt.Sprintf("the leader of %s has not heard of the promotion", where)
			case p.Refused != "":
				return fmt.Sprintf("the leader of %s refuses writes with %s", where, p.Refused)
			case p.HighWatermark < end:
				return fmt.Sprintf("the replicas of %s have not reached offset %d", where, end)
			}
		}
	}
	return ""
}

// unawareBroker describes a broker that does not reply or still treats one of the topics as a mirror, or returns
// "". As a transaction coordinator, such a broker would refuse transactions on the topic.
func (l Link) unawareBroker(ctx context.Context, endpoints []ops.Door, topics []string) string {
	behind := map[int32]string{}
	for _, r := range ops.ReadEach(ctx, endpoints, report.MirrorsRoute.With("?link="+url.QueryEscape(l.Name))) {
		switch d, told := r.From, r.Value; {
		case r.Err != nil:
			behind[d.Broker] = display.Clean(r.Err.Error())
		case len(told.Links) > 0 && slices.ContainsFunc(told.Links[0].Topics, func(t mirrorcall.Topic) bool {
			_, promoted := slices.BinarySearch(topics, t.Name)
			return promoted && t.IsCopying()
		}):
			behind[d.Broker] = "it has not heard of the promotion"
		}
	}
	if ids := slices.Sorted(maps.Keys(behind)); len(ids) > 0 {
		return fmt.Sprintf("broker %d: %s", ids[0], behind[ids[0]])
	}
	return ""
}
