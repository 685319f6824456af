package planner

import (
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Stall is how a move under way makes no progress.
type Stall uint8

// The stalls. The zero one is none.
const (
	Standing Stall = iota + 1 // nothing arrives
	Losing                    // the partition grows at least as fast as it is copied
)

const (
	// StandingAfter is for how long nothing may arrive, besides what the throttle explains.
	StandingAfter = 30 * time.Second
	// losingAfter is the time in which what is left to copy has to shrink.
	losingAfter = 5 * time.Minute
	// turnBytes pass the throttle between two fetches of one move: a large batch for each of a broker's moves.
	turnBytes = movesPerBroker << 20
)

// Watch is what has been seen of the moves under way. The zero one has seen nothing.
type Watch map[kafka.TopicIDPartition]watched

type watched struct {
	target []kafka.BrokerID
	held   int64     // bytes of the replicas that the move waits for
	heldAt time.Time // since when
	left   int64     // what they lacked at leftAt
	leftAt time.Time
	losing bool // that was no less than losingAfter before
	stall  Stall
}

// After is the watch once it has seen a plan; nil stands for one without moves.
func (w Watch) After(plan *Plan, now time.Time) Watch {
	if plan == nil {
		return nil
	}
	l, next := plan.layout, Watch{}
	patience := StandingAfter + turnBytes*time.Second/time.Duration(max(1, l.in.Settings.MoveRate))
	for i := range l.parts {
		p := &l.parts[i]
		if !p.IsReassigning() {
			continue
		}
		var held, left int64
		for _, h := range l.behind(p) {
			size := l.sizes[Replica{p.id(), h.id}]
			held += size
			left += p.size - size
		}
		x := w[p.id()]
		if !slices.Equal(x.target, p.Target()) {
			x = watched{target: p.Target(), held: held, heldAt: now, left: left, leftAt: now}
		}
		next[p.id()] = x.after(held, left, now, patience)
	}
	return next
}

func (x watched) after(held, left int64, now time.Time, patience time.Duration) watched {
	if held != x.held {
		x.held, x.heldAt = held, now
	}
	if now.Sub(x.leftAt) >= max(losingAfter, patience) {
		x.losing = left >= x.left
		x.left, x.leftAt = left, now
	}
	switch {
	case now.Sub(x.heldAt) >= patience:
		x.stall = Standing
	case x.losing && left >= x.left:
		x.stall = Losing
	default:
		x.stall = 0
	}
	return x
}

// Stalls is Input.Stalls.
func (w Watch) Stalls() map[kafka.TopicIDPartition]Stall {
	stalls := map[kafka.TopicIDPartition]Stall{}
	for id, x := range w {
		if x.stall != 0 {
			stalls[id] = x.stall
		}
	}
	return stalls
}

// behind are the brokers of a move's target that are not in sync.
func (l *layout) behind(p *part) []*host {
	return slices.DeleteFunc(l.hostsOf(p.Target()), func(h *host) bool { return p.InSync(h.id) })
}

// whyStalled is nil for a move that makes progress. Where only full disks are left to copy, it needs no time to tell.
func (l *layout) whyStalled(p *part) *Stuck {
	behind, stall := l.behind(p), l.in.Stalls[p.id()]
	withRoom := slices.DeleteFunc(slices.Clone(behind), (*host).isFull)
	because := func(why Obstacle, h *host) *Stuck {
		return &Stuck{Topic: p.topic, Partition: p.Index, Why: why, Broker: h.id}
	}
	leader := l.host(p.Leader)
	switch {
	case len(behind) == 0:
		return nil
	case len(withRoom) == 0:
		return because(DiskFull, behind[0])
	case stall == 0:
		return nil
	case stall == Losing:
		return because(TooSlow, withRoom[0])
	case p.Leader == kafka.NoBroker:
		return because(NoLeader, leader)
	case leader.disk != nil && slices.Contains(leader.disk.Corrupt, p.id()):
		return because(LeaderCorrupt, leader)
	}
	for _, h := range append(withRoom, leader) {
		switch {
		case h.silent || !l.in.Image.Broker(h.id).IsLive():
			return because(BrokerAway, h)
		case h != leader && h.disk != nil && h.disk.LacksFiles:
			return because(LacksFiles, h)
		}
	}
	return because(NoProgress, withRoom[0])
}

// listStalled adds the stalled moves to what is stuck, unless the plan changes them or has listed them.
func (l *layout) listStalled(plan *Plan) {
	for i := range l.parts {
		if p := &l.parts[i]; p.holdUp != nil && p.cause == meta.NoMove && p.urgency() == urgencies {
			plan.Stuck = append(plan.Stuck, *p.holdUp)
		}
	}
}
