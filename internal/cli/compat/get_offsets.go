package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/ops/leaders"
)

var getOffsetsOptions = options.Spec{
	"bootstrap-server broker-list": options.One, "command-config": options.One, "time": options.One,
	"topic": options.One, "partitions": options.One, "topic-partitions": options.One, "exclude-internal-topics": options.Flag,
}

var namedTimes = map[string]int64{"latest": leaders.End, "earliest": leaders.Start, "max-timestamp": -3, "earliest-local": -4,
	"latest-tiered": -5, "earliest-pending-upload": -6}

// getOffsets implements kafka-get-offsets.
func (t *tool) getOffsets(ctx context.Context, args []string) error {
	line, err := t.parse(getOffsetsOptions, args)
	if err != nil {
		return err
	}
	ranges, err1 := partitionRanges(line)
	millis, err2 := parseTime(cmp.Or(line.Value("time"), "latest"))
	if err := cmp.Or(line.Require("bootstrap-server"), line.Exclude("topic-partitions", "topic", "partitions"), err1, err2); err != nil {
		return err
	}
	s, err := t.admin(line)
	if err != nil {
		return err
	}
	defer s.close()
	chosen, err := s.partitionsWhere(ctx, func(topic kmsg.MetadataResponseTopic, p kmsg.MetadataResponseTopicPartition) bool {
		isExcluded := topic.IsInternal && line.Has("exclude-internal-topics")
		return !isExcluded && slices.ContainsFunc(ranges, func(r partitionRange) bool { return r.has(nameOf(topic), p.Partition) })
	})
	if err != nil {
		return withException(err)
	}
	if len(chosen) == 0 {
		return errors.New("could not match any topic-partitions with the specified filters; kafka-topics --list shows the topics")
	}
	found, err := s.offsetsAt(ctx, chosen, millis)
	if err != nil {
		return withException(err)
	}
	// Sort the partitions as text (1, 10, 2), as Kafka's tool does.
	slices.SortFunc(chosen, func(a, b topicPartition) int { return strings.Compare(a.String(), b.String()) })
	var text strings.Builder
	for _, p := range chosen {
		if offset, ok := found[p]; ok {
			fmt.Fprintf(&text, "%s:%d:%d\n", p.topic, p.index, offset)
		}
	}
	return t.print("%s", &text)
}

func parseTime(text string) (int64, error) {
	if millis, ok := namedTimes[text]; ok {
		return millis, nil
	}
	millis, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("--time %s: expected latest, earliest, max-timestamp, or milliseconds since 1970", text)
	}
	return millis, nil
}

// partitionRange selects a range of partition numbers in the topics that match a pattern.
type partitionRange struct {
	topics      *regexp.Regexp
	from, below uint64
}

func (r partitionRange) has(topic string, partition int32) bool {
	return r.from <= uint64(partition) && uint64(partition) < r.below && r.topics.MatchString(topic)
}

func partitionRanges(line options.Line) (all []partitionRange, _ error) {
	for item := range strings.SplitSeq(cmp.Or(line.Value("topic-partitions"), line.Value("partitions")), ",") {
		topics, numbers := line.Value("topic"), item
		if line.Has("topic-partitions") {
			topics, numbers, _ = strings.Cut(item, ":")
		}
		pattern, err := topicsPattern(cmp.Or(topics, ".*"))
		if err != nil {
			return nil, err
		}
		first, last, isRange := strings.Cut(numbers, "-")
		from, err1 := strconv.ParseUint(cmp.Or(first, "0"), 10, 31)
		below, err2 := strconv.ParseUint(cmp.Or(last, strconv.Itoa(math.MaxInt32)), 10, 31)
		if err1 != nil || err2 != nil || isRange && line.Has("partitions") {
			return nil, fmt.Errorf("%q names no partitions: write --partitions 0,1 or --topic-partitions orders:0,prices:2-5", item)
		}
		if !isRange && first != "" {
			below = from + 1
		}
		all = append(all, partitionRange{pattern, from, below})
	}
	return all, nil
}
