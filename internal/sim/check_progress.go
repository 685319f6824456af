package sim

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/planner"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/probe/stall"
)

const (
	progressEvery = 250 * time.Millisecond
	// waitMax bounds a write and a transaction: a hang has to be noticed, and then come two elections and the clients' timeouts.
	waitMax = stall.Limit + 7*time.Second
	// quietMax is for how long health may be 0 beside something that is overdue: the client has to ask again.
	quietMax = produceGive + time.Second
	// moveMax bounds a move between sound brokers, and unlistedMax the time until any other is listed as stuck.
	moveMax     = 25 * time.Second
	unlistedMax = planner.StandingAfter + waitMax
)

// progress checks that whatever waits has a cause among the faults, and that somebody is told.
type progress struct {
	w           *World
	waits, seen map[string]wait // by what waits, at the last look and at this one
	unwell      time.Duration   // when health was last not 0
}

// wait has three times of the world: when it began, had a cause last, and was listed as stuck last.
type wait struct{ began, excused, listed time.Duration }

// works reports whether a broker runs and its disk answers, however slowly.
func works(n *node) bool { return !n.isDown() && !n.hang.blocks() }

func hasRoom(n *node) bool { return works(n) && !n.dir.Full() }

func (x *progress) hasQuorum() bool {
	return 2*len(slices.DeleteFunc(slices.Clone(x.w.nodes), works)) < len(x.w.nodes) // all of them vote
}

// serves reports whether most voters, an eligible leader and min ISR replicas are sound.
func (x *progress) serves(p meta.Partition, isSound func(*node) bool) bool {
	sound := slices.DeleteFunc(slices.Clone(p.Replicas), func(id kafka.BrokerID) bool {
		isArriving := slices.Contains(p.Adding, id) && !p.InSync(id) // its move has a bound of its own
		return isArriving || !isSound(x.w.node(id))
	})
	isEligible := func(id kafka.BrokerID) bool { return p.InSync(id) || slices.Contains(p.ELR, id) }
	return x.hasQuorum() && len(sound) >= p.MinISR && slices.ContainsFunc(sound, isEligible)
}

// takesMarkers is serves for the end of a transaction. A full disk is no cause there, unless it lacks committed records.
func (x *progress) takesMarkers(p meta.Partition) bool {
	return x.serves(p, func(n *node) bool {
		r := n.replicas[idOf(p)]
		return hasRoom(n) || works(n) && r != nil && r.l.End() >= x.w.check.historyOf(r.id).end()
	})
}

func idOf(p meta.Partition) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: p.TopicID, Partition: p.Index}
}

func (x *progress) look() {
	w := x.w
	if w.healing {
		return
	}
	w.after(progressEvery, x.look)
	if w.unhealthy() != "" {
		x.unwell = w.now
	}
	x.waits, x.seen = x.seen, map[string]wait{}
	for _, p := range w.load.producers {
		if state, ok := w.check.newest.Partition(p.id()); ok && len(p.window) > 0 {
			what := fmt.Sprintf("the write %d of producer %d to partition %d", p.window[0].sequence, p.pid, p.partition)
			x.client(what, x.serves(state, hasRoom))
		}
	}
	all := partitionsOf(w.check.newest)
	if w.plan.transactional {
		x.transactions(all)
	}
	for _, p := range all {
		if p.IsReassigning() {
			x.move(p)
		}
	}
}

// transactions takes every partition to be involved in each.
func (x *progress) transactions(all []meta.Partition) {
	canBegin, canEnd := true, true
	for _, p := range all {
		canBegin = canBegin && x.serves(p, hasRoom)
		canEnd = canEnd && x.takesMarkers(p)
	}
	x.client(fmt.Sprint("commit number ", x.w.result.Faults["transactions "+committed.String()]+1), canBegin)
	for _, p := range all {
		for _, b := range x.w.check.ledger.open[idOf(p)] {
			x.client("the end of "+b.work.String(), canEnd)
		}
	}
}

// waiting notes something that has not ended, and ends the world if it could have for longer than limit.
func (x *progress) waiting(what string, canEnd bool, limit time.Duration) wait {
	now := x.w.now
	it, known := x.waits[what]
	if !known {
		it = wait{now, now, now}
	}
	if !canEnd {
		it.excused = now
	}
	if now-it.excused > limit {
		x.w.find("STALLED: %s has waited for %s, though enough brokers are sound:\n%s", what, limit, x.w.check.newest)
	}
	x.seen[what] = it
	return it
}

func (x *progress) client(what string, canEnd bool) {
	waited := x.w.now - x.waiting(what, canEnd, waitMax).began
	if waited <= waitMax {
		return
	}
	x.w.count("looks at a stall")
	if x.w.now-x.unwell > quietMax {
		x.w.find("SILENT: %s has waited for %s, and health is 0", what, waited)
	}
}

func (x *progress) move(p meta.Partition) {
	w := x.w
	what := fmt.Sprintf("the move of %s-%d to %v", w.check.newest.TopicByID(p.TopicID).Name, p.Index, p.Target())
	isUnfit := func(id kafka.BrokerID) bool { return !hasRoom(w.node(id)) || w.node(id).lag > 0 }
	it := x.waiting(what, x.serves(p, works) && !slices.ContainsFunc(p.Target(), isUnfit), moveMax)
	isListed := slices.ContainsFunc(w.nodes, func(n *node) bool { return works(n) && n.moving.listsAsStuck(p) })
	if isListed {
		w.count("looks at a stuck move")
	}
	if isListed || !x.hasQuorum() {
		it.listed = w.now
		x.seen[what] = it
	}
	if w.now-it.listed > unlistedMax {
		w.find("SILENT: %s has not ended in %s, and is not listed as stuck", what, unlistedMax)
	}
}
