package group

import (
	"maps"
	"slices"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// ReplayStored applies one record or marker of the log, in log order, before Loaded. See Replay.
func (m *Machine) ReplayStored(r effect.Stored) error {
	invariant.Check(!m.loaded, "group: replay after Loaded")
	switch r.Kind {
	case effect.Plain:
		return m.Replay(r.Key, r.Value, r.Timestamp)
	case effect.Transactional:
		return m.replayPending(r)
	case effect.Gap:
		return nil
	}
	m.applyMarker(r.Producer.ID, r.Kind == effect.CommitMarker)
	return nil
}

// replayPending skips what is no offset: transactions write nothing else here.
func (m *Machine) replayPending(r effect.Stored) error {
	k, err := decodeKey(r.Key)
	if err != nil {
		return err
	}
	p, known := pendingOffset{producer: r.Producer}, k.offset && r.Value != nil
	if known {
		if p.committed, known, err = decodeOffset(r.Value); err != nil {
			return err
		}
	}
	if !known {
		m.skipped++
		return nil
	}
	m.transactions.add(m.make(k.group), kafka.TopicPartition{Topic: k.topic, Partition: k.partition}, p)
	return nil
}

// Replay applies one committed record that is not part of a transaction, in log order, before Loaded.
// It never fails for what compaction may leave, nor for kinds and versions that
// it does not know (those are skipped and counted, see Skipped). A record that is
// damaged gives a *CorruptionError and changes nothing. A nil value is a
// tombstone. timestamp is the record's own. Nothing of key and value is kept.
//
// The state is, for every key, what the last record of that key says, and nothing
// else: no record needs another one before it. That is why every compaction of
// the log gives the same state.
func (m *Machine) Replay(key, value []byte, timestamp kafka.Timestamp) error {
	invariant.Check(!m.loaded, "group: replay after Loaded")
	if groupconsumer.HandlesKey(key) {
		return m.consumers.apply(Record{Key: key, Value: value}, timestamp)
	}
	if sharegroup.OwnsKey(key) {
		return m.shares.apply(Record{Key: key, Value: value}, timestamp)
	}
	if isMissedKey(key) {
		return m.replayMissed(key, value)
	}
	k, err := decodeKey(key)
	if err != nil {
		return err
	}
	if !k.known {
		m.skipped++
		return nil
	}
	if k.offset {
		return m.replayOffset(k, value)
	}
	return m.replayGroup(k, value, timestamp)
}

func (m *Machine) replayOffset(k key, value []byte) error {
	tp := kafka.TopicPartition{Topic: k.topic, Partition: k.partition}
	if value == nil {
		if g := m.groups[k.group]; g != nil {
			m.restarts.noteReplaced(g, tp, kafka.TopicID{}) // a tombstone does not say why, so it may be a purge
			g.forget(tp)
			m.supersede(g, tp)
			m.settle(g)
		}
		return nil
	}
	c, known, err := decodeOffset(value)
	if err != nil {
		return err
	}
	if !known {
		m.skipped++
		return nil
	}
	g := m.make(k.group)
	m.restarts.noteReplaced(g, tp, c.topicID)
	g.keep(tp, c)
	m.supersede(g, tp)
	return nil
}

func (m *Machine) replayGroup(k key, value []byte, timestamp kafka.Timestamp) error {
	if value == nil {
		if g := m.groups[k.group]; g != nil {
			g.restore(&saved{since: kafka.NoTimestamp})
			g.saved = false
			m.settle(g)
		}
		return nil
	}
	s, known, err := decodeGroup(value)
	if err != nil {
		return err
	}
	if !known {
		m.skipped++
		return nil
	}
	if s.since == kafka.NoTimestamp {
		s.since = timestamp
	}
	m.make(k.group).restore(&s)
	return nil
}

// restore makes g what the log says, offsets apart.
func (g *group) restore(s *saved) {
	g.weighMembers(-g.held)
	offsets, places, commits, weight := g.offsets, g.places, g.commits, g.weight
	*g = *newGroup(g.name)
	g.deadline.group = g
	g.offsets, g.places, g.commits, g.weight = offsets, places, commits, weight
	g.saved = true
	g.generation, g.protocolType, g.protocol, g.since = s.generation, s.protocolType, s.protocol, s.since
	for i := range s.members {
		g.restoreMember(s, &s.members[i])
	}
	g.leader = ""
	if g.first != nil {
		g.phase = stable
		g.leader, g.leaderless = g.first.id, s.leader == nil
	}
	if s.leader != nil && g.members[*s.leader] != nil {
		g.leader = *s.leader
	}
	g.subscribed = g.subscription()
}

func (g *group) restoreMember(s *saved, from *savedMember) {
	if g.members[from.id] != nil || from.instance != nil && g.static[*from.instance] != nil {
		return // nobody writes that; the first one counts
	}
	m := &member{
		id: from.id, instance: from.instance, caller: Caller{ClientID: from.clientID, Host: from.host},
		rebalanceTimeout: from.rebalanceTimeout, sessionTimeout: from.sessionTimeout, assignment: from.assignment, since: s.since,
	}
	if m.rebalanceTimeout < 0 {
		m.rebalanceTimeout = m.sessionTimeout
	}
	name := ""
	if s.protocol != nil {
		name = *s.protocol
	}
	m.protocols = []wire.JoinGroupRequestProtocol{{Name: name, Metadata: from.subscription}}
	g.add(m)
}

// Loaded ends the replay: members get a fresh session from now, and a group that
// is larger than is allowed now, or has no leader, has to rebalance.
func (m *Machine) Loaded(now kafka.Timestamp) Effects {
	invariant.Check(!m.loaded, "group: loaded twice")
	m.loaded = true
	m.missed.found = 0 // an earlier coordinator has counted the gaps that replayed markers released
	m.nextCheck = now + millis(m.settings.RetentionCheck)
	o := m.begin(now)
	m.consumers.load(o)
	m.shares.load(now)
	o.loadSenders()
	for _, name := range m.names() {
		g := m.groups[name]
		for member := g.first; member != nil; member = member.next {
			o.renew(member)
		}
		if len(g.members) > m.settings.MaxSize || g.leaderless {
			o.rebalanceBecause(g, "the group was loaded without a leader, or with more members than group.max.size")
		}
	}
	return o.finish()
}

// Skipped is the number of replayed records whose kind or version is unknown.
func (m *Machine) Skipped() int { return m.skipped }

// make returns the group, which exists from now on.
func (m *Machine) make(name string) *group {
	g := m.groups[name]
	if g == nil {
		g = m.newGroup(name)
		m.groups[name] = g
	}
	return g
}

// newGroup makes a group that is not one of the machine's yet.
func (m *Machine) newGroup(name string) *group {
	g := newGroup(name)
	g.weight, g.places = &m.weight, m.places
	return g
}

// settle drops a group of which nothing is left.
func (m *Machine) settle(g *group) {
	if g.saved || g.consumer != nil || g.phase != empty || len(g.members)+len(g.pending)+len(g.offsets) > 0 {
		return
	}
	m.timers.cancel(&g.deadline)
	delete(m.groups, g.name)
}

// names are the groups in a fixed order.
func (m *Machine) names() []string { return slices.Sorted(maps.Keys(m.groups)) }

// topic returns the offsets of a topic, which exist from now on.
func (g *group) topic(name string) *topicOffsets {
	t := g.offsets[name]
	if t == nil {
		t = &topicOffsets{partitions: map[kafka.PartitionIndex]committed{}}
		g.offsets[name] = t
		g.weigh(0, topicWeight+len(name)+len(g.name))
	}
	return t
}

// release drops a topic of which nothing is left.
func (g *group) release(name string) {
	if t := g.offsets[name]; len(t.partitions)+len(t.pending) == 0 {
		delete(g.offsets, name)
		g.weigh(0, -topicWeight-len(name)-len(g.name))
	}
}

func (g *group) keep(tp kafka.TopicPartition, c committed) {
	t := g.topic(tp.Topic)
	g.places.count(c.topicID, tp.Topic, 1)
	if old, there := t.partitions[tp.Partition]; there {
		g.weigh(0, -offsetBytes(old))
		g.places.count(old.topicID, tp.Topic, -1)
		c = c.after(old)
	} else {
		g.commits.offsets++
	}
	t.partitions[tp.Partition] = c
	if g.commits.first == 0 || c.at < g.commits.first {
		g.commits.first = c.at
	}
	g.commits.last = max(g.commits.last, c.at)
	t.isLeft = t.isLeft || c.leftAt.isSet()
	g.weigh(0, offsetBytes(c))
}

func (g *group) forget(tp kafka.TopicPartition) {
	t := g.offsets[tp.Topic]
	if t == nil {
		return
	}
	if old, there := t.partitions[tp.Partition]; there {
		g.weigh(0, -offsetBytes(old))
		g.places.count(old.topicID, tp.Topic, -1)
		g.commits.offsets--
	}
	delete(t.partitions, tp.Partition)
	g.release(tp.Topic)
}

func millis(d time.Duration) kafka.Timestamp { return kafka.Timestamp(d.Milliseconds()) }
