package group

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

// sweep walks over all groups to delete offsets, as many batches as it takes. The
// groups that it has not reached are deleted from later.
type sweep struct {
	names  []string
	next   int
	expire bool
	doomed map[string][]TopicRef
}

// Next is the time at which Tick has something to do, if ever. It may be too
// early, never too late.
func (m *Machine) Next() (deadline kafka.Timestamp, ok bool) {
	sweepAt := max(m.nextCheck, m.noSweep)
	if m.sweep != nil || len(m.doomed)+len(m.missed.unsaved)+len(m.amended.due) > 0 {
		sweepAt = m.noSweep
	}
	at, ok := m.timers.next()
	if due, has := m.shares.table.Next(); has && (!ok || due < at) {
		at, ok = due, true
	}
	if m.loaded && (!ok || sweepAt < at) {
		return sweepAt, true
	}
	return at, ok
}

// Tick does what is due at now: sessions and rebalances that ran out, the initial
// delay, expired offsets. What does not fit into one batch is left: call again
// until Next is later than now.
func (m *Machine) Tick(now kafka.Timestamp) Effects {
	o := m.begin(now)
	for !o.half() {
		t := o.timers.pop(now)
		if t == nil {
			break
		}
		o.fire(t)
	}
	o.runSweep()
	o.saveAmended()
	o.saveMissed()
	m.shares.tick(o)
	return o.finish()
}

// half leaves room for the largest thing that one timer writes.
func (o *operation) half() bool { return o.bytes*2 > o.settings.MaxBatchBytes }

func (o *operation) fire(t *timer) {
	switch {
	case t.member != nil:
		o.sessionEnds(t.group, t.member)
	case t.pending != "":
		o.pendingEnds(t.group, t.pending)
	default:
		o.phaseEnds(t.group)
	}
}

// DeleteTopics drops the offsets of topics that are gone. A ref with an id drops
// the offsets committed under that id or without one, so that a topic which was
// created again keeps what was committed to it; a zero id drops all of the name.
// What does not fit into one batch is done by Tick. After a crash the shell
// compares Topics with the metadata and calls this again.
func (m *Machine) DeleteTopics(now kafka.Timestamp, topics []TopicRef) Effects {
	o := m.begin(now)
	m.doomed = append(m.doomed, topics...)
	o.runSweep()
	return o.finish()
}

// Expire begins to look for expired offsets now, with this offsets.retention.minutes from here on. Their age is told
// by SetWall. What does not fit into one batch is done by Tick, which begins a sweep of its own only when a call of
// Expire has stayed out: empty groups must go during a pause, too.
func (m *Machine) Expire(now kafka.Timestamp, retention time.Duration) Effects {
	o := m.begin(now)
	m.settings.OffsetRetention, m.nextCheck = retention, now
	o.runSweep()
	if m.nextCheck > now { // otherwise an earlier sweep is under way, and this one follows it
		m.nextCheck += millis(m.settings.RetentionCheck)
	}
	return o.finish()
}

// runSweep goes on with the sweep, or starts the one that is due.
func (o *operation) runSweep() {
	if o.noRoom() {
		o.noSweep = o.now + postponed
		return
	}
	if o.sweep == nil {
		due := o.now >= o.nextCheck
		if !due && len(o.doomed) == 0 {
			return
		}
		o.sweep = &sweep{names: o.names(), expire: due, doomed: map[string][]TopicRef{}}
		for _, t := range o.doomed {
			o.sweep.doomed[t.Name] = append(o.sweep.doomed[t.Name], t)
		}
		o.doomed = nil
		if due {
			o.nextCheck = o.now + millis(o.settings.RetentionCheck)
			o.forgetSenders()
			o.expireMissed()
		}
	}
	for o.sweep.next < len(o.sweep.names) {
		g := o.groups[o.sweep.names[o.sweep.next]]
		if g != nil && !o.sweepGroup(g) {
			return
		}
		o.sweep.next++
	}
	o.sweep = nil
}

// sweepGroup reports false when the batch is full before the group is done.
func (o *operation) sweepGroup(g *group) bool {
	if o.sweep.expire {
		o.noteSubscription(g)
	}
	for _, tp := range g.keys() {
		if o.full() {
			return false
		}
		t := g.offsets[tp.Topic]
		c := t.partitions[tp.Partition]
		switch {
		case len(t.pending[tp.Partition]) > 0:
			o.sweepPending(g, tp)
		case isDoomed(o.sweep.doomed[tp.Topic], c):
			o.tombstone(g, tp, TopicDeleted)
		case o.sweep.expire:
			o.sweepKept(g, tp, c)
		}
	}
	if o.sweep.expire && o.isSpent(g) {
		o.bury(g)
	}
	o.settle(g)
	return true
}

// isSpent reports whether the group may be deleted. A streams group stays as long as its offsets would, because it must refuse
// the commits of fenced members, and may be waiting for a deleted topic.
func (o *operation) isSpent(g *group) bool {
	isKept := g.isStreams() && o.expiry-g.since < millis(o.settings.OffsetRetention)
	return g.phase == empty && len(g.offsets)+len(g.pending) == 0 && !isKept
}

// sweepKept is the regular sweep of an offset whose topic is not known to be gone.
func (o *operation) sweepKept(g *group, tp kafka.TopicPartition, c committed) {
	s := o.topicState(c.topicID)
	if o.isDue(g, tp, c) {
		o.beginExpiry(g, tp, c)
		return
	}
	o.markUnsubscribed(g, tp, g.hasLeft(tp.Topic, s))
	if s.Name != "" && !s.Deleted {
		o.markPreUndelete(g, tp, s.Name)
		o.moveToName(g, tp, s.Name)
	}
}

// sweepPending is the sweep of a partition with pending offsets. A tombstone would delete them as well, so nothing
// expires, and the offset of a topic that is gone waits for a transaction that has one of the next topic of that name.
func (o *operation) sweepPending(g *group, tp kafka.TopicPartition) {
	refs, offsets := o.sweep.doomed[tp.Topic], g.offsets[tp.Topic].allAt(tp.Partition)
	doomed := 0
	for _, c := range offsets {
		if isDoomed(refs, c) {
			doomed++
		}
	}
	if doomed == len(offsets) {
		o.tombstone(g, tp, TopicDeleted)
		return
	}
	for _, ref := range refs {
		if doomed > 0 && !slices.Contains(o.spared, ref) {
			o.spared = append(o.spared, ref)
		}
	}
}

// isDoomed: an offset without an id was committed for the first topic of that name, as far as
// anybody knows. Those with one go with theirs only: the next topic may have some already.
func isDoomed(refs []TopicRef, c committed) bool {
	return slices.ContainsFunc(refs, func(t TopicRef) bool { return t.ID == c.topicID || c.topicID.IsZero() })
}

// expired is the retention of KIP-211. While a group has members nothing expires by it.
// Without, what counts is the later of the last commit and the time at which the
// last member left; a group that never had members has only the former.
func (o *operation) expired(g *group, c committed) bool {
	if g.phase != empty {
		return false
	}
	if c.expires != kafka.NoTimestamp {
		return o.expiry >= c.expires
	}
	from := c.at
	if g.protocolType != "" {
		from = max(from, g.since)
	}
	return o.expiry-from >= millis(o.settings.OffsetRetention)
}
