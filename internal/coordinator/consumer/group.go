package consumer

import (
	"container/heap"
	"maps"
	"math"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/platform/plant"
	"holdfast/internal/protocol/kafka"
)

// Group is one group of the consumer protocol. Its methods are called one after the other, with a time that does not go back.
type Group struct {
	plant.None[fault]
	name groupName
	// epoch is in the log. It is above assignmentEpoch while a new target assignment is due.
	epoch           int32
	assignmentEpoch int32
	emptySince      kafka.Timestamp // by the wall clock

	members   map[string]*member
	static    map[string]*member // by instance id
	holders   map[partition]*member
	deadlines deadlines

	// How many members name each of these.
	topics, patterns, assignors, protocols tally
	classics                               int // members that speak the classic protocol
	behind                                 int // members that do not hold exactly their target

	plan      plan
	changedAt kafka.Timestamp // when the target or the members last changed
	weight    int64
}

// tally counts names.
type tally map[string]int

func (t tally) add(name string, by int) {
	if t[name] += by; t[name] == 0 || name == "" {
		delete(t, name)
	}
}

// New returns a group without members and records. Its epochs will be above the one given.
func New(name string, epoch int32) *Group {
	epoch = max(epoch, 0)
	return &Group{
		name: groupName(name), epoch: epoch, assignmentEpoch: epoch,
		members: map[string]*member{}, static: map[string]*member{}, holders: map[partition]*member{},
		topics: tally{}, patterns: tally{}, assignors: tally{}, protocols: tally{},
	}
}

// Size is the number of members.
func (g *Group) Size() int { return len(g.members) }

// Epoch is the group epoch. No member has had a higher one.
func (g *Group) Epoch() int32 { return g.epoch }

// EmptySince is when the last member left, by the wall clock.
func (g *Group) EmptySince() kafka.Timestamp { return g.emptySince }

// Weight is what the members hold in memory, in bytes, never less than it is by much.
func (g *Group) Weight() int64 { return g.weight }

// ordered lists the members by id.
func (g *Group) ordered() []*member {
	list := make([]*member, 0, len(g.members))
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		list = append(list, g.members[id])
	}
	return list
}

// link enters m in everything that is derived from the members, and unlink takes it out. A member changes between the two.
func (g *Group) link(s *Step, m *member) {
	g.members[m.id] = m
	if m.instance != "" {
		g.static[m.instance] = m
	}
	for _, held := range slices.Concat(m.assigned, m.revoking) {
		invariant.Check(g.holders[held.partition] == nil || g.Plants(mutantGrantHeld), "consumer: a partition has two holders")
		g.holders[held.partition] = m
	}
	m.behind = len(m.revoking) > 0 || !same(m.assigned, m.target)
	if !m.holdsUp() {
		m.holdsUpSince = 0
	} else if m.holdsUpSince == 0 {
		m.holdsUpSince = s.Now
	}
	heap.Push(&g.deadlines, m)
	g.count(m, 1)
}

func (g *Group) unlink(m *member) {
	delete(g.members, m.id)
	delete(g.static, m.instance)
	for _, held := range slices.Concat(m.assigned, m.revoking) {
		delete(g.holders, held.partition)
	}
	heap.Remove(&g.deadlines, m.place)
	g.count(m, -1)
}

func (g *Group) count(m *member, by int) {
	for _, topic := range m.topics {
		g.topics.add(topic, by)
	}
	for _, protocol := range m.protocols {
		g.protocols.add(protocol.Name, by)
	}
	g.patterns.add(m.patternKey(), by)
	g.assignors.add(m.assignor, by)
	if m.isClassic() {
		g.classics += by
	}
	if m.behind {
		g.behind += by
	}
	g.weight += int64(by) * m.weight()
}

// holdsUp reports whether m holds a partition that is not in its target.
func (m *member) holdsUp() bool {
	return len(m.revoking) > 0 || slices.ContainsFunc(m.assigned, func(g grant) bool { return !has(m.target, g.partition) })
}

