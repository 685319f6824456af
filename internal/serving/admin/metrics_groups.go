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
		{gauge, "kafka_consumergroup_current_offset_sum", "Committed offsets, summed over the topic.",
			each(positionValue(committed).putSums)},
		{gauge, "kafka_consumergroup_lag_sum", "Lag, summed over the topic.", each(positionValue(lag).putSums)},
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

// putSums leaves out the topics of which a value is not known: their sums would be too small.
func (of positionValue) putSums(e *exposition, group string, g *Group) {
	sums, partly := map[string]float64{}, map[string]bool{}
	for _, p := range g.Positions {
		value, known := of(p)
		sums[p.Topic] += value
		partly[p.Topic] = partly[p.Topic] || !known
	}
	for _, topic := range slices.Sorted(maps.Keys(sums)) {
		if !partly[topic] {
			e.put(sums[topic], "consumergroup", group, "topic", label(topic))
		}
	}
}
