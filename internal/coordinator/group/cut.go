package group

import (
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// A log that loses records gives their offsets to new ones, and a group that had read further would skip those. So every offset is
// stored with the leader epoch that its partition had. If the log may have been cut since, the offset is in doubt until the leader
// has said where that epoch ends today. An offset beyond that place goes back to it.

// Logs is what the metadata here says of partitions. It may be behind, and it does not change.
type Logs interface {
	Log(kafka.TopicIDPartition) (Log, bool)
}

// Log is what may have happened to the records of a partition.
type Log struct {
	Epoch kafka.LeaderEpoch
	IsLed bool
	// RecoveredIn is the leader epoch that the last forced recovery began, at RecoveredAt; 0: there was none.
	RecoveredIn kafka.LeaderEpoch
	RecoveredAt kafka.Timestamp
	// LostBefore is the same for the last one whose replica was not known to have every record.
	LostBefore kafka.LeaderEpoch
	// KeptTo is an offset below which no recovery has cut the log.
	KeptTo kafka.Offset
	// OpenLossAt is the time of the newest loss in the ledger that nobody has accepted; 0: there is none.
	OpenLossAt kafka.Timestamp
	// IsVolatile: every new leader may lack records, as in page-cache mode.
	IsVolatile bool
	// IsCopy: it is a mirror, or was restored. IsCopying: only its link writes to it.
	IsCopy, IsCopying bool
	// IsUndeleted: groups may have offsets from before it got its name.
	IsUndeleted bool
	// OpenedAt is when it was promoted by force, and ended at OpenedEnd; 0: it was not. Groups may have read further in an earlier copy.
	OpenedAt  kafka.Timestamp
	OpenedEnd kafka.Offset
}

// MayBeCut reports whether any offset can be in doubt.
func (l Log) MayBeCut() bool {
	return l.RecoveredIn > 0 || (l.IsVolatile || l.OpenedAt > 0) && l.Epoch > 0
}

// openedSlack allows for the clocks of two brokers, in milliseconds. A commit that is doubted without cause stays as it is.
const openedSlack = 3_600_000

func (l Log) mayBeInherited(c committed) bool {
	return l.OpenedAt > 0 && c.offset > l.OpenedEnd && c.at <= l.OpenedAt+openedSlack
}

// doubtsQueue reports whether the log may have been cut since a leader stored the state of a share-partition in an epoch.
func (l Log) doubtsQueue(stored kafka.LeaderEpoch) bool {
	return stored < l.RecoveredIn || (l.IsVolatile || l.OpenedAt > 0) && stored < l.readable()
}

// surely lowers an offset of an epoch that nobody has checked to where the log cannot have been cut.
func (l Log) surely(offset kafka.Offset, meant kafka.LeaderEpoch) kafka.Offset {
	if meant < l.LostBefore {
		return min(offset, l.KeptTo)
	}
	return offset
}

// readable is the newest epoch whose records a consumer can have read.
func (l Log) readable() kafka.LeaderEpoch {
	if l.IsLed {
		return l.Epoch
	}
	return l.Epoch - 1
}

// doubts reports whether the log may have been cut since c was committed, and in which epoch the records end that c meant.
func (l Log) doubts(c committed) (meant kafka.LeaderEpoch, doubted bool) {
	meant = kafka.LeaderEpoch(c.logEpoch.value())
	switch {
	case c.offset < 0:
		return 0, false
	case !c.logEpoch.isSet(): // from before the upgrade. The client's epoch would not do: sarama names the one with which it began
		return l.RecoveredIn - 1, l.RecoveredIn > 0 && c.at <= l.RecoveredAt
	case meant < l.RecoveredIn:
		return meant, true
	case c.leaderEpoch <= l.Epoch: // the client may have heard of a new leader before the coordinator did
		meant = max(meant, c.leaderEpoch)
	}
	return meant, (l.IsVolatile || l.mayBeInherited(c)) && meant < l.readable()
}

// Doubt is a question to the leader of a partition in the epoch Current: where does the epoch Meant end?
type Doubt struct {
	Group          string
	ID             kafka.TopicIDPartition
	Meant, Current kafka.LeaderEpoch
}

// Cut is a doubt with its answer.
type Cut struct {
	Doubt
	End kafka.Offset
	// Start is that of the log, no earlier than End was found. A log forgets where epochs end below it.
	Start kafka.Offset
}

// Rewind is an offset that has gone back.
type Rewind struct {
	kafka.TopicPartition
	From, To kafka.Offset
}

// logs is nil where offsets are not checked.
func (m *Machine) logs() Logs {
	if m.settings.Logs == nil {
		return nil
	}
	return m.settings.Logs()
}

func (m *Machine) logOf(id kafka.TopicIDPartition) (Log, bool) {
	if logs := m.logs(); logs != nil {
		return logs.Log(id)
	}
	return Log{}, false
}

// stored is the committed offset of a group in a partition.
func (g *group) stored(id kafka.TopicIDPartition) (c committed, there bool) {
	if key, found := g.find(id.TopicID, id.Partition); found {
		c, there = g.offsets[key.Topic].partitions[id.Partition]
	}
	return c, there && c.topicID == id.TopicID
}

// doubtedIn reports whether the committed offset of a group in a log is in doubt, as Log.doubts does.
func (g *group) doubtedIn(log Log, id kafka.TopicIDPartition) (meant kafka.LeaderEpoch, doubted bool) {
	if !log.MayBeCut() {
		return 0, false
	}
	if c, there := g.stored(id); there {
		return log.doubts(c)
	}
	return 0, false
}

func (m *Machine) isDoubted(g *group, id kafka.TopicIDPartition) bool {
	log, _ := m.logOf(id)
	_, doubted := g.doubtedIn(log, id)
	return doubted
}

// logEpochOf is the logEpoch of a new commit. One that replaces an offset in doubt is in doubt itself: its consumer may have
// run all the while.
func (m *Machine) logEpochOf(g *group, conn string, e *offsetEntry) (epoch optional) {
	id := e.id()
	log, known := m.logOf(id)
	if !known {
		return epoch
	}
	if meant, doubted := g.doubtedIn(log, id); doubted {
		return some(meant)
	}
	if m.isFirstCommitAcross(g, conn, log, e) {
		return some(log.RecoveredIn - 1)
	}
	return some(log.readable())
}

// isFirstCommitAcross reports whether a classic member has run through a loss, and its group commits only now for the first time,
// with no sign that it has noticed. A rebalance is no such sign: members commit in it, and cooperative ones keep their positions.
func (m *Machine) isFirstCommitAcross(g *group, conn string, log Log, e *offsetEntry) bool {
	if !g.ranThroughLoss(log, e.id()) || e.value.leaderEpoch >= log.RecoveredIn {
		return false
	}
	return g.isStableSince(log.RecoveredAt) || !m.restarts.hasAsked(g.name, e.id(), askerAfter(log, conn))
}

// isStableSince reports whether a classic group has had the same generation since a time, so that no member has begun anew.
func (g *group) isStableSince(at kafka.Timestamp) bool { return g.phase == stable && g.since <= at }

// ranThroughLoss reports whether a group has no offset in a partition, and a classic member from before its last loss.
func (g *group) ranThroughLoss(log Log, id kafka.TopicIDPartition) bool {
	if log.LostBefore == 0 || log.LostBefore < log.RecoveredIn || g.first == nil || g.first.since > log.RecoveredAt {
		return false
	}
	_, hasOffset := g.find(id.TopicID, id.Partition)
	return !hasOffset
}

// withholdDoubted has a consumer ask again for the offsets that are in doubt.
func (m *Machine) withholdDoubted(g *group, topics []wire.OffsetFetchResponseGroupTopic) {
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.Offset >= 0 && m.isDoubted(g, kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}) {
				p.Offset, p.LeaderEpoch = int64(kafka.NoOffset), int32(kafka.NoLeaderEpoch)
				p.ErrorCode = int16(kafka.ErrUnstableOffsetCommit)
			}
		}
	}
}

