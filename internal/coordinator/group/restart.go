package group

import (
	"hash/fnv"
	"iter"
	"slices"
	"strconv"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// A consumer that runs while its log is cut, or its topic is made anew, may carry its position over to the new records. A Fetch
// names no group, so the only sign is a commit from a connection that has not asked for the offset since. A host would not do: a
// lag check may run beside the consumer.

const (
	// restartsMax bounds each map of restarts, which is emptied when it is full.
	restartsMax = 20_000
	// askersMax is how many askers are remembered for one offset.
	askersMax = 8
	// anyMember stands among the askers for whoever asks while members subscribe. No connection has that name.
	anyMember = "a member"
)

// restarts is not stored. A coordinator that lacks a connection reports a gap too many.
type restarts struct {
	// askers are the connections that have asked for an offset since other records got the offsets of its log. The latest is last.
	askers map[restartKey][]string
	// purged are the offsets of topics that are gone for good. Their names may come again.
	purged map[restartKey]trace
	// resumed are the offsets that were committed under their topic's name, and still lie under another key.
	resumed map[restartKey]struct{}
	// earlier is the topic that had a name when a group last lost an offset under it. Its keys have the partition 0. The replay
	// finds it again until the log is compacted.
	earlier map[restartKey]kafka.TopicID
}

// trace is what is needed of an offset in an earlier topic.
type trace struct {
	leaderEpoch kafka.LeaderEpoch // the client's
	at          kafka.Timestamp
}

// restartKey has a hash for the group and the topic, because nothing else bounds the memory of names that are gone.
type restartKey struct {
	names     uint64
	partition kafka.PartitionIndex
}

func restartKeyOf(group string, topic []byte, p kafka.PartitionIndex) restartKey {
	h := fnv.New64a()
	_, _ = h.Write(append(bin.AppendString(nil, group, true), topic...)) // a hash takes everything
	return restartKey{h.Sum64(), p}
}

func (r *restarts) noteAsker(group string, id kafka.TopicIDPartition, conn string) {
	if r.hasAsked(group, id, conn) {
		return
	}
	if r.askers == nil || len(r.askers) >= restartsMax {
		r.askers = map[restartKey][]string{}
	}
	k := restartKeyOf(group, id.TopicID[:], id.Partition)
	askers := r.askers[k]
	r.askers[k] = append(askers[max(0, len(askers)-askersMax+1):], conn)
}

func (r *restarts) hasAsked(group string, id kafka.TopicIDPartition, conn string) bool {
	return slices.Contains(r.askers[restartKeyOf(group, id.TopicID[:], id.Partition)], conn)
}

// askerAfter names a connection that asks where there is no offset. Without one nothing forgets the connection at the next recovery.
func askerAfter(log Log, conn string) string { return conn + " " + strconv.Itoa(int(log.RecoveredIn)) }

// forget drops the askers of an offset.
func (r *restarts) forget(group string, id kafka.TopicIDPartition) {
	if len(r.askers) > 0 {
		delete(r.askers, restartKeyOf(group, id.TopicID[:], id.Partition))
	}
}

func (r *restarts) notePurged(group string, tp kafka.TopicPartition, c committed) {
	if r.purged == nil || len(r.purged) >= restartsMax {
		r.purged = map[restartKey]trace{}
	}
	r.purged[restartKeyOf(group, []byte(tp.Topic), tp.Partition)] = trace{c.leaderEpoch, c.at}
}

func (r *restarts) noteResumed(group string, id kafka.TopicIDPartition) {
	if r.resumed == nil || len(r.resumed) >= restartsMax {
		r.resumed = map[restartKey]struct{}{}
	}
	r.resumed[restartKeyOf(group, id.TopicID[:], id.Partition)] = struct{}{}
}

// PartitionsOf goes over the partitions of a commit.
func PartitionsOf(topics []wire.OffsetCommitRequestTopic) iter.Seq[kafka.TopicIDPartition] {
	return func(yield func(kafka.TopicIDPartition) bool) {
		for _, t := range topics {
			for _, p := range t.Partitions {
				if !yield(kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}) {
					return
				}
			}
		}
	}
}

