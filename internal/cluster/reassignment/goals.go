package reassignment

import (
	"math"
	"slices"
)

// goal is a quantity that a balance evens out among the brokers. The goals are listed by priority.
type goal uint8

const (
	goalDisk          goal = iota // The bytes of a broker's replicas, in proportion to the size of its disk.
	goalWrites                    // The bytes per second that a broker writes, as leader or follower.
	goalLeaderTraffic             // The bytes per second that a broker's leaders receive and send.
	goalReplicas
	goalLeaders
	goals
)

// amounts holds one quantity for each goal.
type amounts [goals]int64

// gauge measures one broker against one goal. Its level is the distance from the target in units of the goal's
// tolerance: -1 to 1 is even.
type gauge struct {
	value           int64
	target, perUnit float64 // perUnit is 1 divided by the tolerance, or 0 if the goal does not apply.
	level           float64
	// alerted is true once the level has been beyond alertLevel in this plan.
	alerted    bool
	alertLevel float64
}

// A search starts to work on a broker beyond actLevel, and continues until the broker is within doneLevel. The gap
// between the two keeps small changes of the figures from causing moves.
const (
	actLevel  = 2
	doneLevel = 1.3
)

// startLevels replace actLevel until a balance has made its first move. A balance moves each replica only once, and so
// may end a little short of actLevel. The next balance must not start for that remainder.
var startLevels = [goals]float64{2.4, 2.9, 2.9, 4, 4}

// The tolerance of the disk goal is an eighth of the mean usage, within these bounds in percentage points.
const (
	diskToleranceMin = 0.5
	diskToleranceMax = 2.0
)

// goalWeights expresses the priority of the goals.
var goalWeights = [goals]float64{0.25, 1, 0.2, 0.002, 0.002}

// penalties holds what a broker costs in addition beyond a level. The penalty of a disk outweighs all other goals.
// The penalty of traffic lets the search relieve a broker that is far off, even if others end a little less even.
var penalties = [goals]struct{ level, weight float64 }{goalDisk: {actLevel, 1e4}, goalWrites: {2.5, 3}, goalLeaderTraffic: {2.5, 3}}

func (m *gauge) add(n int64) {
	m.value += n
	m.level = m.levelWith(0)
	m.alerted = m.alerted || m.isUneven()
}

func (m *gauge) levelWith(n int64) float64 { return (float64(m.value+n) - m.target) * m.perUnit }

func (m *gauge) isUneven() bool { return m.perUnit > 0 && math.Abs(m.level) > m.alertLevel }
func (m *gauge) isOver() bool   { return m.alerted && m.level > doneLevel }
func (m *gauge) isUnder() bool  { return m.alerted && m.level < -doneLevel }

// excess returns the squared distance of a level from the even range.
func excess(level float64) float64 {
	if beyond := math.Abs(level) - 1; beyond > 0 {
		return beyond * beyond
	}
	return 0
}

func costAt(g goal, level float64) float64 {
	cost := goalWeights[g] * excess(level)
	if beyond := math.Abs(level) - penalties[g].level; beyond > 0 {
		cost += penalties[g].weight * beyond * (1 + beyond)
	}
	return cost
}

// costOf returns by how much the broker's cost would rise if it gained (sign 1) or lost (sign -1) the amounts. `drift`
// is the rise of its squared levels, which ranks choices of equal cost.
func (h *host) costOf(a *amounts, sign int64) (cost, drift float64) {
	for g, n := range a {
		if m := &h.gauges[g]; n != 0 {
			level := m.levelWith(sign * n)
			if math.Abs(level) > 1 || math.Abs(m.level) > 1 {
				cost += costAt(goal(g), level) - costAt(goal(g), m.level)
			}
			drift += goalWeights[g] * (level*level - m.level*m.level)
		}
	}
	return cost, drift
}

// driftWeight makes the drift count only among choices of nearly equal cost.
const driftWeight = 1e-3

func (g goal) isOfLeaders() bool { return g == goalLeaderTraffic || g == goalLeaders }

// carriers returns how many brokers carry the partition's demand for the goal.
func (p *plannedPartition) carriers(g goal) int {
	if g.isOfLeaders() {
		return 1
	}
	return len(p.to)
}

// demandOf returns what a replica of the partition, its leadership, or both add to a broker.
func (p *plannedPartition) demandOf(replica, leader bool) amounts {
	a := p.demand
	if !replica {
		a[goalDisk], a[goalWrites], a[goalReplicas] = 0, 0, 0
	}
	if !leader {
		a[goalLeaderTraffic], a[goalLeaders] = 0, 0
	}
	return a
}

// carry adds (sign 1) or removes (sign -1) a replica of the partition, its leadership, or both in the broker's gauges.
func (h *host) carry(p *plannedPartition, sign int64, replica, leader bool) {
	for g, n := range p.demandOf(replica, leader) {
		if n != 0 {
			h.gauges[g].add(sign * n)
			if p.hot[g] {
				h.hot[g] += sign
			}
		}
	}
}

// setGoals sets the demands of the heavy partitions and the gauges of the brokers. Nearly empty idle partitions are
// balanced by count instead.
func (l *layout) setGoals() {
	open := l.openHosts()
	if len(open) == 0 {
		return
	}
	for i := range l.parts {
		if p := &l.parts[i]; p.class == heavy {
			p.demand = amounts{p.size, p.rate.In, p.rate.In + p.rate.Out, 1, 1}
		}
	}
	l.markHot(goalWrites, len(open))
	l.markHot(goalLeaderTraffic, len(open))
	for i := range l.parts {
		for n, h := range l.parts[i].to {
			h.carry(&l.parts[i], 1, true, n == 0)
		}
	}
	for g := range goals {
		if g != goalDisk || !slices.ContainsFunc(open, func(h *host) bool { return h.capacity() == 0 }) {
			l.setTargets(g, open)
		}
	}
}

// setTolerances completes the gauges of the goal, whose targets add up to `total`.
func setTolerances(g goal, open []*host, total float64) {
	var capacity float64
	for _, h := range open {
		capacity += h.capacity()
	}
	for _, h := range open {
		m := &h.gauges[g]
		tolerance := max(m.target, total/float64(len(open))) * tolerancePercent / 100
		switch g {
		case goalDisk:
			tolerance = min(max(100*total/capacity/8, diskToleranceMin), diskToleranceMax) / 100 * h.capacity()
		case goalWrites, goalLeaderTraffic:
			tolerance = max(tolerance, idleRate/4)
		case goalReplicas: // Evening out the counts copies data for little gain, so their tolerance is wider.
			tolerance = max(2*tolerance, 0.6)
		case goalLeaders:
			tolerance = max(tolerance, 0.6)
		}
		m.perUnit, m.alertLevel = 1/tolerance, startLevels[g]
		m.add(0)
	}
}
