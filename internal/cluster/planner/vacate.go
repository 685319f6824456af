package planner

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// repairFill is how full the replacement of a dead broker may make a disk, in percent. A move to a fuller one is cancelled.
const repairFill = 90

// The order in which partitions get the room that there is.
const (
	belowMinISR = iota
	onDead
	onDraining
	ofDeleted
	urgencies // it has no replica that must go
)

func (p *part) urgency() int {
	switch {
	case p.cancelled || !slices.ContainsFunc(p.to, (*host).mustGo):
		return urgencies
	case p.class == deleted:
		return ofDeleted
	case len(p.ISR) < p.MinISR:
		return belowMinISR
	case slices.ContainsFunc(p.to, func(h *host) bool { return h.standing == dead }):
		return onDead
	}
	return onDraining
}

// reconsider cancels a move of the planner that nobody wants any more, or whose target is too full.
func (l *layout) reconsider(p *part) {
	if p.Move == meta.NoMove || p.Leader == kafka.NoBroker {
		return
	}
	mustGo := func(id kafka.BrokerID) bool { return l.byID[id] != nil && l.byID[id].mustGo() }
	overflows := func(id kafka.BrokerID) bool {
		d := l.in.Disks[id]
		return d != nil && !p.InSync(id) && (d.Full || d.Total > 0 && d.Used() > d.share(max(repairFill, l.in.Settings.MoveFill)))
	}
	unwanted := p.Move == meta.MoveDrain && !slices.ContainsFunc(p.Removing, mustGo) ||
		p.Move == meta.MoveBalance && !l.in.Image.IsBalancing()
	isOriginal := func(id kafka.BrokerID) bool { return !slices.Contains(p.Adding, id) }
	if (unwanted || slices.ContainsFunc(p.Adding, overflows)) && l.mayKeepOnly(p, isOriginal) {
		p.cause, p.cancelled = p.Move, true
	}
}

// mayKeepOnly reports whether the controller lets the other replicas go at once: one of the ISR is left to lead, and no complete
// copy goes unless min ISR of them stay.
func (l *layout) mayKeepOnly(p *part, stays func(kafka.BrokerID) bool) bool {
	complete := slices.Concat(p.ISR, p.ELR)
	left := slices.DeleteFunc(slices.Clone(complete), func(id kafka.BrokerID) bool { return !stays(id) })
	leads := slices.ContainsFunc(p.ISR, func(id kafka.BrokerID) bool { return stays(id) && l.in.Image.Broker(id).IsLive() })
	return leads && (len(left) == len(complete) || len(left) >= p.MinISR)
}

// vacate replaces all of a partition's replicas that must go, in one move: it ends only when its whole target is in sync.
func (l *layout) vacate(p *part, plan *Plan) {
	cause, fill := meta.MoveDrain, l.in.Settings.MoveFill
	if slices.ContainsFunc(p.to, func(h *host) bool { return h.standing == dead }) {
		cause, fill = meta.MoveReplace, max(repairFill, fill)
	}
	trial := *p
	trial.to = slices.Clone(p.to)
	stuck := Stuck{Topic: p.topic, Partition: p.Index}
	for n, h := range p.to {
		if !h.mustGo() {
			continue
		}
		stuck.Broker = h.id
		if trial.to[n] = l.best(&trial, n, fill); trial.to[n] == nil {
			trial.to[n] = h
			plan.Stuck = append(plan.Stuck, l.whyNone(&trial, stuck, plan))
			return
		}
	}
	narrows := racksOf(trial.to) < racksOf(p.to)
	if narrows && cause != meta.MoveReplace {
		plan.Stuck = append(plan.Stuck, l.whyNarrow(&trial, stuck))
		return
	}
	if stuck = l.whyNotYet(&trial, stuck); stuck.Why != 0 {
		plan.Stuck = append(plan.Stuck, stuck)
		return
	}
	for n, h := range trial.to {
		if h != p.to[n] {
			l.exchange(p, n, h, cause)
		}
	}
	p.narrowed = p.narrowed || narrows
}

// best is the broker with room that should take the place of the nth replica, nil if there is none: one in a rack that the
// partition would lack, and then the one with the least of its class.
func (l *layout) best(p *part, n, fill int) (best *host) {
	bestShares := true
	for _, h := range l.hosts {
		lighter := best == nil || cmp.Or(cmp.Compare(h.load[p.class], best.load[p.class]), h.replicas-best.replicas) < 0
		if h.standing != open || !lighter && (!bestShares || h.rack == "") || slices.Contains(p.to, h) || !h.fits(p.size, fill) {
			continue
		}
		shares := slices.ContainsFunc(p.to, func(x *host) bool { return x != p.to[n] && !x.mustGo() && x.rack == h.rack })
		if shares == bestShares && lighter || bestShares && !shares {
			best, bestShares = h, shares
		}
	}
	return best
}

// whyNone says why no broker takes a replica.
func (l *layout) whyNone(p *part, s Stuck, plan *Plan) Stuck {
	s.Why = NoBroker
	waited := kafka.NoBroker
	for _, h := range l.hosts {
		switch {
		case slices.Contains(p.to, h):
		case h.standing == away:
			waited = h.id
		case h.standing == open:
			s.Why = NoRoom
			if p.urgency() <= onDead && !slices.Contains(plan.Cramped, h.id) {
				plan.Cramped = append(plan.Cramped, h.id)
			}
		}
	}
	if waited != kafka.NoBroker {
		s.Why, s.Broker = BrokerAway, waited
	}
	return s
}

// whyNarrow says why no broker of another rack takes a replica.
func (l *layout) whyNarrow(p *part, s Stuck) Stuck {
	s.Why = NoRack
	for _, h := range l.hosts {
		switch {
		case p.sharesRack(h, -1):
		case h.standing == away:
			s.Why, s.Broker = BrokerAway, h.id
			return s
		case h.standing == open:
			s.Why = NoRoom
		}
	}
	return s
}

// whyNotYet says what a move that has its target has to wait for; Why is 0 for nothing.
func (l *layout) whyNotYet(p *part, s Stuck) Stuck {
	stays := func(id kafka.BrokerID) bool {
		return !slices.Contains(p.Adding, id) || slices.Contains(p.to, l.byID[id])
	}
	switch at := slices.IndexFunc(p.to, func(h *host) bool { return h.standing == away }); {
	case p.IsReassigning() && p.Move == meta.NoMove:
		s.Why = OperatorMoves
	case p.Leader == kafka.NoBroker:
		s.Why = NoLeader
	case at >= 0:
		s.Why, s.Broker = BrokerAway, p.to[at].id
	case p.IsReassigning() && !l.mayKeepOnly(p, stays):
		s.Why = TooFewCopies
	}
	return s
}
