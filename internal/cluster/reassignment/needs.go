package reassignment

import (
	"fmt"
	"math"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

// need is a reason for continuous balancing to move partitions.
type need struct {
	kind   needKind
	about  imbalance // about is set for needShare and needEvenLoad.
	reason string
}

type needKind uint8

// The kinds from needShare on are met by a whole balance.
const (
	needRelief      needKind = iota + 1 // A disk is nearly full.
	needRacks                           // A partition's replicas could be spread better over the racks.
	needLeaderRacks                     // A preferred leader is outside its topic's leader.racks.
	needShare                           // A broker has almost nothing, typically because it is new.
	needEvenLoad                        // A large imbalance has lasted.
	needRest                            // The budget did not pay for all moves of an earlier need.
	needReview                          // An earlier need was met with the traffic of only a part of the window.
)

// imbalance says that a broker is far above (side 1) or below (side -1) its target in a goal. With goalReplicas, it
// says that the broker has almost nothing.
type imbalance struct {
	broker kafka.BrokerID
	goal   goal
	side   float64
}

// An imbalance is large from these distances to the target. Traffic must exceed both of its limits.
const (
	largeDiskPoints     = 8
	largeTrafficPercent = 25
	largeTrafficRate    = 16 << 10
)

// history is what continuous balancing has observed of the load.
type history struct {
	// lasted grows while an imbalance is large, and shrinks twice as fast while it is not. A daily wave or a burst
	// therefore never adds up, and a short pause does not hide a real imbalance.
	lasted map[imbalance]time.Duration
	// average holds each partition's mean rates in and out over the period `covered`.
	average map[kafka.TopicIDPartition][2]float64
	covered time.Duration
	// awaitsReview is true if partitions were placed by an average that did not cover the window. Such a placement may
	// suit only some hours of the day, so it is reviewed once, when the average covers the window.
	awaitsReview bool
}

// coversWindow reports whether the average stands for the whole window, apart from one observation period.
func (y *history) coversWindow(in ContinuousInput) bool {
	return y.covered >= in.window()-in.observation()
}

// observe adds the present state, which stands for the time `passed`. Without traffic figures it adds nothing.
func (y *history) observe(l *layout, passed time.Duration) {
	if l.in.Traffic == nil {
		return
	}
	if !l.knowsTraffic {
		l.setGoals()
	}
	window, large := l.in.Continuous.window(), l.imbalances()
	if len(y.lasted) == 0 && len(large) > 0 && !y.awaitsReview { // The load has changed, so older figures should count for little.
		y.covered = min(y.covered, window/8)
	}
	lasted := map[imbalance]time.Duration{}
	for x, d := range y.lasted {
		if d > 2*passed {
			lasted[x] = d - 2*passed
		}
	}
	for _, x := range large {
		lasted[x] = min(y.lasted[x]+passed, window)
	}
	y.lasted, y.covered = lasted, min(y.covered+passed, window)
	weight := 1.0
	if passed < y.covered {
		weight = float64(passed) / float64(y.covered)
	}
	average := make(map[kafka.TopicIDPartition][2]float64, len(y.average))
	for i := range l.parts {
		p := &l.parts[i]
		mean := y.average[p.id()]
		mean[0] += weight * (float64(p.rate.In) - mean[0])
		mean[1] += weight * (float64(p.rate.Out) - mean[1])
		if mean[0]+mean[1] >= 1 || p.rate != (Rate{}) {
			average[p.id()] = mean
		}
	}
	y.average = average
}

func (y *history) traffic() Traffic {
	traffic := make(Traffic, len(y.average))
	for id, mean := range y.average {
		traffic[id] = Rate{In: int64(mean[0]), Out: int64(mean[1])}
	}
	return traffic
}

// imbalances lists the large imbalances of the present state.
func (l *layout) imbalances() (list []imbalance) {
	open, replicas := l.openHosts(), 0
	for _, h := range open {
		replicas += h.replicas
	}
	for _, h := range open {
		// A small disk or a hot partition can be a good reason for few replicas.
		hasLittle := 2*float64(h.replicas) < float64(replicas)/float64(len(open))*min(1, 1/h.scale)
		for g := range goalReplicas {
			m := &h.gauges[g]
			off, limit := float64(m.value)-m.target, max(m.target*largeTrafficPercent/100, largeTrafficRate)
			if g == goalDisk {
				limit = h.capacity() * largeDiskPoints / 100
			}
			if m.perUnit > 0 && math.Abs(off) > limit {
				list = append(list, imbalance{h.id, g, math.Copysign(1, off)})
			}
			hasLittle = hasLittle && (g == goalLeaderTraffic || m.perUnit == 0 || 2*float64(m.value) <= m.target)
		}
		if hasLittle {
			list = append(list, imbalance{h.id, goalReplicas, -1})
		}
	}
	return list
}

// needsMax is how many brokers' needs one check tries to meet, because each try costs a whole plan.
const needsMax = 3

// needs returns the imbalances that are large now and have lasted, those of new brokers first.
func (y *history) needs(l *layout) []need {
	var shares, loads []need
	for _, x := range l.imbalances() {
		switch lasted := y.lasted[x]; {
		case x.goal == goalReplicas && lasted >= l.in.Continuous.observation():
			shares = append(shares, need{needShare, x, x.String()})
		case lasted >= l.in.Continuous.window()/4*3:
			loads = append(loads, need{needEvenLoad, x, x.String() + ", and this has lasted"})
		}
	}
	list := append(shares, loads...)
	list = list[:min(len(list), needsMax)]
	if y.awaitsReview && y.coversWindow(l.in.Continuous) {
		list = append(list, need{kind: needReview,
			reason: "an earlier decision knew the traffic of only a part of the window, and the average of the whole window is uneven"})
	}
	return list
}

// forget makes an imbalance that no move helps start again, so that other imbalances get their turn.
func (y *history) forget(n need) { delete(y.lasted, n.about) }

// describe returns the decision for a check that has nothing to move.
func (y *history) describe(l *layout) Decision {
	if l.in.Traffic == nil {
		return Decision{Action: ActionWait, Reason: "the traffic figures are missing or old, so no partition moves for load"}
	}
	if large := l.imbalances(); len(large) > 0 {
		x := slices.MaxFunc(large, func(a, b imbalance) int { return int((y.lasted[a] - y.lasted[b]) / time.Second) })
		return Decision{Action: ActionObserve, Reason: x.String() + "; the controller acts if this lasts"}
	}
	return Decision{Action: ActionNone, Reason: "no imbalance is large"}
}

// String describes the imbalance for operators.
func (x imbalance) String() string {
	side := "above"
	if x.side < 0 {
		side = "below"
	}
	switch x.goal {
	case goalDisk:
		return fmt.Sprintf("the disk usage of broker %d is more than %d points %s its share", x.broker, largeDiskPoints, side)
	case goalWrites:
		return fmt.Sprintf("the writes of broker %d are more than %d %% %s its share", x.broker, largeTrafficPercent, side)
	case goalLeaderTraffic:
		return fmt.Sprintf("the leader traffic of broker %d is more than %d %% %s its share", x.broker, largeTrafficPercent, side)
	}
	return fmt.Sprintf("broker %d has less than half of its share of the replicas", x.broker)
}

// fullDiskNeed returns the need to relieve a disk that is well above move.disk.max.percent.
func (l *layout) fullDiskNeed() (n need, found bool) {
	fill := l.in.Settings.MoveFill
	percent := min(fill+relieveAbove, (fill+100)/2)
	for _, h := range l.openHosts() {
		switch {
		case h.isFull():
			return need{kind: needRelief, reason: fmt.Sprintf("the disk of broker %d is full", h.id)}, true
		case h.isAbove(percent):
			return need{kind: needRelief, reason: fmt.Sprintf("the disk of broker %d is more than %d %% full", h.id, percent)}, true
		}
	}
	return need{}, false
}

// hasNarrowPartition reports whether a topic that is not excluded has a partition that could be spread better over the racks.
func (l *layout) hasNarrowPartition() bool {
	open := l.openRacks()
	return slices.ContainsFunc(l.topics, func(t *topicLayout) bool {
		return slices.ContainsFunc(t.parts, func(p plannedPartition) bool { return p.isNarrow(open) }) && !IsExcluded(t.parts[0].topic)
	})
}

// hasMisplacedLeader reports whether a topic that is not excluded has a preferred leader outside its leader.racks,
// although a broker in those racks is open.
func (l *layout) hasMisplacedLeader() bool {
	open := l.openHosts()
	return slices.ContainsFunc(l.topics, func(t *topicLayout) bool {
		isOutside := func(p plannedPartition) bool { return p.class != deleted && !t.wantsLeaderOn(p.to[0]) }
		return slices.ContainsFunc(open, t.wantsLeaderOn) && !IsExcluded(t.parts[0].topic) && slices.ContainsFunc(t.parts, isOutside)
	})
}

// planFor plans the moves for a need, and reports whether they address it. A balance that does not help the broker in
// question is discarded, or an imbalance without a remedy would cause moves for every small imbalance.
func (l *layout) planFor(n need) (helps bool) {
	switch n.kind {
	case needRelief:
		l.relieve(l.openHosts(), l.in.Settings.MoveFill)
		return true
	case needRacks:
		l.spread(true)
		return true
	case needLeaderRacks:
		l.preferLeaderRacks()
		return true
	case needReview:
		if !slices.ContainsFunc(l.openHosts(), (*host).hasUnevenTraffic) {
			return false
		}
		fallthrough
	case needRest:
		l.balance()
		return true
	}
	if !l.knowsTraffic {
		l.setGoals()
	}
	h := l.host(n.about.broker)
	level, replicas := h.gauges[n.about.goal].level, h.replicas
	l.balance()
	if n.kind == needShare {
		return h.replicas > replicas
	}
	return n.about.side*(level-h.gauges[n.about.goal].level) >= 1
}

// hasUnevenTraffic reports whether the broker's traffic is far enough from its share for a balance to start.
func (h *host) hasUnevenTraffic() bool {
	return h.gauges[goalWrites].isUneven() || h.gauges[goalLeaderTraffic].isUneven()
}
