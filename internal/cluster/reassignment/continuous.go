package reassignment

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// DefaultWindow is the period over which continuous balancing judges the load. It covers one daily wave.
const DefaultWindow = 24 * time.Hour

// ContinuousInput holds the settings of continuous balancing, its budget, and the moves that it has chosen.
type ContinuousInput struct {
	Enabled bool
	// Window is the period over which the load is judged, or 0 for DefaultWindow. All other times derive from it.
	Window time.Duration
	// BytesPerDay is the budget for copying replicas, and BytesLeft is what remains of it.
	BytesPerDay, BytesLeft int64
	Pending                []Choice // Pending is the result of Continuous.Pending.
}

func (in ContinuousInput) window() time.Duration { return cmp.Or(in.Window, DefaultWindow) }

// checkInterval is the time between two checks: five minutes by default.
func (in ContinuousInput) checkInterval() time.Duration { return max(in.window()/288, time.Second) }

// observation is how long the cluster must have been calm, and a broker new, before a move: 30 minutes by default.
func (in ContinuousInput) observation() time.Duration { return in.window() / 48 }

// Action is the kind of a Decision.
type Action string

// These are the values of Action.
const (
	ActionObserve Action = "observe" // The cluster, or an imbalance, has not been observed for long enough.
	ActionWait    Action = "wait"    // Something in the cluster, or the budget, prevents moves.
	ActionNone    Action = "none"    // No move is needed, or no move helps.
	ActionMove    Action = "move"
)

// Decision is the result of one check of continuous balancing.
type Decision struct {
	Action Action `json:"action"`
	// Reason names brokers but no topics, so it may be shown to anybody who may describe the cluster.
	Reason string `json:"reason"`
	Moves  int    `json:"moves,omitempty"`
	Bytes  int64  `json:"bytes,omitempty"`
}

// Continuous is what continuous balancing remembers between checks. The zero value is the state of a new controller.
// It does no I/O, and is not safe for concurrent use.
type Continuous struct {
	checkedAt time.Time
	calmSince time.Time // calmSince is the time of the first check after the last reason to wait, or zero.
	history   history
	pending   []Choice
	startedAt time.Time // startedAt is when a pending move last started.
	// last is the need behind the latest moves. isUnfinished is true if the budget did not pay for all of them.
	last         need
	isUnfinished bool
	// arrived and left hold when a broker got a replica, and when it gave up a replica or a leadership.
	arrived map[Replica]time.Time
	left    map[departure]time.Time
}

// departure says that a broker has given up its replica of a partition, or only the preferred leadership.
type departure struct {
	Replica
	leadOnly bool
}

// returnAfterWindows is for how many windows a replica or a leadership does not return to the broker that it left.
const returnAfterWindows = 7

// IsDue reports whether Check should be called now. While continuous balancing is off, it forgets all state.
func (c *Continuous) IsDue(in Input, now time.Time) bool {
	if !in.Continuous.Enabled {
		*c = Continuous{}
		return false
	}
	return c.checkedAt.IsZero() || now.Sub(c.checkedAt) >= in.Continuous.checkInterval()
}

// Pending returns the moves that were chosen and have not started. The slice is never modified afterwards.
func (c *Continuous) Pending() []Choice { return c.pending }

// Started records that the controller has accepted the pending moves of these partitions.
func (c *Continuous) Started(ids []kafka.TopicIDPartition, now time.Time) {
	started := map[kafka.TopicIDPartition]bool{}
	for _, id := range ids {
		started[id] = true
	}
	var rest []Choice
	for _, x := range c.pending {
		if !started[x.Of] {
			rest = append(rest, x)
			continue
		}
		c.startedAt = now
		// A reassignment keeps a leader that remains a replica, so the change of leader follows as a move of its own.
		if copies := c.remember(x, now); copies && x.leader != x.To[0] && slices.Contains(x.To, x.leader) {
			rest = append(rest, Choice{Of: x.Of, From: x.To, To: x.To})
		}
	}
	c.pending = rest
}

// remember records when a move started, so that it is not undone, and reports whether the move copies a replica.
func (c *Continuous) remember(x Choice, now time.Time) (copies bool) {
	if c.arrived == nil {
		c.arrived, c.left = map[Replica]time.Time{}, map[departure]time.Time{}
	}
	for n, id := range x.From {
		if !slices.Contains(x.To, id) {
			c.left[departure{Replica{x.Of, id}, false}], copies = now, true
		}
		if !slices.Contains(x.From, x.To[n]) {
			c.arrived[Replica{x.Of, x.To[n]}] = now
		}
	}
	if x.From[0] != x.To[0] {
		c.left[departure{Replica{x.Of, x.From[0]}, true}] = now
	}
	return copies
}

