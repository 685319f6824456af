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

// A consumer that keeps running while a log is truncated, or while a topic is recreated, may carry its old position
// over to the new records and skip some of them. A Fetch request names no group, so the only evidence is a commit
// from a connection that has not sent an OffsetFetch since the event. Tracking hosts instead of connections would
// not work, because a lag monitor may run on the consumer's host.

const (
	// maxTrackedOffsets limits the size of each map in carryOverTracker. A map that reaches the limit is cleared.
	maxTrackedOffsets = 20_000
	// maxNameBytes limits carryOverTracker.nameBytes. Further names are not kept.
	maxNameBytes = 2 << 20
	// maxFetchers is how many connections are remembered as having fetched one committed offset.
	maxFetchers = 8
	// anyMember is a pseudo connection name in carryOverTracker.fetchers. It records that some client fetched the
	// offset while members subscribed to the topic. No real connection has this name.
	anyMember = "a member"
	// afterRebalance is another pseudo connection name. It records that some client fetched the offset in a recreated
	// topic while members subscribed to it, and after the group had rebalanced since its commit in the earlier topic.
	afterRebalance = "after a rebalance"
)

// carryOverTracker holds the state for detecting consumers that carry an old position over to a truncated log or a
// recreated topic. The state is kept only in memory. A coordinator that has forgotten a connection errs by
// reporting a gap that did not happen.
type carryOverTracker struct {
	// fetchers lists, oldest first, the connections that have fetched a committed offset since the partition's
	// offsets were reused for other records.
	fetchers map[carryOverKey][]string
	// purged remembers the last commits in topics that have been purged, because a new topic may reuse the name.
	purged map[carryOverKey]earlierCommit
	// resumed marks the offsets that the group has committed using the topic's current name, but that are still
	// stored under another key.
	resumed map[carryOverKey]struct{}
	// earlier maps a group and a topic name to the id of the topic whose offset was last deleted or replaced under
	// that name. All keys use partition 0. A replay rebuilds the map, unless compaction has removed the records.
	earlier map[carryOverKey]kafka.TopicID
	// earlierNames lists, by group, the topic names whose hashes `earlier` has had. nameBytes is the size of these names.
	earlierNames map[string][]string
	nameBytes    int
}

// earlierCommit holds what is remembered of a group's last commit in an earlier topic with the same name.
type earlierCommit struct {
	leaderEpoch kafka.LeaderEpoch // the leader epoch that the client sent with the commit
	at          kafka.Timestamp
}

// carryOverKey identifies a group, a topic and a partition. The group and the topic are hashed, because no other
// limit bounds the memory for the names of deleted groups and topics.
type carryOverKey struct {
	names     uint64
	partition kafka.PartitionIndex
}

func carryOverKeyOf(group string, topic []byte, p kafka.PartitionIndex) carryOverKey {
	h := fnv.New64a()
	_, _ = h.Write(append(bin.AppendString(nil, group, true), topic...)) // writing to a hash never fails
	return carryOverKey{h.Sum64(), p}
}

func (r *carryOverTracker) noteFetcher(group string, id kafka.TopicIDPartition, conn string) {
	if r.hasFetched(group, id, conn) {
		return
	}
	if r.fetchers == nil || len(r.fetchers) >= maxTrackedOffsets {
		r.fetchers = map[carryOverKey][]string{}
	}
	k := carryOverKeyOf(group, id.TopicID[:], id.Partition)
	askers := r.fetchers[k]
	r.fetchers[k] = append(askers[max(0, len(askers)-maxFetchers+1):], conn)
}

func (r *carryOverTracker) hasFetched(group string, id kafka.TopicIDPartition, conn string) bool {
	return slices.Contains(r.fetchers[carryOverKeyOf(group, id.TopicID[:], id.Partition)], conn)
}

