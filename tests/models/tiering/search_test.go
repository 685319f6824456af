package tiering

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
)

// resource is a kind of event whose number a scenario limits.
type resource int

const (
	unlimited resource = iota
	writes
	uploads
	points
	trims
	switches
	elections
	lags
	recoveries
	powerCuts
	staleMounts
	damages
	rebuilds
	sweeps
	attachments
	claims
	stops
	resources
)

type budget [resources]int8

// scenario bounds one search.
type scenario struct {
	bounds     budget
	isUntiered bool // isUntiered is set if the partition has no tier record at the start.
	hasOldView bool // hasOldView is set if the leader of cluster 0 learns of metadata changes in a step of its own.
}

// step is the context of one event: the state that it changes, the cluster that acts, and the event's argument.
type step struct {
	*world
	*scenario
	mutant mutant
	c      *cluster
	arg    int8
}

type event struct {
	name  string
	run   func(step) bool
	costs resource
	args  int8 // args is the number of arguments to try.
	// clusters is the number of clusters that may act. An event with 0 is not an act of a running cluster.
	clusters int
}

var events = []event{
	{"write", step.write, writes, 1, 1},
	{"refresh metadata", step.refresh, unlimited, 1, 1},
	{"upload", step.upload, uploads, 1, 2},
	{"report manifest", step.checkList, unlimited, 1, 1},
	{"accept manifest", step.acceptOffer, unlimited, 1, 2},
	{"make point", step.makePoint, points, 1, 2},
	{"read back", step.readBack, unlimited, 2, 2},
	{"raise evictable", step.raiseEvictable, unlimited, 1, 2},
	{"evict", step.evict, unlimited, 1, 2},
	{"trim", step.trim, trims, 1, 2},
	{"accept start", step.acceptTrim, unlimited, 1, 2},
	{"enable", step.enable, switches, 1, 1},
	{"disable", step.disable, switches, 1, 1},
	{"lag", step.lag, lags, 2, 1},
	{"catch up", step.catchUp, unlimited, 1, 1},
	{"elect", step.elect, elections, 2, 1},
	{"force recovery", step.force, recoveries, 1, 1},
	{"align log", step.align, unlimited, 1, 1},
	{"scrub", step.scrub, unlimited, 1, 1},
	{"rebuild manifest", step.rebuild, rebuilds, pointsMax, 1},
	{"expire", func(s step) bool { return s.bounds[sweeps] > 0 && s.expire() }, unlimited, 1, 2},
	{"plan sweep", step.planSweep, sweeps, 1, 2},
	{"sweep", step.sweep, unlimited, 1, 2},
	{"wait", step.wait, unlimited, 1, 0},
	{"cut power", step.cutPower, powerCuts, 2, 0},
	{"mount stale copy", step.mountStaleCopy, staleMounts, 1, 0},
	{"damage", step.damage, damages, offsets, 1},
	{"heal", step.heal, unlimited, 1, 1},
	{"attach", step.attach, attachments, pointsMax, 0},
	{"claim", step.claim, claims, 1, 0},
	{"notice claim", step.notice, unlimited, 1, 0},
	{"stop cluster 0", step.stopFormerOwner, stops, 1, 0},
}

// visit records how the search reached a state.
type visit struct {
	parent              int32
	event, cluster, arg int8
}

type result struct {
	states    int
	evictions int // evictions counts the states in which a record is served from the store.
	violation string
	trace     string
}

// search holds the progress of a breadth-first search, which finds a shortest counterexample.
type search struct {
	scenario *scenario
	mutant   mutant
	seed     maphash.Seed
	seen     map[uint64]struct{} // seen has hashes; among a million states, a collision has odds below 1 in 10 million.
	visits   []visit
	next     []world
	scratch  world
	result
}

func explore(sc scenario, broken mutant) result {
	var first world
	m := metadata{tier: tier{exists: !sc.isUntiered}, generation: 1, owns: true}
	first.clusters[0], first.store.generation = cluster{isRunning: true, meta: m, view: m, seenClaim: 1}, 1
	s := &search{scenario: &sc, mutant: broken, seed: maphash.MakeSeed(), seen: map[uint64]struct{}{}}
	s.add(&first, visit{parent: -1})
	var level []world
	for index := int32(0); len(s.next) > 0 && s.violation == ""; {
		level, s.next = s.next, level[:0]
		for i := 0; i < len(level) && s.violation == ""; i++ {
			s.expand(&level[i], index)
			index++
		}
	}
	s.states = len(s.visits)
	return s.result
}

func (s *search) expand(from *world, index int32) {
	for i, e := range events {
		if e.costs != unlimited && from.used[e.costs] == s.scenario.bounds[e.costs] {
			continue
		}
		for c := range max(e.clusters, 1) {
			for arg := int8(0); arg < e.args && (e.clusters == 0 || from.clusters[c].isRunning); arg++ {
				s.try(from, visit{parent: index, event: int8(i), cluster: int8(c), arg: arg})
			}
		}
	}
}

func (s *search) try(from *world, v visit) {
	w, e := &s.scratch, &events[v.event]
	*w = *from
	st := step{world: w, scenario: s.scenario, mutant: s.mutant, c: &w.clusters[v.cluster], arg: v.arg}
	if !e.run(st) {
		return
	}
	if e.costs != unlimited {
		w.used[e.costs]++
	}
	for c := range w.clusters {
		if st.c = &w.clusters[c]; c == 1 || !s.scenario.hasOldView {
			st.refresh()
		}
	}
	s.add(w, v)
}

func (s *search) add(w *world, v visit) {
	hash := maphash.Comparable(s.seed, *w)
	if _, isSeen := s.seen[hash]; isSeen || s.violation != "" {
		return
	}
	s.seen[hash] = struct{}{}
	s.visits, s.next = append(s.visits, v), append(s.next, *w)
	if c := &w.clusters[0]; c.log().start > c.meta.tier.logStart(c.log().start) {
		s.evictions++
	}
	if s.violation = w.violation(); s.violation != "" {
		s.trace = s.traceTo(v)
	}
}

func (s *search) traceTo(v visit) string {
	var steps []string
	for ; v.parent >= 0; v = s.visits[v.parent] {
		text := events[v.event].name
		if events[v.event].args > 1 {
			text += fmt.Sprintf(" %d", v.arg)
		}
		if v.cluster == 1 {
			text += " in cluster 1"
		}
		steps = append(steps, text)
	}
	slices.Reverse(steps)
	return strings.Join(steps, ", ")
}