// lastJoinEpoch leaves the members that a group has enough epochs to finish.
const lastJoinEpoch = math.MaxInt32 - 1<<20

// nextEpoch is the epoch of the next target assignment: above that of every member, now or before a `cluster recover`.
func (g *Group) nextEpoch(s *Step) int32 {
	floor := max(g.assignmentEpoch, s.EpochFloor)
	if g.Plants(mutantNoFloor) {
		floor = g.assignmentEpoch
	}
	return max(g.epoch, min(floor, math.MaxInt32-1)+1)
}

// setEpoch writes the group's record if the epoch is new.
func (g *Group) setEpoch(s *Step, epoch int32) {
	if epoch != g.epoch {
		g.epoch = epoch
		s.Write(g.record())
	}
}

// changed makes a new target assignment due.
func (g *Group) changed(s *Step) {
	g.setEpoch(s, g.nextEpoch(s))
	g.plan.version++
	g.plan.want(s.Now)
	g.changedAt = s.Now
}

// isPending reports whether a new target assignment is due.
func (g *Group) isPending() bool { return !g.plan.known || g.epoch > g.assignmentEpoch }

// renew starts the session of m again.
func (g *Group) renew(s *Step, m *member) {
	m.sessionEnds = s.Now + s.sessionOf(m)
	heap.Fix(&g.deadlines, m.place)
}

func (s *Step) sessionOf(m *member) kafka.Timestamp {
	if m.isClassic() {
		return kafka.Timestamp(m.sessionTimeout)
	}
	return s.Session
}

func (d *deadlines) setRevokeBy(m *member, at kafka.Timestamp) {
	m.revokeBy = at
	heap.Fix(d, m.place)
}

// remove takes m out and frees its partitions. It reports false, and changes nothing, if the batch has no room for that.
func (g *Group) remove(s *Step, m *member) bool {
	records := g.name.tombstones(m.id)
	if sizeOf(records)+sizeOf([]effect.Record{g.record()}) > s.Room {
		return false
	}
	s.Write(records...)
	g.unlink(m)
	if len(g.members) > 0 {
		g.changed(s)
		return true
	}
	g.epoch = g.nextEpoch(s)
	g.assignmentEpoch, g.emptySince = g.epoch, s.Wall
	g.plan.version++
	g.plan.matched = nil
	s.Write(g.record())
	return true
}

// retryAfter is how long a deadline waits when the log takes no records, in ms.
const retryAfter = 1000

// Next is the time at which Tick has something to do, if ever.
func (g *Group) Next() (at kafka.Timestamp, ok bool) {
	if len(g.members) == 0 {
		return 0, false
	}
	at = g.deadlines[0].due()
	if g.plan.wanted && !g.plan.running {
		at = min(at, g.plan.at)
	}
	return at, true
}

// Tick removes the members whose session has ended or that did not give up their partitions in time. Afterwards Next is
// later than s.Now. If it returns a job, the caller runs it and brings the result to Adopt.
func (g *Group) Tick(s *Step) *Job {
	for len(g.members) > 0 && g.deadlines[0].due() <= s.Now {
		m := g.deadlines[0]
		switch {
		case !s.Writable && !g.Plants(mutantTimeoutsWrite):
			g.deadlines.postpone(m, s.Now+retryAfter)
		case !g.remove(s, m):
			g.deadlines.postpone(m, s.Now+1)
		}
	}
	return g.startJob(s)
}

// EndSessions has the next Tick remove all members.
func (g *Group) EndSessions(s *Step) {
	for _, m := range g.deadlines {
		m.sessionEnds = s.Now
	}
	heap.Init(&g.deadlines)
}

func (d *deadlines) postpone(m *member, until kafka.Timestamp) {
	m.sessionEnds = max(m.sessionEnds, until)
	if m.revokeBy != 0 {
		m.revokeBy = max(m.revokeBy, until)
	}
	heap.Fix(d, m.place)
}
