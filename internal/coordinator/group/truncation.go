package group

import (
	"slices"

	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// When a log loses records, new records reuse their offsets, and a group that had read further would skip the new
// records. To prevent this, every committed offset is stored with the partition's leader epoch. If the log may have
// been truncated since the commit, the offset is unverified until the leader has reported where that epoch ends (a
// truncation check). An offset beyond the epoch's end is rewound to the end.

// Logs is an immutable view of the partitions in the local metadata, used to detect possible truncations. The view
// may be stale.
type Logs interface {
	Log(kafka.TopicIDPartition) (Log, bool)
}

// Log describes the events that may have removed or replaced records of a partition, such as forced recoveries and
// data losses.
type Log struct {
	Epoch     kafka.LeaderEpoch
	HasLeader bool
	// RecoveredIn is the leader epoch that began with the last forced recovery, or 0 if there was none. RecoveredAt
	// is the time of that recovery.
	RecoveredIn kafka.LeaderEpoch
	RecoveredAt kafka.Timestamp
	// LostBefore is the leader epoch that began with the last forced recovery from a replica that may have lacked
	// records, or 0 if there was none.
	LostBefore kafka.LeaderEpoch
	// KeptTo is an offset below which no forced recovery has truncated the log.
	KeptTo kafka.Offset
	// OpenLossAt is the time of the partition's newest loss ledger entry that no operator has accepted, or 0 if
	// there is none.
	OpenLossAt kafka.Timestamp
	// IsVolatile is true if any new leader may lack committed records, as in page-cache mode.
	IsVolatile bool
	// IsCopy is true if the topic is a mirror or was restored from a backup. IsCopying is true while only the
	// mirror's link writes to the topic.
	IsCopy, IsCopying bool
	// IsUndeleted is true if the topic was undeleted. Groups may then have offsets from before the topic got its
	// current name.
	IsUndeleted bool
	// ForcePromotedAt is the time at which the mirror was promoted by force, or 0 if it was not. ForcePromotedEnd
	// is the log end offset at that time. Groups may have read beyond that offset in an earlier copy of the topic.
	ForcePromotedAt  kafka.Timestamp
	ForcePromotedEnd kafka.Offset
	// StoresTruncations is true if the feature level lets an offset record that a truncation has marked it.
	StoresTruncations bool
}

// MayBeTruncated reports whether the log may have been truncated, so that committed offsets may need a truncation
// check.
func (l Log) MayBeTruncated() bool {
	return l.RecoveredIn > 0 || (l.IsVolatile || l.ForcePromotedAt > 0) && l.Epoch > 0
}

// promotionClockSlack is the clock skew between two brokers, in milliseconds, that is allowed for when a commit
// time is compared with the time of a forced promotion. A generous value is harmless, because an unnecessary
// truncation check leaves the offset unchanged.
const promotionClockSlack = 3_600_000

func (l Log) mayPredatePromotion(c committed) bool {
	return l.ForcePromotedAt > 0 && c.offset > l.ForcePromotedEnd && c.at <= l.ForcePromotedAt+promotionClockSlack
}

// shareNeedsCheck reports whether the log may have been truncated since a share-partition's state was stored in the
// leader epoch `stored`.
func (l Log) shareNeedsCheck(stored kafka.LeaderEpoch) bool {
	return stored < l.RecoveredIn || (l.IsVolatile || l.ForcePromotedAt > 0) && stored < l.readableEpoch()
}

// safeOffset returns a value for an unverified offset that cannot lie beyond a truncation by a forced recovery. If
// the offset's leader epoch `meant` predates such a recovery, the offset is lowered to at most KeptTo.
func (l Log) safeOffset(offset kafka.Offset, meant kafka.LeaderEpoch) kafka.Offset {
	if meant < l.LostBefore {
		return min(offset, l.KeptTo)
	}
	return offset
}

// readableEpoch returns the newest leader epoch from which a consumer can have read records.
func (l Log) readableEpoch() kafka.LeaderEpoch {
	if l.HasLeader {
		return l.Epoch
	}
	return l.Epoch - 1
}

// needsCheck reports whether the log may have been truncated since the offset c was committed. It also returns the
// leader epoch to check: the newest epoch whose records the consumer can have read before the commit.
func (l Log) needsCheck(c committed) (meant kafka.LeaderEpoch, unverified bool) {
	meant = kafka.LeaderEpoch(c.logEpoch.value())
	switch {
	case c.offset < 0:
		return 0, false
	// The offset was committed before leader epochs were stored with offsets. The client's leader epoch is no
	// substitute, because sarama sends the epoch with which it started.
	case !c.logEpoch.isSet():
		return l.RecoveredIn - 1, l.RecoveredIn > 0 && c.at <= l.RecoveredAt
	case meant < l.RecoveredIn:
		return meant, true
	case c.leaderEpoch <= l.Epoch: // the client may have learned of a new leader before the coordinator did
		meant = max(meant, c.leaderEpoch)
	}
	return meant, (l.IsVolatile || l.mayPredatePromotion(c)) && meant < l.readableEpoch()
}

// TruncationCheck asks a partition's leader where the leader epoch OffsetEpoch ends, in order to verify a group's
// committed offset. CurrentEpoch is the epoch of the leader that is asked.
type TruncationCheck struct {
	Group                     string
	ID                        kafka.TopicIDPartition
	OffsetEpoch, CurrentEpoch kafka.LeaderEpoch
}

// TruncationResult is the leader's reply to a TruncationCheck. End is the offset at which the committed offset's
// leader epoch ends in the leader's log.
type TruncationResult struct {
	TruncationCheck
	End kafka.Offset
	// Start is the log start offset, read no earlier than End. Start is needed because a log forgets the ends of
	// leader epochs below its start offset.
	Start kafka.Offset
}

// Rewind describes a committed offset that was moved back because the log was truncated.
type Rewind struct {
	kafka.TopicPartition
	From, To kafka.Offset
}

// logs returns the current view of the partition logs, or nil if committed offsets are not checked for truncation.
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

// stored returns the group's committed offset for a partition, looked up by topic id.
func (g *group) stored(id kafka.TopicIDPartition) (c committed, there bool) {
	if key, found := g.find(id.TopicID, id.Partition); found {
		c, there = g.offsets[key.Topic].partitions[id.Partition]
	}
	return c, there && c.topicID == id.TopicID
}

// needsCheckIn applies Log.needsCheck to the group's committed offset for the partition `id`. It returns false if
// the group has no offset there.
func (g *group) needsCheckIn(log Log, id kafka.TopicIDPartition) (meant kafka.LeaderEpoch, unverified bool) {
	if !log.MayBeTruncated() {
		return 0, false
	}
	if c, there := g.stored(id); there {
		return log.needsCheck(c)
	}
	return 0, false
}

func (m *Machine) isUnverified(g *group, id kafka.TopicIDPartition) bool {
	log, _ := m.logOf(id)
	_, unverified := g.needsCheckIn(log, id)
	return unverified
}

// logEpochOf returns the leader epoch to store with a new offset commit. A commit that replaces an unverified
// offset inherits the old epoch and so stays unverified, because the consumer may have kept running through the
// truncation.
func (m *Machine) logEpochOf(g *group, conn string, e *offsetEntry) (epoch optional) {
	id := e.id()
	log, known := m.logOf(id)
	if !known {
		return epoch
	}
	if meant, unverified := g.needsCheckIn(log, id); unverified {
		return some(meant)
	}
	if m.isFirstCommitAfterLoss(g, conn, log, e) {
		return some(log.RecoveredIn - 1)
	}
	return some(log.readableEpoch())
}

// isFirstCommitAfterLoss reports whether e is the group's first commit for a partition, made while a classic member
// from before a data loss is still running, with no evidence that the member noticed the loss. A rebalance alone is
// not evidence, because members commit during a rebalance and cooperative members keep their positions.
func (m *Machine) isFirstCommitAfterLoss(g *group, conn string, log Log, e *offsetEntry) bool {
	if !g.ranThroughLoss(log, e.id()) || e.value.leaderEpoch >= log.RecoveredIn {
		return false
	}
	return g.isStableSince(log.RecoveredAt) || !m.restarts.hasFetched(g.name, e.id(), fetcherAfterRecovery(log, conn))
}

// isStableSince reports whether a classic group has been stable in one generation since the time `at`, which means
// that no member has restarted since then.
func (g *group) isStableSince(at kafka.Timestamp) bool { return g.phase == stable && g.since <= at }

// ranThroughLoss reports whether the group has no offset for the partition and has a classic member that joined
// before the partition's last data loss.
func (g *group) ranThroughLoss(log Log, id kafka.TopicIDPartition) bool {
	if log.LostBefore == 0 || log.LostBefore < log.RecoveredIn || g.first == nil || g.first.since > log.RecoveredAt {
		return false
	}
	_, hasOffset := g.find(id.TopicID, id.Partition)
	return !hasOffset
}

// withholdUnverified replaces each offset that still needs a truncation check with UNSTABLE_OFFSET_COMMIT in an
// OffsetFetch response, so that the consumer retries.
func (m *Machine) withholdUnverified(g *group, topics []wire.OffsetFetchResponseGroupTopic) {
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.Offset >= 0 &&
				m.isUnverified(g, kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}) {
				p.Offset, p.LeaderEpoch = int64(kafka.NoOffset), int32(kafka.NoLeaderEpoch)
				p.ErrorCode = int16(kafka.ErrUnstableOffsetCommit)
			}
		}
	}
}

