package group

import (
	"maps"
	"math"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// knowsConsumerErrors reports whether the request's version has the errors GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH.
// Older versions get ILLEGAL_GENERATION for both.
func (r *CommitRequest) knowsConsumerErrors() bool {
	const firstOffsetCommit, firstTxnOffsetCommit = 9, 6
	if r.isInTransaction {
		return r.Version >= firstTxnOffsetCommit
	}
	return r.Version >= firstOffsetCommit
}

// Commit handles OffsetCommit. The reply waits until the offsets are in the log.
func (m *Machine) Commit(now kafka.Timestamp, call CallID, r CommitRequest) Effects {
	o := m.begin(now)
	g, code := o.checkCommit(&r)
	if code == kafka.ErrNone && o.crowds(r.Group, o.commitWeight(g, &r)) {
		code = kafka.ErrInvalidCommitOffsetSize
	}
	if code == kafka.ErrNone && o.restartInRecreated(g, &r) {
		code = kafka.ErrUnknownMemberID
	}
	if code != kafka.ErrNone {
		o.reply(call, refuseCommit(&r, code))
		return o.finish()
	}
	entries, response := o.writeOffsets(g, &r)
	for _, e := range entries {
		g.keep(e.tp, e.value)
		m.supersede(g, e.tp)
		m.amended.forget(offsetKey{g.name, e.tp})
		if !e.value.reusedFrom.isSet() {
			m.restarts.forget(g.name, e.id())
		}
		m.missed.applyCommit(g.name, e.tp.Partition, e.value)
	}
	for _, e := range entries {
		if e.tp.Topic == e.topic {
			continue
		}
		if key, found := g.find(e.value.topicID, e.tp.Partition); found { // an earlier move may have taken it along
			o.moveToName(g, key, e.topic)
		}
	}
	if len(entries) > 0 {
		o.noteReset(g)
	}
	o.saveMissed()
	o.reply(call, response)
	return o.finish()
}

// checkCommit finds the group and decides whether the sender may commit for it.
// A group that does not exist is made only by whoever commits without being a
// member; it is returned unlinked, see writeOffsets.
func (o *operation) checkCommit(r *CommitRequest) (*group, kafka.ErrorCode) {
	if len(r.Group) > math.MaxInt16 {
		return nil, kafka.ErrInvalidGroupID
	}
	g := o.groups[r.Group]
	switch {
	case o.shares.owns(r.Group):
		return nil, kafka.ErrGroupIDNotFound
	case g == nil && r.Generation < 0:
		return o.newGroup(r.Group), kafka.ErrNone
	case g == nil && r.knowsConsumerErrors():
		return nil, kafka.ErrGroupIDNotFound
	case g == nil:
		return nil, kafka.ErrIllegalGeneration
	case g.acceptsAsOutsider(r):
		return g, kafka.ErrNone
	case r.Generation < 0 && r.MemberID == "" && r.InstanceID == nil:
		return nil, kafka.ErrUnknownMemberID // only members commit while there are any
	case g.consumer != nil:
		return g, o.checkSender(g, r) // writeOffsets judges each partition
	}
	m, code := o.identify(g, r.MemberID, r.InstanceID)
	switch {
	case code != kafka.ErrNone:
		return nil, code
	case r.Generation != g.generation:
		return nil, kafka.ErrIllegalGeneration
	case g.phase == completing:
		// It has the generation but not its assignment: what it commits belongs to
		// the generation before.
		return nil, kafka.ErrRebalanceInProgress
	}
	o.renew(m)
	return g, kafka.ErrNone
}

// offsetEntry is an offset that has got its record.
type offsetEntry struct {
	tp    kafka.TopicPartition // its key
	topic string               // the name that it was committed for
	value committed
}

func (e *offsetEntry) id() kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: e.value.topicID, Partition: e.tp.Partition}
}