// Check observes the cluster, and chooses moves if some are needed. The disk reports must include replica sizes.
func (c *Continuous) Check(in Input, now time.Time) Decision {
	window := in.Continuous.window()
	maps.DeleteFunc(c.arrived, func(_ Replica, at time.Time) bool { return now.Sub(at) >= window })
	maps.DeleteFunc(c.left, func(_ departure, at time.Time) bool { return now.Sub(at) >= returnAfterWindows*window })
	l, previous := newLayout(in), c.checkedAt
	c.checkedAt = now
	if why := l.whyContinuousWaits(); why != "" {
		c.isUnfinished = c.isUnfinished || len(c.pending) > 0
		c.calmSince, c.pending = time.Time{}, nil
		return Decision{Action: ActionWait, Reason: why}
	}
	if c.calmSince.IsZero() {
		c.calmSince, previous = now, now
	}
	// A long gap between two checks says nothing about the time in between.
	c.history.observe(l, min(now.Sub(previous), 2*in.Continuous.checkInterval()))
	if now.Sub(c.calmSince) < in.Continuous.observation() {
		return Decision{Action: ActionObserve, Reason: fmt.Sprintf("the controller observes the cluster for %s before it moves anything",
			units.Duration(max(in.Continuous.observation(), time.Second).Round(time.Second)))}
	}
	isMoving := countMoving(in.Image) > 0
	if !isMoving && c.startedAt.Before(previous) { // The remaining choices are void.
		c.pending = nil
	}
	var unmet Decision
	for _, n := range c.needs(l, isMoving) {
		d := c.meet(n, in)
		if d.Action == ActionMove {
			return d
		}
		unmet = cmp.Or(unmet, d)
	}
	if isMoving || len(c.pending) > 0 {
		return Decision{Action: ActionWait, Reason: "partitions are being reassigned"}
	}
	return cmp.Or(unmet, c.history.describe(l))
}

// needs lists the reasons to move partitions now, the most urgent first. Only a full disk does not wait for running
// reassignments.
func (c *Continuous) needs(l *layout, isMoving bool) (list []need) {
	if n, found := l.fullDiskNeed(); found && (len(c.pending) == 0 || c.last.kind != needRelief) {
		list = append(list, n)
	}
	if isMoving || len(c.pending) > 0 {
		return list
	}
	if l.hasNarrowPartition() {
		list = append(list, need{kind: needRacks, reason: "some partitions have more replicas in one rack than they need to"})
	}
	if l.hasMisplacedLeader() {
		list = append(list, need{kind: needLeaderRacks, reason: "some preferred leaders are outside their topic's leader.racks"})
	}
	if l.in.Traffic == nil {
		return list
	}
	if c.isUnfinished && c.last.kind >= needShare {
		list = append(list, need{kind: needRest, reason: "the reassignments of an earlier decision are not finished"})
	}
	return append(list, c.history.needs(l)...)
}

// meet plans the moves for a need, and chooses those that the budget pays for.
func (c *Continuous) meet(n need, in Input) Decision {
	l := c.layoutFor(n, in)
	helps := l.planFor(n)
	moves := l.moves()
	if !helps || len(moves) == 0 {
		c.history.forget(n)
		switch n.kind {
		case needRest:
			c.isUnfinished = false
			return Decision{}
		case needReview:
			c.history.awaitsReview = false
			return Decision{}
		}
		return Decision{Action: ActionNone, Reason: n.reason + ", but no allowed move helps"}
	}
	chosen, bytes := l.choose(moves)
	// The free moves of a plan fit the layout after its copies. If they were made again and again without the copies,
	// the leaders would change at almost every check until there is budget.
	onlyFreeAgain := c.isUnfinished && (n.kind == needRest || n.kind == needShare) && bytes == 0 &&
		len(chosen) < min(len(moves), choicesMax)
	if len(chosen) == 0 || onlyFreeAgain {
		return Decision{Action: ActionWait, Reason: n.reason + ", but too little of the daily budget is left"}
	}
	if c.pending = chosen; n.kind >= needShare || !c.isUnfinished {
		c.last, c.isUnfinished = n, n.kind >= needShare && len(chosen) < len(moves)
	}
	if n.kind >= needShare {
		clear(c.history.lasted)
		c.history.awaitsReview = !c.history.coversWindow(in.Continuous)
	}
	return Decision{Action: ActionMove, Reason: n.reason, Moves: len(chosen), Bytes: bytes}
}

// layoutFor returns a layout with the average traffic, in which the partitions that must stay cannot move.
func (c *Continuous) layoutFor(n need, in Input) *layout {
	if in.Traffic != nil {
		in.Traffic = c.history.traffic()
	}
	in.Arrived = map[Replica]bool{}
	if n.kind != needReview && n.kind != needRacks { // A review corrects the new replicas, and racks cannot wait for a window.
		for r := range c.arrived {
			in.Arrived[r] = true
		}
	}
	l := newLayout(in)
	l.left = map[departure]bool{}
	for d := range c.left {
		if p := l.partition(d.Of); p != nil {
			l.left[d], p.movedLately = true, true
		}
	}
	for _, t := range l.topics {
		excluded := IsExcluded(t.parts[0].topic)
		for i := range t.parts {
			// The replicas on a full disk fall out of sync, so relief must be able to move such partitions.
			p := &t.parts[i]
			p.frozen, p.tooLarge = excluded || !p.stable && n.kind != needRelief, p.size > in.Continuous.BytesPerDay
		}
	}
	return l
}

// whyContinuousWaits returns why continuous balancing may start no move now, or "".
func (l *layout) whyContinuousWaits() string {
	image := l.in.Image
	if id := l.blockingBroker(); id != kafka.NoBroker {
		return l.whyBlocking(id)
	}
	isNewer := func(b *meta.Broker) bool { return b.Features > image.FeatureLevel() }
	if slices.ContainsFunc(image.Hosts(), isNewer) {
		return "the cluster is being upgraded: `holdfast cluster upgrade` finalises the upgrade"
	}
	if image.IsBalancing() {
		return "a balance that an operator started is running"
	}
	for _, h := range l.hosts {
		if h.mustVacate() && image.LoadOf(h.id).Replicas > 0 {
			return fmt.Sprintf("broker %d is being drained", h.id)
		}
	}
	return ""
}
