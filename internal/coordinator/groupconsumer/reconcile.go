package groupconsumer

import (
	"slices"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// advance returns the assignment of member m after one reconciliation step. The member first revokes, in its old
// epoch, the partitions that are not in its target. The member then moves to the assignment epoch, and gets each
// target partition as soon as no other member owns the partition.
func (g *Group) advance(m *member, r ownedReport) currentAssignment {
	h := m.currentAssignment
	// After a coordinator load the target is unknown until a job has run. Change nothing, because partitions
	// revoked now would be released without an epoch bump.
	if !g.plan.known {
		return h
	}
	if m.offTarget {
		if len(h.revoking) > 0 && !r.releases(m) {
			return h
		}
		h.assigned, h.revoking = split(h.assigned, g.keptBy(m))
		if len(h.revoking) > 0 && g.streams != nil {
			return g.revokingTasks(m, h)
		}
		if len(h.revoking) > 0 && (!r.final || r.listsAny(h.revoking)) {
			return h
		}
		h.revoking = nil
		h.assigned = g.withUnowned(m, h.assigned, g.assignmentEpoch)
	}
	// While a new target is pending, bump the epoch only for members whose partitions change, because every bump
	// writes a record.
	if !g.isTargetPending() || !h.equal(&m.currentAssignment) {
		h.epoch = g.assignmentEpoch
	}
	return h
}

// withUnowned returns `assigned` plus those target partitions of member m that no member owns. The added partitions
// get the epoch `epoch`.
func (g *Group) withUnowned(m *member, assigned []grant, epoch int32) []grant {
	var free []grant
	for _, p := range m.target {
		_, already := find(assigned, p)
		if !already && (g.holders[p] == nil || g.Plants(mutantGrantHeld)) && !g.processHolds(m, p) {
			free = append(free, grant{p, epoch})
		}
	}
	if len(free) == 0 {
		return assigned
	}
	return sortedGrants(append(free, assigned...))
}

// store replaces the state of member m with `next`, in memory and in the log. m is nil for a new member. If store
// returns a refusal, nothing has changed.
func (g *Group) store(s *Step, m *member, next member) (*member, *Refusal) {
	records := g.changes(m, &next)
	more := next.weight()
	if m != nil {
		more -= m.weight()
	}
	switch {
	case len(records) > 0 && !s.Writable:
		return nil, Unwritable()
	case sizeOf(records)+sizeOf([]effect.Record{g.record()}) > s.Room:
		return nil, refuse(kafka.ErrGroupMaxSizeReached, "the member's subscription and partitions take %d bytes, more than one write "+
			"holds: subscribe to less, add members, or raise max.message.bytes of __consumer_offsets", sizeOf(records))
	case (m == nil || next.profile.weight() > m.profile.weight()) && s.exceedsMemory(more):
		return nil, memoryLimit()
	}
	if len(records) > 0 {
		s.Write(records...)
		next.seq = s.Seq
	}
	if m == nil {
		m = &member{}
	} else {
		g.unregister(m)
	}
	*m = next
	m.sessionEnds = s.Now + s.sessionOf(m)
	g.register(s, m)
	return m, nil
}

// changes returns the records that turn the stored state of member m into `next`. m is nil for a new member.
func (g *Group) changes(m, next *member) (records []effect.Record) {
	fresh := m == nil || m.id != next.id
	if m != nil && fresh {
		records = g.name.tombstones(m.id)
	}
	if fresh || !m.profile.equal(&next.profile) {
		p := next.profile
		if g.Plants(mutantNoPrincipal) {
			p.Principal = ""
		}
		records = append(records, g.name.profileRecord(next.id, &p))
	}
	if fresh || !m.currentAssignment.equal(&next.currentAssignment) {
		records = append(records, g.name.assignmentRecord(next.id, &next.currentAssignment))
	}
	return records
}

// reconcile gives the existing member m the profile p, and moves the member one step towards its target assignment.
// r is the member's report of owned partitions, and cameWith is the member epoch in the request.
func (g *Group) reconcile(s *Step, m *member, p profile, r ownedReport, cameWith int32) *Refusal {
	next := *m
	next.profile = p
	asks := !m.sameSubscription(&p)
	if asks {
		g.freezeTarget(&next)
	}
	next.revocation = m.at(s.Now)
	// Until a streams member has the response that revokes a task, it may be about to start the task, whatever it reports.
	r.repeated = r.repeated || g.streams != nil && cameWith != m.epoch && !m.ownedRevoking
	next.currentAssignment = g.advance(&next, r)
	if next.epoch != m.epoch {
		next.previous = cameWith
	}
	next.confirmed = m.confirmed && slices.Equal(m.assigned, next.assigned)
	anew := !slices.Equal(m.revoking, next.revoking)
	if anew {
		next.revocation = revocation{}
		next.ownedRevoking = m.confirmed && !r.present
		r.repeated = r.repeated || g.streams != nil
	}
	next.ownedRevoking = len(next.revoking) > 0 && (next.ownedRevoking || r.listsAll(next.revoking))
	next.revocation = next.after(r, next.revoking, s.Now+min(s.sessionOf(m), kafka.Timestamp(p.rebalanceTimeout)))
	if len(next.revoking) == 0 {
		next.revokeBy = 0
	} else if m.revokeBy == 0 || anew || next.revocation != (revocation{}) {
		next.revokeBy = s.Now + kafka.Timestamp(p.rebalanceTimeout)
	}
	if _, no := g.store(s, m, next); no != nil {
		return no
	}
	if asks {
		g.requestTarget(s)
		g.note(s, clienthistory.Resubscribed, m)
	}
	return nil
}

// freezeTarget limits the target of member m to partitions that the member already owns. A member whose
// subscription has changed gets no new partitions until a target has been computed from the new subscription.
func (g *Group) freezeTarget(m *member) {
	kept, _ := split(m.assigned, m.target)
	m.target = partitionsOf(kept)
	m.subscribedVersion = g.plan.version + 1
}

// admit adds a joining member to the group. `old` is the member that is replaced, if any: the same member when it
// rejoins, or the previous incarnation of a static member. `final` is true if no consumer is still reading the
// partitions of `old`.
func (g *Group) admit(s *Step, old *member, id string, p profile, final bool) (*member, *Refusal) {
	if no := g.checkRoom(s, old, &p); no != nil {
		return nil, no
	}
	next := member{id: id, profile: p, reported: ownedReport{}.fingerprint(), joinedAt: s.Wall}
	var replaced member // a copy, because store overwrites *old
	if old != nil {
		replaced = *old
		from := old
		if old.process != p.process {
			from = g.movedToProcess(old, p.process)
		}
		next.target, next.subscribedVersion, next.surplusSince = from.target, old.subscribedVersion, old.surplusSince
		next.assigned, next.revoking = split(from.held(), from.target)
	}
	// A static member that returns with a new member id and the same subscription causes no rebalance. Every other
	// joining member gets an epoch that its member id never had.
	quiet := old != nil && old.id != id && old.sameSubscription(&p) && g.assignmentEpoch > s.EpochFloor
	next.epoch = g.assignmentEpoch
	if !quiet {
		next.epoch = g.nextEpoch(s)
		g.freezeTarget(&next)
	}
	next.assigned = grantsOf(partitionsOf(next.assigned), next.epoch)
	if final || g.Plants(mutantRejoinReleases) {
		next.revoking = nil
	}
	if len(next.revoking) > 0 {
		next.unclaimed, next.revokeBy = true, s.Now+kafka.Timestamp(p.rebalanceTimeout)
	} else {
		next.assigned = g.withUnowned(&next, next.assigned, next.epoch)
	}
	m, no := g.store(s, old, next)
	if no == nil {
		g.noteJoin(s, m, &replaced).StartsRebalance = !quiet
	}
	if no == nil && !quiet {
		// The existing target assignment, which gives the joining member no new partitions, takes on the new epoch.
		g.assignmentEpoch = m.epoch
		g.requestTarget(s)
	}
	return m, no
}

// maxPatterns limits how many different regex subscriptions the members of one group may have. The same pattern
// combined with different named topics counts separately, because each combination can expand to a list of all
// topics while a target is computed.
const maxPatterns = 100

// checkRoom checks the group's limits on size, epochs and patterns before a member with the profile p joins. `old`
// is the member that is replaced, or nil.
func (g *Group) checkRoom(s *Step, old *member, p *profile) *Refusal {
	switch {
	case old == nil && len(g.members) >= s.MaxSize:
		return refuse(kafka.ErrGroupMaxSizeReached, "the group has %d members, which is the most that group.consumer.max.size allows",
			len(g.members))
	case g.epoch > lastJoinEpoch:
		return refuse(kafka.ErrGroupMaxSizeReached, "the group has used up its epochs: move its offsets to a group of another name")
	}
	return g.checkPatterns(p)
}

func (g *Group) checkPatterns(p *profile) *Refusal {
	if p.pattern != "" && len(g.patterns) >= maxPatterns && g.patterns[p.patternKey()] == 0 {
		return refuse(kafka.ErrInvalidRegularExpression, "the members of one group may have %d different patterns: use one of theirs",
			maxPatterns)
	}
	return nil
}
