package reassignment

import (
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Stall is the way in which a running reassignment fails to make progress.
type Stall uint8

// These are the values of Stall. Zero means that the reassignment is not stalled.
const (
	StallIdle     Stall = iota + 1 // No data arrives at the new replicas.
	StallOutpaced                  // The partition grows at least as fast as it is copied.
)

const (
	// IdleTimeout is how long a reassignment may copy nothing before it counts as stalled. The delay that the
	// replication throttle can cause is added to it.
	IdleTimeout = 30 * time.Second
	// outpacedWindow is the period within which the bytes left to copy must decrease. Otherwise the reassignment
	// counts as too slow.
	outpacedWindow = 5 * time.Minute
	// bytesBetweenFetches is how much data may pass the throttle between two fetches of the same reassignment: one
	// large batch for each of the broker's concurrent reassignments.
	bytesBetweenFetches = movesPerBroker << 20
)

// ProgressTracker holds the observed progress of each running reassignment. The zero value is ready to use.
type ProgressTracker map[kafka.TopicIDPartition]moveProgress

type moveProgress struct {
	target   []kafka.BrokerID
	copied   int64     // copied is the total size of the target replicas that are not in sync yet.
	copiedAt time.Time // copiedAt is when `copied` last changed.
	left     int64     // left is the number of bytes that remained to be copied at the time leftAt.
	leftAt   time.Time
	outpaced bool // outpaced is true if `left` did not decrease during the last outpacedWindow.
	stall    Stall
}

// After returns the tracker updated with the replica sizes in `plan`. A nil plan means that no reassignment is
// running.
func (w ProgressTracker) After(plan *Plan, now time.Time) ProgressTracker {
	if plan == nil {
		return nil
	}
	l, next := plan.layout, ProgressTracker{}
	timeout := IdleTimeout + bytesBetweenFetches*time.Second/time.Duration(max(1, l.in.Settings.MoveRate))
	for i := range l.parts {
		p := &l.parts[i]
		if !p.IsReassigning() {
			continue
		}
		var held, left int64
		for _, h := range l.laggingTargets(p) {
			size := l.sizes[Replica{p.id(), h.id}]
			held += size
			left += p.size - size
		}
		x := w[p.id()]
		if !slices.Equal(x.target, p.Target()) {
			x = moveProgress{target: p.Target(), copied: held, copiedAt: now, left: left, leftAt: now}
		}
		next[p.id()] = x.after(held, left, now, timeout)
	}
	return next
}

func (x moveProgress) after(held, left int64, now time.Time, timeout time.Duration) moveProgress {
	if held != x.copied {
		x.copied, x.copiedAt = held, now
	}
	if now.Sub(x.leftAt) >= max(outpacedWindow, timeout) {
		x.outpaced = left >= x.left
		x.left, x.leftAt = left, now
	}
	switch {
	case now.Sub(x.copiedAt) >= timeout:
		x.stall = StallIdle
	case x.outpaced && left >= x.left:
		x.stall = StallOutpaced
	default:
		x.stall = 0
	}
	return x
}

// Stalls returns the stalled reassignments, for use as Input.Stalls.
func (w ProgressTracker) Stalls() map[kafka.TopicIDPartition]Stall {
	stalls := map[kafka.TopicIDPartition]Stall{}
	for id, x := range w {
		if x.stall != 0 {
			stalls[id] = x.stall
		}
	}
	return stalls
}

// laggingTargets returns the brokers in a reassignment's target that are not in the ISR yet.
func (l *layout) laggingTargets(p *plannedPartition) []*host {
	return slices.DeleteFunc(l.hostsOf(p.Target()), func(h *host) bool { return p.InSync(h.id) })
}

// whyStalled returns why a running reassignment is stuck, or nil if it makes progress. If all lagging target
// replicas are on full disks, it reports DiskFull immediately, without waiting for a stall to be observed.
func (l *layout) whyStalled(p *plannedPartition) *Stuck {
	behind, stall := l.laggingTargets(p), l.in.Stalls[p.id()]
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
	case stall == StallOutpaced:
		return because(TooSlow, withRoom[0])
	case p.Leader == kafka.NoBroker:
		return because(NoLeader, leader)
	case leader.disk != nil && slices.Contains(leader.disk.Corrupt, p.id()):
		return because(LeaderCorrupt, leader)
	}
	for _, h := range append(withRoom, leader) {
		switch {
		case h.noReport || !l.in.Image.Broker(h.id).IsLive():
			return because(BrokerAway, h)
		case h != leader && h.disk != nil && h.disk.LacksFiles:
			return because(LacksFiles, h)
		}
	}
	return because(NoProgress, withRoom[0])
}

// listStalled adds the stalled reassignments to plan.Stuck, except those that the plan changes or has already
// listed.
func (l *layout) listStalled(plan *Plan) {
	for i := range l.parts {
		if p := &l.parts[i]; p.blocker != nil && p.cause == meta.NotPlanned && p.urgency() == urgencyNone {
			plan.Stuck = append(plan.Stuck, *p.blocker)
		}
	}
}