// FetchFrom is Fetch for a client on a connection. Consumers name their partitions; tools that ask for all start no consumer.
func (m *Machine) FetchFrom(conn string, r wire.OffsetFetchRequestGroup, requireStable bool) Read[wire.OffsetFetchResponseGroup] {
	answer := m.Fetch(r, requireStable)
	if r.Topics == nil || m.logs() == nil {
		return answer
	}
	g := m.groups[r.Group]
	if g == nil {
		g = newGroup(r.Group)
	}
	for _, t := range answer.Value.Topics {
		isRemade := g.hasMembersIn(t.Topic) && m.isRemade(g, t.Topic, t.TopicID)
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.ErrorCode == 0 {
				id := kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}
				m.noteAsking(g, conn, t.Topic, id)
				if p.Offset < 0 && isRemade && m.beginsAnew(g, id) {
					p.Offset = 0
				}
			}
		}
	}
	return answer
}

func (m *Machine) noteAsking(g *group, conn, topic string, id kafka.TopicIDPartition) {
	c, _ := g.stored(id)
	if _, remade := m.predecessor(g, topic, id); c.reusedFrom.isSet() || remade {
		m.restarts.noteAsker(g.name, id, conn)
	}
	log, _ := m.logOf(id)
	if c.reusedFrom.isSet() && log.IsCopy && !log.IsUndeleted && g.hasMembersIn(topic) {
		m.restarts.noteAsker(g.name, id, anyMember)
	}
	if g.ranThroughLoss(log, id) {
		m.restarts.noteAsker(g.name, id, askerAfter(log, conn))
	}
}

// beganAtOffset reports whether a commit comes from a consumer that has asked for the marked offset. A transaction comes on the
// producer's connection, so there its member counts: an offset in a copy is marked only while the group has no members, or as
// they are expelled, so each has joined since.
func (m *Machine) beganAtOffset(g *group, r *CommitRequest, id kafka.TopicIDPartition) bool {
	return m.restarts.hasAsked(g.name, id, r.Connection) ||
		r.isInTransaction && r.Generation >= 0 && m.restarts.hasAsked(g.name, id, anyMember)
}

// predecessor is the last commit of a group in a partition of an earlier topic of that name, if its consumers may still stand there.
func (m *Machine) predecessor(g *group, topic string, id kafka.TopicIDPartition) (last trace, found bool) {
	if key, own := g.find(id.TopicID, id.Partition); own && (key.Topic == topic || !m.isBroughtAlong(g, id)) {
		return last, false
	}
	last, found = m.restarts.purged[restartKeyOf(g.name, []byte(topic), id.Partition)]
	g.offsets[topic].each(id.Partition, func(c committed) {
		if otherTopic(c.topicID, id.TopicID) {
			last, found = trace{c.leaderEpoch, c.at}, true
		}
	})
	return last, found
}

// isBroughtAlong reports whether an offset that does not lie under its topic's name is from before an undelete, and not marked yet.
func (m *Machine) isBroughtAlong(g *group, id kafka.TopicIDPartition) bool {
	c, there := g.stored(id)
	log, _ := m.logOf(id)
	_, isResumed := m.restarts.resumed[restartKeyOf(g.name, id.TopicID[:], id.Partition)]
	return there && log.IsUndeleted && !c.reusedFrom.isSet() && !isResumed
}

// markBroughtAlong comes before such an offset moves under its topic's name, where nothing else would tell of the predecessor.
func (o *operation) markBroughtAlong(g *group, key kafka.TopicPartition, topic string) {
	c := g.offsets[key.Topic].partitions[key.Partition]
	if _, found := o.predecessor(g, topic, kafka.TopicIDPartition{TopicID: c.topicID, Partition: key.Partition}); found {
		c.reusedFrom = some(c.offset)
		o.amend(g, key, c)
	}
}

// comesFromPredecessor reports whether the first commit under a topic's name may be a position in an earlier topic of that name.
func (m *Machine) comesFromPredecessor(g *group, conn string, e *offsetEntry) bool {
	before, found := m.predecessor(g, e.topic, e.id())
	if !found || conn == "" || e.value.offset <= g.beginning(e.id()) {
		return false
	}
	// A member asks for its position after a rebalance. Without one it has only looked at the offset, as committed() does.
	if m.restarts.hasAsked(g.name, e.id(), conn) && !g.isStableSince(before.at) {
		return false
	}
	// A client that keeps epochs validates its position (KIP-320). That finds nothing in a log that has epochs from earlier times.
	log, known := m.logOf(e.id())
	hasNoticed := before.leaderEpoch >= 0 && e.value.leaderEpoch > before.leaderEpoch && !log.IsCopy && !log.IsUndeleted
	return known && !hasNoticed
}

