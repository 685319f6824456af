package admin

import (
	"maps"
	"slices"
	"strconv"
)

// groupStreams give the names of kafka_exporter: what it would have to ask for, and therefore shows late, is known here.
func groupStreams(v *View) []stream {
	each := func(put func(e *exposition, group string, g *Group)) func(*exposition) {
		return func(e *exposition) {
			for i := range v.Groups {
				put(e, label(v.Groups[i].Name), &v.Groups[i])
			}
		}
	}
	members := func(e *exposition, group string, g *Group) { e.put(float64(g.Members), "consumergroup", group) }
	return []stream{
		{gauge, "kafka_consumergroup_members", "Members of the group.", each(members)},
		{gauge, "kafka_consumergroup_current_offset", "Committed position.", each(positionValue(committed).putEach)},
		{gauge, "kafka_consumergroup_lag", "Records between the committed offset and the high watermark.",
			each(positionValue(lag).putEach)},
		{gauge, "kafka_consumergroup_current_offset_sum", "Committed offsets, summed over the topic.", each(putCommittedSums)},
		{gauge, "kafka_consumergroup_lag_sum", "Lag, summed over the topic.", each(putLagSums)},
	}
}

// GroupSum holds the sums of one group over all its committed offsets in one topic.
type GroupSum struct {
	Committed, Lag float64
	LacksLag       bool // LacksLag is true if some high watermark is not known, so that Lag is too small.
}

// Add counts a committed offset in the sums of its topic. If `hasSeries` is true, the offset also gets its own series.
func (g *Group) Add(p Position, hasSeries bool) {
	if g.Sums == nil {
		g.Sums = map[string]GroupSum{}
	}
	sum := g.Sums[p.Topic]
	behind, known := lag(p)
	g.Sums[p.Topic] = GroupSum{Committed: sum.Committed + float64(p.Committed), Lag: sum.Lag + behind, LacksLag: sum.LacksLag || !known}
	if hasSeries {
		g.Positions = append(g.Positions, p)
	}
}

type positionValue func(Position) (value float64, known bool)

func committed(p Position) (float64, bool) { return float64(p.Committed), true }

func lag(p Position) (float64, bool) {
	return float64(max(p.HighWatermark-p.Committed, 0)), p.HighWatermark >= 0
}

func (of positionValue) putEach(e *exposition, group string, g *Group) {
	for _, p := range g.Positions {
		if value, known := of(p); known {
			e.put(value, "consumergroup", group, "partition", strconv.Itoa(int(p.Index)), "topic", label(p.Topic))
		}
	}
}

func putCommittedSums(e *exposition, group string, g *Group) {
	for _, topic := range slices.Sorted(maps.Keys(g.Sums)) {
		e.put(g.Sums[topic].Committed, "consumergroup", group, "topic", label(topic))
	}
}

func putLagSums(e *exposition, group string, g *Group) {
	for _, topic := range slices.Sorted(maps.Keys(g.Sums)) {
		if sum := g.Sums[topic]; !sum.LacksLag {
			e.put(sum.Lag, "consumergroup", group, "topic", label(topic))
		}
	}
}
