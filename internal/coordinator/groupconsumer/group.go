package groupconsumer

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

// Group is one group that uses the consumer protocol or the streams protocol. Group is not safe for concurrent use, and
// Step.Now must never decrease between calls.
type Group struct {
	plant.None[fault]
	name groupName
	// epoch is the group epoch, which is stored in the log. It is above assignmentEpoch while a new target
	// assignment is pending.
	epoch           int32
	assignmentEpoch int32
	emptySince      kafka.Timestamp // wall-clock time at which the last member left

	members   map[string]*member
	static    map[string]*member // static members by instance id
	holders   map[partition]*member
	deadlines deadlines

	// These fields count how many members use each topic, pattern, assignor and classic protocol.
	topics, patterns, assignors, protocols nameCounts
	classics                               int // number of members that use the classic protocol
	offTarget                              int // number of members that do not own exactly their target assignment

	streams   *streams // nil unless the group is a streams group
	plan      targetState
	changedAt kafka.Timestamp // when the target assignment or the membership last changed
	weight    int64
}

// nameCounts maps a name to a reference count. It has no entries for the empty name or with a count of zero.
type nameCounts map[string]int

func (t nameCounts) add(name string, by int) {
	if t[name] += by; t[name] == 0 || name == "" {
		delete(t, name)
	}
}

// New returns an empty group and writes no records. All future epochs of the group are above `epoch`.
func New(name string, epoch int32) *Group {
	epoch = max(epoch, 0)
	return &Group{
		name: groupName(name), epoch: epoch, assignmentEpoch: epoch,
		members: map[string]*member{}, static: map[string]*member{}, holders: map[partition]*member{},
		topics: nameCounts{}, patterns: nameCounts{}, assignors: nameCounts{}, protocols: nameCounts{},
	}
}

// Size returns the number of members.
func (g *Group) Size() int { return len(g.members) }

// Epoch returns the group epoch. No member has ever had a higher epoch.
func (g *Group) Epoch() int32 { return g.epoch }

// EmptySince returns the wall-clock time at which the last member left.
func (g *Group) EmptySince() kafka.Timestamp { return g.emptySince }

// Weight estimates the memory that the members use, in bytes. The estimate is never far below the real use.
func (g *Group) Weight() int64 { return g.weight }

// ordered returns the members, sorted by member id.
func (g *Group) ordered() []*member {
	list := make([]*member, 0, len(g.members))
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		list = append(list, g.members[id])
	}
	return list
}

// register adds member m to the group's maps, counters and deadline heap, and unregister removes m from them. To
// change a member, call unregister, make the change, and call register.
func (g *Group) register(s *Step, m *member) {
	g.members[m.id] = m
	if m.instance != "" {
		g.static[m.instance] = m
	}
	for _, held := range slices.Concat(m.assigned, m.revoking) {
		invariant.Check(g.holders[held.partition] == nil || g.Plants(mutantGrantHeld), "consumer: a partition has two holders")
		g.holders[held.partition] = m
	}
	m.offTarget = len(m.revoking) > 0 || !same(m.assigned, m.target)
	if !m.ownsSurplus() {
		m.surplusSince = 0
	} else if m.surplusSince == 0 {
		m.surplusSince = s.Now
	}
	heap.Push(&g.deadlines, m)
	g.count(m, 1)
}

func (g *Group) unregister(m *member) {
	delete(g.members, m.id)
	delete(g.static, m.instance)
	for _, held := range slices.Concat(m.assigned, m.revoking) {
		delete(g.holders, held.partition)
	}
	heap.Remove(&g.deadlines, m.heapIndex)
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
	if m.offTarget {
		g.offTarget += by
	}
	g.weight += int64(by) * m.weight()
	if g.streams != nil {
		g.streams.endpoints.isFresh = false
	}
}

// ownsSurplus reports whether member m is revoking partitions or owns a partition that is not in its target
// assignment. A standby task may be kept until its active role is free, so it counts only once it is being revoked.
func (m *member) ownsSurplus() bool {
	return len(m.revoking) > 0 || slices.ContainsFunc(m.assigned, func(g grant) bool {
		return !has(m.target, g.partition) && (!m.isStreams() || !isStandby(g.partition))
	})
}

// lastJoinEpoch is the highest group epoch at which members may still join. The margin below the int32 maximum
// leaves enough epochs for the existing members to finish.
const lastJoinEpoch = math.MaxInt32 - 1<<20