// beginning is where a group goes on in a topic that has taken the name of another.
func (g *group) beginning(id kafka.TopicIDPartition) kafka.Offset {
	if c, there := g.stored(id); there {
		return max(c.offset, 0)
	}
	return 0
}

// reusedFromOf is the reusedFrom of a new commit. One that is not a member's may come from a tool or a mirror, while a consumer
// with an old position has yet to commit. So it speaks only for its own connection.
func (m *Machine) reusedFromOf(g *group, r *CommitRequest, e *offsetEntry) (from optional) {
	if _, known := m.logOf(e.id()); !known || r.Generation >= 0 || e.value.offset < 0 {
		return from
	}
	old, there := g.stored(e.id())
	isMarked := there && old.reusedFrom.isSet()
	switch _, found := m.predecessor(g, e.topic, e.id()); {
	case !found && !isMarked, m.restarts.hasAsked(g.name, e.id(), r.Connection):
		return from
	case isMarked && e.value.offset >= old.offset:
		return max(old.reusedFrom, some(e.value.offset))
	}
	return some(e.value.offset)
}

// noteIfCarriedOver stores a gap if a commit, which g does not have yet, may have jumped over records that got old offsets.
func (o *operation) noteIfCarriedOver(g *group, r *CommitRequest, e offsetEntry) {
	from, conn := e.value.offset, r.Connection
	if old, there := g.stored(e.id()); there && old.reusedFrom.isSet() && conn != "" && !o.beganAtOffset(g, r, e.id()) {
		from = kafka.Offset(old.reusedFrom.value())
	}
	if o.comesFromPredecessor(g, conn, &e) || conn != "" && o.wasToldNoOffset(g, &e) {
		from = g.beginning(e.id())
	}
	if from < e.value.offset {
		x := gap{partition: e.tp.Partition, from: from, to: e.value.offset, cause: wire.MissedByReuse}
		o.addGap(missedKey{g.name, e.value.topicID}, x, from)
	}
	if e.value.reusedFrom.isSet() && conn != "" {
		o.restarts.noteAsker(g.name, e.id(), conn)
	}
	if e.tp.Topic != e.topic {
		o.restarts.noteResumed(g.name, e.id())
	}
	o.restarts.noteReplaced(g, kafka.TopicPartition{Topic: e.topic, Partition: e.tp.Partition}, e.value.topicID)
	if len(o.restarts.purged) > 0 {
		delete(o.restarts.purged, restartKeyOf(g.name, []byte(e.topic), e.tp.Partition))
	}
}

// restartInRemade reports whether a member commits positions of an earlier topic. Its group then keeps the offsets that it has in
// this one, or gets the offset 0, and the members have to join again.
func (o *operation) restartInRemade(g *group, r *CommitRequest) (restarted bool) {
	if r.Generation < 0 {
		return false
	}
	for _, t := range r.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			key := kafka.TopicPartition{Topic: t.Topic, Partition: kafka.PartitionIndex(p.Partition)}
			e := offsetEntry{key, t.Topic, o.commitOf(r, t.TopicID, p)}
			if !o.comesFromPredecessor(g, r.Connection, &e) {
				continue
			}
			o.restarts.noteReplaced(g, key, t.TopicID)
			key = o.keyFor(g, t.Topic, t.TopicID, p.Partition)
			c, there := g.stored(e.id())
			if !there {
				c = committed{leaderEpoch: kafka.NoLeaderEpoch, at: o.wall, expires: kafka.NoTimestamp, topicID: t.TopicID,
					logEpoch: o.logEpochOf(g, r.Connection, &e)}
			}
			c.reusedFrom = some(c.offset)
			o.amend(g, key, c)
			o.restarts.forget(g.name, e.id())
			restarted = true
		}
	}
	if restarted {
		o.expelMembers(g)
		o.saveAmended()
	}
	return restarted
}