// Doubts are those about the offsets of a group in some partitions, pending ones included, that a leader can answer.
func (m *Machine) Doubts(name string, partitions []kafka.TopicIDPartition) (doubts []Doubt) {
	g := m.groups[name]
	if g == nil {
		return nil
	}
	seen := map[kafka.TopicPartition]bool{}
	for _, id := range partitions {
		if key, found := g.find(id.TopicID, id.Partition); found && !seen[key] {
			seen[key], doubts = true, m.appendDoubts(doubts, g, key)
		}
	}
	return doubts
}

// DoubtsOfGroup is Doubts for all partitions.
func (m *Machine) DoubtsOfGroup(name string) (doubts []Doubt) {
	if g := m.groups[name]; g != nil && m.logs() != nil {
		for _, key := range g.keys() {
			doubts = m.appendDoubts(doubts, g, key)
		}
	}
	return doubts
}

// AllDoubts is DoubtsOfGroup for one group after the other, until there are enough.
func (m *Machine) AllDoubts(enough int) (doubts []Doubt) {
	for _, name := range m.names() {
		if doubts = append(doubts, m.DoubtsOfGroup(name)...); len(doubts) >= enough {
			break
		}
	}
	return doubts
}

func (m *Machine) appendDoubts(doubts []Doubt, g *group, key kafka.TopicPartition) []Doubt {
	first := len(doubts)
	g.offsets[key.Topic].each(key.Partition, func(c committed) {
		id := kafka.TopicIDPartition{TopicID: c.topicID, Partition: key.Partition}
		log, _ := m.logOf(id)
		meant, doubted := log.doubts(c)
		if d := (Doubt{g.name, id, meant, log.Epoch}); doubted && log.IsLed && !slices.Contains(doubts[first:], d) {
			doubts = append(doubts, d)
		}
	})
	return doubts
}

