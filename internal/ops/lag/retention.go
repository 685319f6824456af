package lag

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/leaders"
)

// PastRetention returns the partitions in which the record at the given offset is already past the topic's
// retention, so that the next retention pass may delete it. Partitions for which the brokers give no information
// are left out, and the error says if the time ran out. For retention.bytes, all records of a partition are assumed to
// have the same size.
func (s Source) PastRetention(ctx context.Context, offsets map[string]map[int32]int64) (due []TopicPartition, _ error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	keys := []string{"cleanup.policy", "retention.ms", "retention.bytes"}
	for _, topic := range ops.TopicSettings(ctx, s.Conn.Client, slices.Sorted(maps.Keys(offsets)), keys...) {
		deletes := func(c kadm.Config) bool {
			return c.Key == "cleanup.policy" && strings.Contains(c.MaybeValue(), "delete")
		}
		if !slices.ContainsFunc(topic.Configs, deletes) {
			continue
		}
		kept := s.keptFrom(ctx, topic)
		for _, p := range slices.Sorted(maps.Keys(offsets[topic.Name])) {
			if offsets[topic.Name][p] < kept[p] {
				due = append(due, TopicPartition{topic.Name, p})
			}
		}
	}
	return due, explainTimeout(ctx.Err())
}

// keptFrom returns, for each partition of a topic, the first offset that is still within retention. A failed
// request makes the result too low.
func (s Source) keptFrom(ctx context.Context, topic kadm.ResourceConfig) map[int32]int64 {
	kept, adm := map[int32]int64{}, s.admin()
	if ms, known := display.NumberOf(topic, "retention.ms"); known && ms >= 0 {
		young, _ := adm.ListOffsetsAfterMilli(ctx, max(0, s.Conn.Clock.Now().UnixMilli()-ms), topic.Name)
		young.Each(func(o kadm.ListedOffset) {
			if o.Err == nil {
				kept[o.Partition] = o.Offset
			}
		})
	}
	limit, known := display.NumberOf(topic, "retention.bytes")
	if !known || limit < 0 {
		return kept
	}
	m := s.fetchLogOffsets(ctx, []string{topic.Name})
	var partitions kadm.TopicsSet
	partitions.Add(topic.Name, slices.Collect(maps.Keys(m.ends[topic.Name]))...)
	evicted := s.evictedBytes(ctx, topic.Name, m)
	brokers, _ := adm.DescribeAllLogDirs(ctx, partitions)
	brokers.Each(func(dir kadm.DescribedLogDir) {
		dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
			start, hasStart := m.starts.Lookup(p.Topic, p.Partition)
			end, hasEnd := m.ends.Lookup(p.Topic, p.Partition)
			if size := p.Size + evicted[p.Partition]; hasStart && hasEnd && start.Err == nil && end.Err == nil && size > limit {
				over := float64(size-limit) / float64(size)
				kept[p.Partition] = max(kept[p.Partition], start.Offset+int64(over*float64(end.Offset-start.Offset)))
			}
		})
	})
	return kept
}

// evictedBytes estimates the size of each partition's evicted records, which retention.bytes also counts. It omits the
// partitions for which that size is not known.
func (s Source) evictedBytes(ctx context.Context, topic string, m *logOffsets) map[int32]int64 {
	bytes := map[int32]int64{}
	for _, tiered := range ops.TieredTopics(ctx, s.Conn) {
		if tiered.Topic != topic || tiered.IsDeleted {
			continue
		}
		locals := s.reader().ListOffsets(ctx, slices.Collect(maps.Values(m.routes)), leaders.LocalStart)[0]
		locals.Each(func(local kadm.ListedOffset) {
			if start, has := m.starts.Lookup(topic, local.Partition); has && start.Err == nil && local.Err == nil {
				bytes[local.Partition] = tiered.BytesOf(max(0, local.Offset-start.Offset))
			}
		})
	}
	return bytes
}