// TruncationChecks returns the truncation checks that the named group's committed and pending offsets need in the
// given partitions. Partitions without a leader are omitted.
func (m *Machine) TruncationChecks(name string, partitions []kafka.TopicIDPartition) (checks []TruncationCheck) {
	g := m.groups[name]
	if g == nil {
		return nil
	}
	seen := map[kafka.TopicPartition]bool{}
	for _, id := range partitions {
		if key, found := g.find(id.TopicID, id.Partition); found && !seen[key] {
			seen[key], checks = true, m.appendChecks(checks, g, key)
		}
	}
	return checks
}

// GroupTruncationChecks returns the truncation checks that the named group's offsets need in any partition.
func (m *Machine) GroupTruncationChecks(name string) (checks []TruncationCheck) {
	if g := m.groups[name]; g != nil && m.logs() != nil {
		for _, key := range g.keys() {
			checks = m.appendChecks(checks, g, key)
		}
	}
	return checks
}

// AllTruncationChecks collects the truncation checks of one group after another, and stops once it has at least
// `enough` checks.
func (m *Machine) AllTruncationChecks(enough int) (checks []TruncationCheck) {
	for _, name := range m.names() {
		if checks = append(checks, m.GroupTruncationChecks(name)...); len(checks) >= enough {
			break
		}
	}
	return checks
}

