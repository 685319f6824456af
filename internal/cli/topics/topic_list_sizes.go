package topics

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/ops"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// addListedSizes sets the sizes of the listed topics. A size stays nil unless all its parts were reported, because
// a partial sum would look like a small topic. The result says why.
func addListedSizes(ctx context.Context, adm *kadm.Client, list []listedTopic, details kadm.TopicDetails) (unknown missingInfo) {
	set, partitions := kadm.TopicsSet{}, 0
	for _, t := range list {
		if t.Partitions > 0 {
			set.Add(t.Topic, details[t.Topic].Partitions.Numbers()...)
			partitions += t.Partitions
		}
	}
	if partitions == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, scaledTimeout(ops.DoorAnswerMax, partitions))
	defer cancel()
	dirs, err := adm.DescribeAllLogDirs(ctx, set)
	unknown.add("some sizes", err)
	for i := range list {
		if t := &list[i]; t.Partitions > 0 {
			t.OneCopyBytes, t.Bytes = topicSizes(details[t.Topic], dirs)
		}
	}
	return unknown
}

// topicSizes returns the total size of the largest replica of each partition, and the total size of all replicas.
func topicSizes(t kadm.TopicDetail, dirs kadm.DescribedAllLogDirs) (oneCopy, allReplicas *int64) {
	oneCopy, allReplicas = new(int64), new(int64)
	complete := true
	for _, p := range t.Partitions {
		most, inSyncReported := int64(0), false
		for _, id := range p.Replicas {
			replica, reported := dirs[id].LookupPartition(t.Topic, p.Partition)
			most, complete = max(most, replica.Size), complete && reported
			inSyncReported = inSyncReported || reported && slices.Contains(p.ISR, id)
			*allReplicas += replica.Size
		}
		if !inSyncReported {
			return nil, nil
		}
		*oneCopy += most
	}
	if !complete {
		return oneCopy, nil
	}
	return oneCopy, allReplicas
}

// addListedTraffic sets the traffic of the listed topics. `load` is nil if it could not be read.
func addListedTraffic(load *loadmeter.Status, list []listedTopic, details kadm.TopicDetails) {
	for i := range list {
		if t := &list[i]; t.Error == "" {
			t.Traffic = load.OfTopic(kafka.TopicID(details[t.Topic].ID))
		}
	}
}

// RateCells formats traffic for the columns IN and OUT, with "?" if the traffic is unknown.
func RateCells(rates *loadmeter.Rates) []any {
	if rates == nil {
		return []any{"?", "?"}
	}
	return []any{units.Rate(rates.In), units.Rate(rates.Out)}
}

// listedSizeText formats a size for `topic list`, or returns "?" if the size is unknown.
func listedSizeText(size *int64) string {
	if size == nil {
		return "?"
	}
	return units.Size(*size)
}