// Settle takes the answers to doubts of one group. If its members may have read records that are gone, they have to join again:
// only then do they ask for the offsets, and not every client notices by itself that a log was cut.
func (m *Machine) Settle(now kafka.Timestamp, name string, cuts []Cut) (Effects, []Rewind) {
	o := m.begin(now)
	g := m.groups[name]
	if g == nil {
		return o.finish(), nil
	}
	s := settling{o: o, g: g}
	for _, cut := range cuts {
		s.settlePartition(cut)
	}
	if s.isOvertaken {
		o.expelMembers(g)
	}
	o.saveAmended()
	o.saveMissed()
	return o.finish(), s.rewinds
}

// settling is one call of Settle.
type settling struct {
	o           *operation
	g           *group
	rewinds     []Rewind
	isOvertaken bool // members may stand beyond a cut
}

func (s *settling) settlePartition(cut Cut) {
	key, found := s.g.find(cut.ID.TopicID, cut.ID.Partition)
	if !found {
		return
	}
	t := s.g.offsets[key.Topic]
	if c, there := t.partitions[key.Partition]; there && s.settleOffset(key, &c, cut) {
		s.o.amend(s.g, key, c)
	}
	pending := t.pending[key.Partition]
	for i := range pending {
		if s.settleOffset(key, &pending[i].committed, cut) {
			s.o.amended.postpone(offsetKey{s.g.name, key})
		}
	}
}

// settleOffset reports whether the cut is the answer to a doubt about c, which it then has changed.
func (s *settling) settleOffset(key kafka.TopicPartition, c *committed, cut Cut) bool {
	log, _ := s.o.logOf(cut.ID)
	if meant, doubted := log.doubts(*c); !doubted || meant != cut.Meant || c.topicID != cut.ID.TopicID {
		return false
	}
	c.logEpoch = some(cut.Current)
	if log.mayBeInherited(*c) && cut.Meant >= log.RecoveredIn { // the mirror has got the same records in its later epochs
		cut.End = max(cut.End, log.OpenedEnd)
	}
	// After a loss, a consumer may have read beyond the cut although its last commit lies below.
	hasLost := cut.Meant < log.LostBefore || log.OpenLossAt > 0 && c.at <= log.OpenLossAt
	if c.offset <= cut.End && !hasLost {
		return true
	}
	if cut.End <= cut.Start && cut.Meant < log.LostBefore {
		cut.End = min(cut.End, log.KeptTo)
	}
	isBeyond := c.offset > cut.End
	topic := listedAs(s.o.catalog(), key.Topic, c.topicID)
	if isBeyond {
		to := max(cut.End, cut.Start) // below the log start, "latest" would skip what is left
		s.rewinds = append(s.rewinds, Rewind{kafka.TopicPartition{Topic: topic, Partition: key.Partition}, c.offset, to})
		c.offset, c.leaderEpoch = to, kafka.NoLeaderEpoch
	}
	if !c.reusedFrom.isSet() || int64(cut.End) < c.reusedFrom.value() {
		c.reusedFrom = some(cut.End)
	}
	s.isOvertaken = s.isOvertaken || s.g.subscribes(topic)
	s.o.restarts.forget(s.g.name, cut.ID)
	s.o.missed.countAgain(missedKey{s.g.name, c.topicID}, key.Partition, cut.End)
	s.o.missed.endSkippedAt(missedKey{s.g.name, c.topicID}, key.Partition, cut.End)
	if isBeyond {
		s.o.noteBelowStart(s.g.name, cut.ID, cut.End, cut.Start)
	}
	return true
}

// expelMembers removes the members that may hold a position. Their commits are refused, and they join again.
func (o *operation) expelMembers(g *group) {
	if g.consumer != nil {
		d := o.delegate(g)
		g.consumer.EndSessions(d.step)
		d.tick()
		return
	}
	before := len(g.members)
	for m, next := g.first, (*member)(nil); m != nil; m = next {
		next = m.next
		if !m.fresh {
			o.remove(g, m)
		}
	}
	if len(g.members) < before {
		o.rebalanceOrComplete(g)
	}
}