func (m *Machine) appendChecks(checks []TruncationCheck, g *group, key kafka.TopicPartition) []TruncationCheck {
	first := len(checks)
	g.offsets[key.Topic].each(key.Partition, func(c committed) {
		id := kafka.TopicIDPartition{TopicID: c.topicID, Partition: key.Partition}
		log, _ := m.logOf(id)
		meant, unverified := log.needsCheck(c)
		if d := (TruncationCheck{g.name, id, meant, log.Epoch}); unverified && log.HasLeader && !slices.Contains(checks[first:], d) {
			checks = append(checks, d)
		}
	})
	return checks
}

// ApplyTruncations applies the leaders' replies to one group's truncation checks, and returns the offsets that were
// rewound. If the members may have read records that are lost, they are forced to rejoin. Consumers fetch committed
// offsets only after joining, and not every client detects a truncation by itself.
func (m *Machine) ApplyTruncations(now kafka.Timestamp, name string, results []TruncationResult) (Effects, []Rewind) {
	o := m.begin(now)
	g := m.groups[name]
	if g == nil {
		return o.finish(), nil
	}
	s := truncationPass{o: o, g: g}
	for _, result := range results {
		s.applyToPartition(result)
	}
	if s.mustRejoin {
		o.expelMembers(g)
	}
	o.saveAmended()
	o.saveMissed()
	return o.finish(), s.rewinds
}