// fetcherAfterRecovery returns the name under which a connection is remembered when it fetches an offset that the
// group does not have. The name includes the epoch of the last forced recovery, because without a stored offset
// nothing clears the entry at the next recovery.
func fetcherAfterRecovery(log Log, conn string) string {
	return conn + " " + strconv.Itoa(int(log.RecoveredIn))
}

// forget clears the list of connections that have fetched the group's offset for a partition.
func (r *carryOverTracker) forget(group string, id kafka.TopicIDPartition) {
	if len(r.fetchers) > 0 {
		delete(r.fetchers, carryOverKeyOf(group, id.TopicID[:], id.Partition))
	}
}

func (r *carryOverTracker) notePurged(group string, tp kafka.TopicPartition, c committed) {
	if r.purged == nil || len(r.purged) >= maxTrackedOffsets {
		r.purged = map[carryOverKey]earlierCommit{}
	}
	r.purged[carryOverKeyOf(group, []byte(tp.Topic), tp.Partition)] = earlierCommit{c.leaderEpoch, c.at}
}

func (r *carryOverTracker) noteResumed(group string, id kafka.TopicIDPartition) {
	if r.resumed == nil || len(r.resumed) >= maxTrackedOffsets {
		r.resumed = map[carryOverKey]struct{}{}
	}
	r.resumed[carryOverKeyOf(group, id.TopicID[:], id.Partition)] = struct{}{}
}

// PartitionsOf iterates over all partitions of an OffsetCommit request.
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

// FetchFrom works like Fetch, and also records that the client connection `conn` has fetched the offsets. In a
// recreated topic or an added partition, a group that has read the topic before gets offset 0 instead of "no
// offset", provided that a member subscribes to the topic. A request for all offsets gets the plain result of Fetch,
// because it comes from a tool: consumers name their partitions.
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
		beginsAtStart := m.beginsAtStart(g, t.Topic, t.TopicID)
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.ErrorCode == 0 {
				id := kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}
				m.noteOffsetFetch(g, conn, t.Topic, id)
				m.noteMemberFetch(g, r.MemberID, id)
				if p.Offset < 0 && beginsAtStart(id.Partition) {
					p.Offset = 0
				}
			}
		}
	}
	return answer
}

func (m *Machine) noteOffsetFetch(g *group, conn, topic string, id kafka.TopicIDPartition) {
	c, _ := g.stored(id)
	before, remade := m.predecessor(g, topic, id)
	if c.reusedFrom.isSet() || remade {
		m.restarts.noteFetcher(g.name, id, conn)
	}
	if remade && g.hasMembersIn(topic) && !g.isStableSince(before.at) {
		m.restarts.noteFetcher(g.name, id, afterRebalance)
	}
	log, _ := m.logOf(id)
	// Members may have run through a truncation of the copy, so there a lag monitor's fetch must not count for them.
	isFromCopying := log.IsCopy && !log.IsUndeleted && (!c.isTruncated || log.ForcePromotedAt > 0)
	if c.reusedFrom.isSet() && isFromCopying && g.hasMembersIn(topic) {
		m.restarts.noteFetcher(g.name, id, anyMember)
	}
	if g.ranThroughLoss(log, id) {
		m.restarts.noteFetcher(g.name, id, fetcherAfterRecovery(log, conn))
	}
}

// beganAtOffset reports whether a commit comes from a consumer that has fetched the committed offset since the
// offset was marked with reusedFrom. A transactional commit arrives on the producer's connection, so it is judged by
// the member that it names. After a truncation, that member itself must have fetched the offset. In a mirrored or
// restored topic any fetch is enough: there an offset is marked only while the group is empty or its members are being
// expelled, so every member has joined after the mark.
func (m *Machine) beganAtOffset(g *group, r *CommitRequest, id kafka.TopicIDPartition) bool {
	if m.restarts.hasFetched(g.name, id, r.Connection) {
		return true
	}
	if !r.isInTransaction || r.Generation < 0 {
		return false
	}
	c, _ := g.stored(id)
	return m.restarts.hasFetched(g.name, id, anyMember) || c.isTruncated && m.hasMemberFetched(g, r.MemberID, id)
}