// writeOffsets makes the records of a commit, and its answer. The caller gives the entries to g.
func (o *operation) writeOffsets(g *group, r *CommitRequest) ([]offsetEntry, *wire.OffsetCommitResponse) {
	var entries []offsetEntry
	response := commitAnswers(r, func(p *wire.OffsetCommitRequestTopicPartition) kafka.ErrorCode {
		if p.Metadata != nil && o.metadataTooLong(*p.Metadata) {
			return kafka.ErrOffsetMetadataTooLarge
		}
		return kafka.ErrNone
	})
	size := o.bytes
	for i, topic := range r.Topics {
		var firstCount optional
		for j := range topic.Partitions {
			p := &topic.Partitions[j]
			if j == 0 {
				firstCount = o.firstCountFor(g, topic.TopicID, kafka.PartitionIndex(p.Partition))
			}
			if code := o.consumers.checkPartition(g, r, topic.TopicID, p.Partition); code != kafka.ErrNone {
				response.Topics[i].Partitions[j].ErrorCode = int16(code)
			}
			if response.Topics[i].Partitions[j].ErrorCode != 0 {
				continue
			}
			e := offsetEntry{o.keyFor(g, topic.Topic, topic.TopicID, p.Partition), topic.Topic, o.commitOf(r, topic.TopicID, p)}
			e.value.logEpoch = o.logEpochOf(g, r.Connection, &e)
			e.value.reusedFrom, e.value.isTruncated = o.reusedFromOf(g, r, &e)
			e.value.firstCount = firstCount
			entries = append(entries, e)
			k, v := encodeOffsetKey(g.name, e.tp), encodeOffset(e.value)
			size += len(k) + len(v) + recordOverhead
			if size > o.settings.MaxBatchBytes {
				o.effects.Records = nil
				return nil, refuseCommit(r, kafka.ErrInvalidCommitOffsetSize)
			}
			o.record(k, v)
		}
	}
	if len(entries) > 0 {
		o.groups[g.name] = g
	}
	for _, e := range entries {
		o.noteIfCarriedOver(g, r, e)
		o.noteIfProgress(g, r, e)
	}
	return entries, response
}

func refuseCommit(r *CommitRequest, code kafka.ErrorCode) *wire.OffsetCommitResponse {
	return commitAnswers(r, func(*wire.OffsetCommitRequestTopicPartition) kafka.ErrorCode { return code })
}

func (o *operation) commitOf(r *CommitRequest, topicID [16]byte, p *wire.OffsetCommitRequestTopicPartition) committed {
	c := committed{
		offset: kafka.Offset(p.Offset), leaderEpoch: kafka.LeaderEpoch(p.LeaderEpoch),
		at: o.wall, expires: kafka.NoTimestamp, topicID: kafka.TopicID(topicID),
	}
	if p.Metadata != nil {
		c.metadata = *p.Metadata
	}
	if r.RetentionTimeMillis >= 0 { // versions 2 to 4
		c.expires = o.wall + min(kafka.Timestamp(r.RetentionTimeMillis), math.MaxInt64-o.wall)
	}
	return c
}

// metadataTooLong counts as Kafka does, in UTF-16 units.
func (o *operation) metadataTooLong(s string) bool {
	if len(s) <= o.settings.MaxMetadata {
		return false
	}
	units := 0
	for _, c := range s {
		units++
		if c > 0xffff {
			units++
		}
	}
	return units > o.settings.MaxMetadata || len(s) > math.MaxInt16
}

// commitAnswers makes the reply with one code for every partition.
func commitAnswers(r *CommitRequest, code func(*wire.OffsetCommitRequestTopicPartition) kafka.ErrorCode) *wire.OffsetCommitResponse {
	response := wire.NewOffsetCommitResponse()
	response.Topics = make([]wire.OffsetCommitResponseTopic, 0, len(r.Topics))
	for _, topic := range r.Topics {
		t := wire.OffsetCommitResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
		t.Partitions = make([]wire.OffsetCommitResponseTopicPartition, 0, len(topic.Partitions))
		for j := range topic.Partitions {
			t.Partitions = append(t.Partitions, wire.OffsetCommitResponseTopicPartition{
				Partition: topic.Partitions[j].Partition, ErrorCode: int16(code(&topic.Partitions[j])),
			})
		}
		response.Topics = append(response.Topics, t)
	}
	return &response
}

// DeleteOffsets handles OffsetDelete (KIP-496).
func (m *Machine) DeleteOffsets(now kafka.Timestamp, call CallID, r *wire.OffsetDeleteRequest) Effects {
	o := m.begin(now)
	response := wire.NewOffsetDeleteResponse()
	g := m.groups[r.Group]
	switch {
	case g == nil:
		response.ErrorCode = int16(kafka.ErrGroupIDNotFound)
	case g.phase != empty && g.protocolType != consumerProtocol:
		response.ErrorCode = int16(kafka.ErrNonEmptyGroup)
	default:
		response.Topics = o.deleteOffsets(g, r.Topics)
		o.settle(g)
	}
	o.reply(call, &response)
	return o.finishWithRecord()
}

