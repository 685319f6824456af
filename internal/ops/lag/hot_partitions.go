package lag

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops/leaders"
)

// A partition is hot if it has received at least hotRecords records within hotWindow, more than half of its topic's,
// and hotFactor times as many as any other partition.
const (
	hotWindow  = 5 * time.Minute
	hotRecords = 100
	hotFactor  = 3
)

// Skew compares the records that one partition has recently received with those of its whole topic.
type Skew struct {
	Records      int64 `json:"records"`
	TopicRecords int64 `json:"topic_records"`
	WindowMs     int64 `json:"window_ms"`
}

// FindHotPartitions sets Hot in the partitions that receive most records of their topic. Call FindAges first, because
// only topics in which a member is behind are examined. A failed request leaves Hot unset.
func (s Source) FindHotPartitions(ctx context.Context, list []Group) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	for i := range list {
		topics, windowMs := list[i].topicsBehind()
		if len(topics) == 0 {
			continue
		}
		var routes []leaders.Partition
		for _, p := range slices.Concat(slices.Collect(maps.Values(topics))...) {
			routes = append(routes, p.route)
		}
		firsts := s.reader().ListOffsets(ctx, routes, max(0, s.Conn.Clock.Now().UnixMilli()-windowMs))[0]
		for _, partitions := range topics {
			markHot(partitions, firsts, windowMs)
		}
	}
}

// topicsBehind returns the partitions of the topics in which a member is behind, if they can be compared. The window
// reaches back to the oldest unread record, so that it includes a burst that has ended.
func (g *Group) topicsBehind() (topics map[string][]*PartitionLag, windowMs int64) {
	topics, windowMs = map[string][]*PartitionLag{}, hotWindow.Milliseconds()
	for i := range g.Offsets {
		p := &g.Offsets[i]
		topics[p.Topic] = append(topics[p.Topic], p)
	}
	for topic, partitions := range topics {
		var behindMs int64
		for _, p := range partitions {
			if p.Member != "" {
				behindMs = max(behindMs, p.BehindMs)
			}
		}
		if g.IsShare() || len(partitions) < 2 || behindMs < NormalDelay.Milliseconds() ||
			slices.ContainsFunc(partitions, func(p *PartitionLag) bool { return p.End < 0 || p.avoidsStore }) {
			delete(topics, topic)
			continue
		}
		windowMs = max(windowMs, behindMs+time.Minute.Milliseconds())
	}
	return topics, windowMs
}

// markHot examines the partitions of one topic. `firsts` has the first offset of each within the window, or -1.
func markHot(partitions []*PartitionLag, firsts kadm.ListedOffsets, windowMs int64) {
	var hottest *PartitionLag
	var most, second, total int64
	for _, p := range partitions {
		first, ok := firsts.Lookup(p.Topic, p.Partition)
		if !ok || first.Err != nil {
			return
		}
		if first.Offset < 0 {
			continue
		}
		n := max(0, p.End-first.Offset)
		total, second = total+n, max(second, min(n, most))
		if n > most {
			hottest, most = p, n
		}
	}
	if most >= hotRecords && 2*most > total && most >= hotFactor*second {
		hottest.Hot = &Skew{Records: most, TopicRecords: total, WindowMs: windowMs}
	}
}