// predecessor returns the group's last commit for the same partition of an earlier topic with the name `topic`.
// `found` is true only if the group's consumers may still hold a position from that earlier topic.
func (m *Machine) predecessor(g *group, topic string, id kafka.TopicIDPartition) (last earlierCommit, found bool) {
	if key, own := g.find(id.TopicID, id.Partition); own && (key.Topic == topic || !m.predatesUndelete(g, id)) {
		return last, false
	}
	last, found = m.restarts.purged[carryOverKeyOf(g.name, []byte(topic), id.Partition)]
	g.offsets[topic].each(id.Partition, func(c committed) {
		if otherTopic(c.topicID, id.TopicID) {
			last, found = earlierCommit{c.leaderEpoch, c.at}, true
		}
	})
	return last, found
}

// predatesUndelete reports whether an offset that is not stored under its topic's current name was committed before
// the topic was undeleted, and has not been marked with reusedFrom yet.
func (m *Machine) predatesUndelete(g *group, id kafka.TopicIDPartition) bool {
	c, there := g.stored(id)
	log, _ := m.logOf(id)
	_, isResumed := m.restarts.resumed[carryOverKeyOf(g.name, id.TopicID[:], id.Partition)]
	return there && log.IsUndeleted && !c.reusedFrom.isSet() && !isResumed
}

// markPreUndelete sets reusedFrom on an offset of an undeleted topic if the group has also read an earlier topic
// with the same name. It must be called before the offset moves to the key with that name, because the move erases
// the evidence of the earlier topic.
func (o *operation) markPreUndelete(g *group, key kafka.TopicPartition, topic string) {
	c := g.offsets[key.Topic].partitions[key.Partition]
	if _, found := o.predecessor(g, topic, kafka.TopicIDPartition{TopicID: c.topicID, Partition: key.Partition}); found {
		c.reusedFrom, c.isTruncated = some(c.offset), false
		o.amend(g, key, c)
	}
}

// comesFromPredecessor reports whether e, the first commit under a topic's name, may be a position that the
// consumer carried over from an earlier topic with the same name.
func (m *Machine) comesFromPredecessor(g *group, r *CommitRequest, e *offsetEntry) bool {
	before, found := m.predecessor(g, e.topic, e.id())
	if !found || r.Connection == "" || e.value.offset <= g.restartOffset(e.id()) {
		return false
	}
	// An OffsetFetch proves a restart only if the group has rebalanced since the old commit. Without a rebalance,
	// the consumer has merely read the offset, as committed() does.
	if m.restarts.hasFetched(g.name, e.id(), r.Connection) && !g.isStableSince(before.at) {
		return false
	}
	// A transactional commit arrives on the producer's connection, which fetches no offsets.
	if r.isInTransaction && r.Generation >= 0 && m.restarts.hasFetched(g.name, e.id(), afterRebalance) {
		return false
	}
	// A client that tracks leader epochs validates its position (KIP-320), so a higher epoch shows that it has
	// noticed the new topic. The validation detects nothing in a mirrored, restored or undeleted log, which
	// contains epochs from earlier times.
	log, known := m.logOf(e.id())
	hasNoticed := before.leaderEpoch >= 0 && e.value.leaderEpoch > before.leaderEpoch && !log.IsCopy && !log.IsUndeleted
	return known && !hasNoticed
}

// restartOffset returns the offset at which the group should continue in a topic that has taken over another
// topic's name: the group's stored offset in the new topic, or else 0.
func (g *group) restartOffset(id kafka.TopicIDPartition) kafka.Offset {
	if c, there := g.stored(id); there {
		return max(c.offset, 0)
	}
	return 0
}