func (o *operation) deleteOffsets(g *group, topics []wire.OffsetDeleteRequestTopic) []wire.OffsetDeleteResponseTopic {
	answers := make([]wire.OffsetDeleteResponseTopic, 0, len(topics))
	for _, topic := range topics {
		t := wire.OffsetDeleteResponseTopic{Topic: topic.Topic}
		code := kafka.ErrNone
		if g.subscribes(topic.Topic) {
			code = kafka.ErrGroupSubscribedToTopic
		}
		var id kafka.TopicID
		if catalog := o.catalog(); catalog != nil {
			id = catalog.ID(topic.Topic)
		}
		for _, p := range topic.Partitions {
			if code == kafka.ErrNone && o.full() {
				code = kafka.ErrCoordinatorLoadInProgress // come again for the rest
			}
			if key := o.keyFor(g, topic.Topic, id, p.Partition); code == kafka.ErrNone && !o.isTaken(g, key, id) {
				o.tombstone(g, key, OffsetsDeleted)
			}
			t.Partitions = append(t.Partitions, wire.OffsetDeleteResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)})
		}
		answers = append(answers, t)
	}
	return answers
}

// tombstone deletes the offset of a partition and those that are pending, if there are any.
func (o *operation) tombstone(g *group, tp kafka.TopicPartition, cause Cause) {
	offsets := g.offsets[tp.Topic].allAt(tp.Partition)
	if len(offsets) == 0 {
		return
	}
	for _, c := range offsets {
		of := RemovedOf{Group: g.name, Topic: TopicRef{Name: tp.Topic, ID: c.topicID}, Cause: cause}
		removed := Removed{Of: of, Partition: tp.Partition, Offset: c.offset}
		o.effects.Actions = append(o.effects.Actions, effect.Action[Removed]{Value: removed})
	}
	o.record(encodeOffsetKey(g.name, tp), nil)
	if cause == TopicDeleted {
		o.restarts.noteReplaced(g, tp, kafka.TopicID{})
	} else {
		delete(o.restarts.earlier, carryOverKeyOf(g.name, []byte(tp.Topic), 0))
	}
	g.forget(tp)
	o.amended.forget(offsetKey{g.name, tp})
	if cause == TopicDeleted {
		o.restarts.notePurged(g.name, tp, offsets[0])
	}
	o.supersede(g, tp)
}

// allAt is what a tombstone would delete: the offset of a partition, then the pending ones. t may be nil.
func (t *topicOffsets) allAt(p kafka.PartitionIndex) (all []committed) {
	t.each(p, func(c committed) { all = append(all, c) })
	return all
}

// DeleteGroup handles one group of DeleteGroups. The reply is a
// *wire.DeleteGroupsResponse with exactly one group. More offsets than one batch
// takes are deleted step by step: COORDINATOR_LOAD_IN_PROGRESS asks the client to
// come again.
func (m *Machine) DeleteGroup(now kafka.Timestamp, call CallID, name string) Effects {
	o := m.begin(now)
	code := kafka.ErrGroupIDNotFound
	if g := m.groups[name]; g != nil {
		code = o.deleteGroup(g)
	} else if m.shares.owns(name) {
		m.shares.run(o, o.limit, func(s *sharegroup.Step) { code = m.shares.table.Delete(s, name) })
	}
	code = o.deleteMissed(name, code)
	response := wire.NewDeleteGroupsResponse()
	response.Groups = []wire.DeleteGroupsResponseGroup{{Group: name, ErrorCode: int16(code)}}
	o.reply(call, &response)
	return o.finishWithRecord()
}

func (o *operation) deleteGroup(g *group) kafka.ErrorCode {
	if g.phase != empty {
		return kafka.ErrNonEmptyGroup
	}
	for _, tp := range g.keys() {
		if o.full() {
			return kafka.ErrCoordinatorLoadInProgress
		}
		o.tombstone(g, tp, GroupDeleted)
	}
	for _, id := range slices.Sorted(maps.Keys(g.pending)) {
		o.withdraw(g, id)
	}
	o.bury(g)
	o.history.Forget(g.name)
	return kafka.ErrNone
}

// bury ends a group that has no members and no offsets.
func (o *operation) bury(g *group) {
	if g.consumer != nil {
		for _, r := range g.consumer.Tombstones() {
			o.record(r.Key, nil)
		}
		g.weighMembers(-g.held)
		g.consumer = nil
	}
	if g.saved {
		o.record(encodeGroupKey(g.name), nil)
		g.saved = false
	}
	o.settle(g)
}

// full reports whether the batch has no room for another tombstone.
func (o *operation) full() bool {
	const tombstoneMax = 2*math.MaxInt16 + 64
	return len(o.effects.Records) > 0 && o.bytes+tombstoneMax > o.settings.MaxBatchBytes
}

// partitions lists what has an offset, in order.
func (g *group) partitions() []kafka.TopicPartition {
	var all []kafka.TopicPartition
	for _, topic := range slices.Sorted(maps.Keys(g.offsets)) {
		for _, p := range slices.Sorted(maps.Keys(g.offsets[topic].partitions)) {
			all = append(all, kafka.TopicPartition{Topic: topic, Partition: p})
		}
	}
	return all
}