// truncationPass holds the state of one call of ApplyTruncations.
type truncationPass struct {
	o          *operation
	g          *group
	rewinds    []Rewind
	mustRejoin bool // true if a member's position may be beyond a truncation point
}

func (s *truncationPass) applyToPartition(result TruncationResult) {
	key, found := s.g.find(result.ID.TopicID, result.ID.Partition)
	if !found {
		return
	}
	t := s.g.offsets[key.Topic]
	if c, there := t.partitions[key.Partition]; there && s.applyToOffset(key, &c, result) {
		s.o.amend(s.g, key, c)
	}
	pending := t.pending[key.Partition]
	for i := range pending {
		if s.applyToOffset(key, &pending[i].committed, result) {
			s.o.amended.postpone(offsetKey{s.g.name, key})
		}
	}
}

// applyToOffset applies a truncation result to the offset c: it marks the offset as verified, and rewinds the
// offset if necessary. It returns false and changes nothing if the result does not answer the check that c needs.
func (s *truncationPass) applyToOffset(key kafka.TopicPartition, c *committed, result TruncationResult) bool {
	log, _ := s.o.logOf(result.ID)
	if meant, unverified := log.needsCheck(*c); !unverified || meant != result.OffsetEpoch || c.topicID != result.ID.TopicID {
		return false
	}
	c.logEpoch = some(result.CurrentEpoch)
	// A mirror recopies the same records in its later leader epochs, so offsets up to the log end at the promotion
	// remain valid.
	if log.mayPredatePromotion(*c) && result.OffsetEpoch >= log.RecoveredIn {
		result.End = max(result.End, log.ForcePromotedEnd)
	}
	// After a data loss, a consumer may have read beyond the truncation point even if its last commit is below that
	// point.
	hasLost := result.OffsetEpoch < log.LostBefore || log.OpenLossAt > 0 && c.at <= log.OpenLossAt
	if c.offset <= result.End && !hasLost {
		return true
	}
	if result.End <= result.Start && result.OffsetEpoch < log.LostBefore {
		result.End = min(result.End, log.KeptTo)
	}
	isBeyond := c.offset > result.End
	topic := listedAs(s.o.catalog(), key.Topic, c.topicID)
	if isBeyond {
		// Never rewind below the log start offset, where auto.offset.reset=latest would skip the remaining records.
		to := max(result.End, result.Start)
		s.rewinds = append(s.rewinds, Rewind{kafka.TopicPartition{Topic: topic, Partition: key.Partition}, c.offset, to})
		c.offset, c.leaderEpoch = to, kafka.NoLeaderEpoch
	}
	if !c.reusedFrom.isSet() || int64(result.End) < c.reusedFrom.value() {
		c.reusedFrom = some(result.End)
	}
	c.isTruncated = log.StoresTruncations
	s.mustRejoin = s.mustRejoin || s.g.subscribes(topic)
	s.o.restarts.forget(s.g.name, result.ID)
	s.o.missed.release(missedKey{s.g.name, c.topicID}, key.Partition, kafka.NoOffset)
	s.o.missed.rewindCounted(missedKey{s.g.name, c.topicID}, key.Partition, result.End)
	s.o.missed.capSkipped(missedKey{s.g.name, c.topicID}, key.Partition, result.End)
	if isBeyond {
		s.o.noteBelowStart(s.g.name, result.ID, result.End, result.Start)
	}
	return true
}

// expelMembers removes all members that may have a fetch position. Their commits are then rejected, so they rejoin
// and fetch the committed offsets again.
func (o *operation) expelMembers(g *group) {
	if g.consumer != nil {
		d := o.beginConsumerCall(g)
		g.consumer.EndSessions(d.step)
		d.tick()
		return
	}
	before := len(g.members)
	for m, next := g.first, (*member)(nil); m != nil; m = next {
		next = m.next
		if !m.fresh {
			o.noteRemoval(g, m, groupconsumer.RemovedForReset)
			o.remove(g, m)
		}
	}
	if len(g.members) < before {
		o.rebalanceOrComplete(g)
	}
}