// nextEpoch returns the epoch for the next target assignment. The epoch is above that of every member, including
// members from before a `cluster recover`.
func (g *Group) nextEpoch(s *Step) int32 {
	floor := max(g.assignmentEpoch, s.EpochFloor)
	if g.Plants(mutantNoFloor) {
		floor = g.assignmentEpoch
	}
	return max(g.epoch, min(floor, math.MaxInt32-1)+1)
}

// setEpoch sets the group epoch, and writes the group's record if the epoch has changed.
func (g *Group) setEpoch(s *Step, epoch int32) {
	if epoch != g.epoch {
		g.epoch = epoch
		s.Write(g.record())
	}
}

// requestTarget bumps the group epoch and schedules a new target assignment, after a change of members or
// subscriptions.
func (g *Group) requestTarget(s *Step) {
	g.setEpoch(s, g.nextEpoch(s))
	g.plan.version++
	g.plan.schedule(s.Now)
	g.changedAt = s.Now
}

// isTargetPending reports whether the group is waiting for a new target assignment.
func (g *Group) isTargetPending() bool { return !g.plan.known || g.epoch > g.assignmentEpoch }

// renew restarts the session timeout of member m.
func (g *Group) renew(s *Step, m *member) {
	m.sessionEnds, m.isExpelled = s.Now+s.sessionOf(m), false
	heap.Fix(&g.deadlines, m.heapIndex)
}

func (s *Step) sessionOf(m *member) kafka.Timestamp {
	switch {
	case m.isClassic():
		return kafka.Timestamp(m.sessionTimeout)
	case m.isStreams():
		return s.Streams.Session
	}
	return s.Session
}

func (d *deadlines) setRevokeBy(m *member, at kafka.Timestamp) {
	m.revokeBy = at
	heap.Fix(d, m.heapIndex)
}

// remove deletes member m from the group and frees the member's partitions. If the tombstones do not fit into the
// batch, remove changes nothing and returns false.
func (g *Group) remove(s *Step, m *member) bool {
	records := g.name.tombstones(m.id)
	if sizeOf(records)+sizeOf([]effect.Record{g.record()}) > s.Room {
		return false
	}
	s.Write(records...)
	g.unregister(m)
	if len(g.members) > 0 {
		g.requestTarget(s)
		return true
	}
	g.epoch = g.nextEpoch(s)
	g.assignmentEpoch, g.emptySince = g.epoch, s.Wall
	g.plan.version++
	g.plan.matched = nil
	if g.streams != nil {
		g.streams.isShutDown, g.streams.endpoints = false, endpointMap{}
		g.streams.endRun(s)
	}
	s.Write(g.record())
	return true
}

// retryAfter is the delay, in milliseconds, before work is retried that could not be done because the log accepts
// no records or memory is short.
const retryAfter = 1000

// Next returns the time at which Tick next has work to do. ok is false if the group has no members.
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

// Tick removes the members whose session has expired or that did not revoke their partitions in time. Afterwards,
// Next returns a time after s.Now. If Tick returns a job, the caller must run the job and pass the result to Adopt.
func (g *Group) Tick(s *Step) *Job {
	g.watchTopics(s)
	isFenced := g.streams.isFenced()
	for len(g.members) > 0 && g.deadlines[0].due() <= s.Now {
		m := g.deadlines[0]
		switch {
		case !s.Writable && !g.Plants(mutantTimeoutsWrite):
			g.deadlines.postpone(m, s.Now+retryAfter)
		case !g.remove(s, m):
			g.deadlines.postpone(m, s.Now+1)
		default:
			g.noteExpiry(s, m, isFenced)
		}
	}
	return g.startJob(s)
}

// EndSessions expires the sessions of all members, so that the next Tick removes them.
func (g *Group) EndSessions(s *Step) {
	for _, m := range g.deadlines {
		m.sessionEnds, m.isExpelled = s.Now, true
	}
	heap.Init(&g.deadlines)
}

func (d *deadlines) postpone(m *member, until kafka.Timestamp) {
	m.sessionEnds = max(m.sessionEnds, until)
	if m.revokeBy != 0 {
		m.revokeBy = max(m.revokeBy, until)
	}
	heap.Fix(d, m.heapIndex)
}
