package groupsvc

import (
	"iter"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupseries"
	"holdfast/internal/coordinator/sharegroup"
)

// These are the limits of one scrape. A consumer group has two series for each topic and two for each offset. A share
// group has 15 for each topic.
var (
	consumerSeriesMax = groupseries.Size{Topics: 10_000, Offsets: 20_000}
	shareSeriesMax    = groupseries.Size{Topics: 2000}
)

// Series says which of the groups that are loaded on this broker appear in its metrics.
type Series struct{ Consumers, Shares groupseries.Choice }

// lastSeries holds the newest result of ChooseSeries.
type lastSeries struct {
	mu     sync.Mutex
	series Series
	at     time.Time
}

// ChooseSeries decides which groups appear in the metrics. It returns the previous result if that is younger than
// `maxAge`. Callers must not modify the result.
func (c *Coordinator) ChooseSeries(maxAge time.Duration) Series {
	last := &c.lastSeries
	last.mu.Lock()
	defer last.mu.Unlock()
	if !last.at.IsZero() && c.o.Clock.Since(last.at) < maxAge {
		return last.series
	}
	named := map[string]bool{}
	for t := range c.o.Image().EachTopic() {
		if list := policy.Groups(t); list != "" && t.Deleted == nil {
			for _, name := range list.Names() {
				named[name] = true
			}
		}
	}
	consumers := c.activity(named, func(m *groups) iter.Seq[groupseries.Group] { return m.Activity })
	shares := c.activity(named, func(m *groups) iter.Seq[groupseries.Group] { return m.Shares().Activity })
	now := c.wall()
	last.series.Consumers = groupseries.Choose(consumers, consumerSeriesMax, now, last.series.Consumers)
	last.series.Shares = groupseries.Choose(shares, shareSeriesMax, now, last.series.Shares)
	last.at = c.o.Clock.Now()
	return last.series
}

// activity iterates over the groups that `of` selects in each shard. It holds a shard's lock only to copy them.
func (c *Coordinator) activity(named map[string]bool, of func(*groups) iter.Seq[groupseries.Group]) iter.Seq[groupseries.Group] {
	return func(yield func(groupseries.Group) bool) {
		var list []groupseries.Group
		for _, s := range c.host.Shards() {
			list = list[:0]
			s.Inspect(func(m *groups) { list = slices.AppendSeq(list, of(m)) })
			// In a loop of its own, the processor waits for several names from memory at once.
			for i := range list {
				list[i].IsNamed = named[list[i].Name]
			}
			for _, g := range list {
				if !yield(g) {
					return
				}
			}
		}
	}
}

// AppendOffsets appends the committed offsets of a consumer group to `list`, if the group is loaded on this broker.
func (c *Coordinator) AppendOffsets(list []group.Position, name string) []group.Position {
	c.shardOf(name).Inspect(func(m *groups) { list = m.AppendOffsets(list, name) })
	return list
}

// SharePartitionsOf is like AllSharePartitions, for the given share groups only.
func (c *Coordinator) SharePartitionsOf(shown []groupseries.Group) (all []sharegroup.State) {
	for _, g := range shown {
		c.shardOf(g.Name).Inspect(func(m *groups) { all = append(all, m.Shares().States(g.Name).Value...) })
	}
	return all
}
