package reassignment

import (
	"cmp"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Rate is the traffic of one partition in bytes per second. Out counts consumers, and not followers.
type Rate struct{ In, Out int64 }

// Traffic holds the smoothed rates that the leaders have reported. Idle partitions are absent.
type Traffic map[kafka.TopicIDPartition]Rate

const (
	// idleRate is the mean traffic per broker, in bytes per second, below which the figures say nothing about how the
	// topics will be used. The planner then works as if it had no figures.
	idleRate = 1 << 10
	// hotPercent is the traffic, in percent of a broker's mean, from which one partition rules out an even load.
	hotPercent = 115
)

// assignTraffic sets each partition's rate, and decides whether the figures are large enough to plan with.
func (l *layout) assignTraffic() {
	var total int64
	for id, rate := range l.in.Traffic {
		if p := l.partition(id); p != nil && p.topic.Deleted == nil {
			p.rate = Rate{In: max(0, rate.In), Out: max(0, rate.Out)}
			total += p.rate.In + p.rate.Out
		}
	}
	l.knowsTraffic = total > 0 && total >= idleRate*int64(len(l.hosts))
}

// markHot marks the partitions that exceed a broker's share of the traffic goal `g` by themselves. It also caps each
// partition's demand at that share. A hot partition thus fills exactly one broker per replica, and the targets of the
// other brokers come from the remaining traffic.
func (l *layout) markHot(g goal, brokers int) {
	share := func() (sum int64) {
		for i := range l.parts {
			sum += l.parts[i].demand[g] * int64(l.parts[i].carriers(g))
		}
		return sum / int64(brokers)
	}
	const rounds = 4 // Each cap lowers the share, so the cap is applied repeatedly.
	for round, capped := 0, true; capped && round < rounds; round++ {
		limit := max(share(), idleRate)
		capped = false
		for i := range l.parts {
			if p := &l.parts[i]; p.demand[g] > limit {
				p.hot[g] = p.hot[g] || round == 0 && p.demand[g] > limit/100*hotPercent
				p.demand[g], capped = limit, true
			}
		}
	}
}

// isPinned reports whether a hot partition must stay on the broker: moving it would only overload another broker.
// It may leave a broker that has a second hot partition. With `leadOnly`, only the leadership would move.
func (p *plannedPartition) isPinned(h *host, leadOnly bool) bool {
	if p.hot[goalWrites] && !leadOnly {
		return h.hot[goalWrites] < 2
	}
	return p.hot[goalLeaderTraffic] && p.to[0] == h && h.hot[goalLeaderTraffic] < 2
}

// HotStatus names a partition whose traffic alone makes an even load impossible.
type HotStatus struct {
	Place
	In     int64  `json:"in_bytes_per_second"`
	Out    int64  `json:"out_bytes_per_second"`
	Reason string `json:"reason"`
}

// hotStatuses lists the hot partitions, the busiest first.
func (l *layout) hotStatuses() (list []HotStatus) {
	const reason = "it has more traffic than one broker's share, so no placement evens out the load: add partitions to the topic, " +
		"or spread its keys"
	for i := range l.parts {
		if p := &l.parts[i]; p.hot[goalWrites] || p.hot[goalLeaderTraffic] {
			list = append(list, HotStatus{Place: placeOf(p.topic, p.Index), In: p.rate.In, Out: p.rate.Out, Reason: reason})
		}
	}
	slices.SortStableFunc(list, func(a, b HotStatus) int { return cmp.Compare(b.In+b.Out, a.In+a.Out) })
	return list[:min(len(list), ListedMax)]
}