// reusedFromOf returns the reusedFrom mark to store with a new commit. A member's commit clears the mark. A commit
// from outside the group may come from a tool or a mirror while a consumer with an old position has yet to commit,
// so it clears the mark only if its connection has fetched the offset. Tools fetch offsets too, so in a group that has
// had members it never clears the mark of a truncation. isTruncated says whether the mark that it keeps is of that kind.
func (m *Machine) reusedFromOf(g *group, r *CommitRequest, e *offsetEntry) (from optional, isTruncated bool) {
	if _, known := m.logOf(e.id()); !known || r.Generation >= 0 || e.value.offset < 0 {
		return from, false
	}
	old, there := g.stored(e.id())
	isMarked := there && old.reusedFrom.isSet()
	_, found := m.predecessor(g, e.topic, e.id())
	isTruncated = isMarked && old.isTruncated && !found
	awaitsMember := isTruncated && g.protocolType != ""
	switch {
	case !found && !isMarked, !awaitsMember && m.restarts.hasFetched(g.name, e.id(), r.Connection):
		return from, false
	case isMarked && e.value.offset >= old.offset:
		return max(old.reusedFrom, some(e.value.offset)), isTruncated
	}
	return some(e.value.offset), isTruncated
}

// noteIfCarriedOver records a gap if the commit e may have skipped records that reuse old offsets after a
// truncation or in a recreated topic. It must be called before the commit is applied to the group g.
func (o *operation) noteIfCarriedOver(g *group, r *CommitRequest, e offsetEntry) {
	from, conn := e.value.offset, r.Connection
	if old, there := g.stored(e.id()); there && old.reusedFrom.isSet() && conn != "" && !o.beganAtOffset(g, r, e.id()) {
		from = kafka.Offset(old.reusedFrom.value())
	}
	if o.comesFromPredecessor(g, r, &e) || conn != "" && o.mayHaveStartedAtEnd(g, &e) {
		from = g.restartOffset(e.id())
	}
	if from < e.value.offset {
		x := gap{partition: e.tp.Partition, from: from, to: e.value.offset, cause: wire.MissedByReuse}
		o.addGap(missedKey{g.name, e.value.topicID}, x, from)
	}
	if e.value.reusedFrom.isSet() && conn != "" {
		o.restarts.noteFetcher(g.name, e.id(), conn)
	}
	if e.tp.Topic != e.topic {
		o.restarts.noteResumed(g.name, e.id())
	}
	o.restarts.noteReplaced(g, kafka.TopicPartition{Topic: e.topic, Partition: e.tp.Partition}, e.value.topicID)
	if len(o.restarts.purged) > 0 {
		delete(o.restarts.purged, carryOverKeyOf(g.name, []byte(e.topic), e.tp.Partition))
	}
}

// restartInRecreated reports whether a member is committing positions from an earlier topic with the same name. If
// so, the group keeps the offsets that it has in the new topic or gets offset 0, and all members are forced to
// rejoin.
func (o *operation) restartInRecreated(g *group, r *CommitRequest) (restarted bool) {
	if r.Generation < 0 {
		return false
	}
	for _, t := range r.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			key := kafka.TopicPartition{Topic: t.Topic, Partition: kafka.PartitionIndex(p.Partition)}
			e := offsetEntry{key, t.Topic, o.commitOf(r, t.TopicID, p)}
			if !o.comesFromPredecessor(g, r, &e) {
				continue
			}
			o.restarts.noteReplaced(g, key, t.TopicID)
			key = o.keyFor(g, t.Topic, t.TopicID, p.Partition)
			c, there := g.stored(e.id())
			if !there {
				c = committed{leaderEpoch: kafka.NoLeaderEpoch, at: o.wall, expires: kafka.NoTimestamp, topicID: t.TopicID,
					logEpoch: o.logEpochOf(g, r.Connection, &e)}
			}
			c.reusedFrom, c.isTruncated = some(c.offset), false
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
