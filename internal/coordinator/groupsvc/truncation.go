package groupsvc

import (
	"encoding/binary"
	"iter"
	"slices"
	"sync/atomic"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// maxChecksPerShard limits how many truncation checks one shard contributes to one round of requests to the
// partition leaders.
const maxChecksPerShard = 2000

// logsView implements group.Logs for one metadata image. Package group uses the view to find committed offsets
// whose log may have been truncated.
type logsView struct {
	image    *meta.Image
	settings *config.Broker
	// cachedByDefault is true if topics without their own durability setting are in page-cache mode.
	cachedByDefault bool
	// openLosses lists the loss ledger entries that no operator has accepted yet. For a replicated partition, the
	// ledger entry is the only evidence of such a loss.
	openLosses []*meta.Incident
}

// truncationCache caches the logsView and the fingerprint that were computed from the newest metadata image.
type truncationCache struct {
	logs atomic.Pointer[logsView]
	// fingerprint is the value of logsView.fingerprint for the view `fingerprinted`. Only the goroutine that calls
	// AllTruncationChecks uses these two fields.
	fingerprint   uint64
	fingerprinted *logsView
}

// logs returns the current view of the partition logs, or nil if committed offsets are not checked for truncation.
func (c *Coordinator) logs() group.Logs {
	if l := c.currentLogs(); l != nil {
		return l
	}
	return nil
}

func (c *Coordinator) currentLogs() *logsView {
	image, settings := c.o.Image(), c.settings()
	if !c.o.AsksLeaders {
		return nil
	}
	if l := c.cuts.logs.Load(); l != nil && l.image == image && l.settings == settings {
		return l
	}
	defaults, _ := settings.TopicInForce(nil) // invalid settings are reported by the broker, so they are ignored here
	l := &logsView{image: image, settings: settings, cachedByDefault: defaults.Durability == config.DurabilityPageCache}
	l.openLosses = slices.DeleteFunc(slices.Clone(image.Losses()), func(x *meta.Incident) bool { return !x.IsOpen() })
	c.cuts.logs.Store(l)
	return l
}

// Log implements group.Logs.
func (l *logsView) Log(id kafka.TopicIDPartition) (group.Log, bool) {
	t := l.image.TopicByID(id.TopicID)
	if t == nil {
		return group.Log{}, false
	}
	p, ok := t.Partition(id.Partition)
	if !ok {
		return group.Log{}, false
	}
	return l.logOf(t, p), true
}

func (l *logsView) logOf(t *meta.Topic, p meta.Partition) group.Log {
	x := group.Log{Epoch: p.LeaderEpoch, HasLeader: p.Leader != kafka.NoBroker, IsCopy: t.Mirror != nil, IsUndeleted: t.Restored,
		StoresTruncations: l.image.FeatureLevel() >= meta.LevelRelease090}
	// A mirror that is still copying restores lost records at the same offsets, so committed offsets stay valid.
	if x.IsCopying = t.Mirror.IsCopying(); x.IsCopying {
		return x
	}
	if m := t.Mirror; m != nil && m.Phase == meta.Forced && m.End(p.Index) != kafka.NoOffset {
		x.ForcePromotedAt, x.ForcePromotedEnd = m.Since, m.End(p.Index)
	}
	if p.Forced != nil {
		x.RecoveredIn, x.RecoveredAt, x.LostBefore = p.Forced.LeaderEpoch, p.Forced.At, p.Forced.LostAt()
		x.KeptTo = max(p.Forced.Cut, 0)
	}
	lostAt, isOpen := l.openLoss(t.PlainName(), p.Index)
	x.OpenLossAt, x.IsVolatile = lostAt, isOpen || l.isPageCacheMode(t)
	return x
}

func (l *logsView) isPageCacheMode(t *meta.Topic) bool {
	if own, set := t.Configs[config.DurabilityKey]; set {
		return own != config.DurabilityFsync.String()
	}
	return l.cachedByDefault
}

// openLoss returns the time of the newest unaccepted loss ledger entry for a partition. An entry that was too large
// to list all its partitions counts for every partition.
func (l *logsView) openLoss(topic string, index kafka.PartitionIndex) (at kafka.Timestamp, found bool) {
	names := func(r meta.Range) bool { return r.Topic == topic && r.Partition == index }
	for _, x := range l.openLosses {
		if x.Partitions > len(x.Ranges) || slices.ContainsFunc(x.Ranges, names) {
			at, found = max(at, x.At), true
		}
	}
	return at, found
}

// fingerprint returns a hash of the leader epochs of the partitions that may have been truncated, or 0 if there are
// none. The hash changes whenever a committed offset may need a new truncation check or a partition gets a leader
// that can answer one. It is a sum over the topics, so it can be updated incrementally.
func (l *logsView) fingerprint(topics []*meta.Topic) (sum uint64) {
	const prime = 1099511628211
	for _, t := range topics {
		var own uint64
		for _, p := range t.Partitions {
			if x := l.logOf(t, p); x.MayBeTruncated() && !kafka.IsInternalTopic(t.Name) {
				own = (own*prime+uint64(p.Index)+1)*prime + uint64(x.Epoch)
			}
		}
		sum += own * (binary.BigEndian.Uint64(t.ID[8:]) | 1)
	}
	return sum
}

// updateFingerprint brings the cached fingerprint up to date with the view l. Only changed topics are examined,
// unless the default durability or the open losses have changed.
func (c *truncationCache) updateFingerprint(l *logsView) {
	if old := c.fingerprinted; old != nil && old.cachedByDefault == l.cachedByDefault && slices.Equal(old.openLosses, l.openLosses) {
		c.fingerprint -= old.fingerprint(old.image.TopicsNotIn(l.image))
		c.fingerprint += l.fingerprint(l.image.TopicsNotIn(old.image))
	} else {
		c.fingerprint = l.fingerprint(l.image.Topics())
	}
	c.fingerprinted = l
}

// TruncationChecks returns the truncation checks that the named group's committed offsets need in the given
// partitions.
func (c *Coordinator) TruncationChecks(name string, partitions iter.Seq[kafka.TopicIDPartition]) (checks []group.TruncationCheck) {
	l := c.currentLogs()
	if l == nil {
		return nil
	}
	// suspects lists the partitions that may have been truncated. The list is nearly always empty, so that an
	// offset commit need not take the shard's lock here.
	var suspects []kafka.TopicIDPartition
	for id := range partitions {
		if x, _ := l.Log(id); x.MayBeTruncated() {
			suspects = append(suspects, id)
		}
	}
	if len(suspects) > 0 {
		c.shardOf(name).Inspect(func(m *groups) { checks = m.TruncationChecks(name, suspects) })
	}
	return checks
}

// GroupTruncationChecks returns the truncation checks that the named group's committed offsets need in any
// partition.
func (c *Coordinator) GroupTruncationChecks(name string) (checks []group.TruncationCheck) {
	c.shardOf(name).Inspect(func(m *groups) { checks = m.GroupTruncationChecks(name) })
	return checks
}

// AllTruncationChecks returns a limited batch of the truncation checks that the groups loaded on this broker need.
// Partitions without a leader are omitted. Only one goroutine may call this method.
func (c *Coordinator) AllTruncationChecks() (checks []group.TruncationCheck) {
	l := c.currentLogs()
	if l == nil {
		return nil
	}
	shards := c.host.Shards()
	if len(shards) > 0 && l != c.cuts.fingerprinted {
		c.cuts.updateFingerprint(l)
	}
	for _, s := range shards {
		s.Inspect(func(m *groups) {
			if m.checkedFingerprint == c.cuts.fingerprint {
				return
			}
			found := m.AllTruncationChecks(maxChecksPerShard)
			if len(found) == 0 {
				m.checkedFingerprint = c.cuts.fingerprint
			}
			checks = append(checks, found...)
		})
	}
	return checks
}

// ApplyTruncations passes the leaders' replies to truncation checks to the groups, and logs every committed offset
// that is rewound.
func (c *Coordinator) ApplyTruncations(answers []group.TruncationResult) {
	c.logUncheckedPositions(answers)
	byGroup := map[string][]group.TruncationResult{}
	for _, x := range answers {
		byGroup[x.Group] = append(byGroup[x.Group], x)
	}
	for name, list := range byGroup {
		var moved []group.Rewind
		c.shardOf(name).Command(func(m *groups, now kafka.Timestamp) (e group.Effects) {
			e, moved = m.ApplyTruncations(now, name, list)
			return e
		})
		for _, x := range moved {
			c.o.Log.Warn("the offset of a group goes back to where its log has lost records", "group", name, "topic", x.Topic,
				"partition", x.Partition, "from", x.From, "to", x.To)
		}
	}
}

// logUncheckedPositions logs that running consumers may skip records after a truncation, which the coordinator
// cannot verify. The level is Info rather than Warn, because in page-cache mode most leader elections lose no
// records.
func (c *Coordinator) logUncheckedPositions(answers []group.TruncationResult) {
	if len(answers) == 0 {
		return
	}
	first := answers[0]
	if t := c.o.Image().TopicByID(first.ID.TopicID); t != nil {
		c.o.Log.Info("offsets were checked against logs that may have lost records; running consumers that validate no leader epochs "+
			"may skip what follows a cut",
			"offsets", len(answers), "topic", t.PlainName(), "partition", first.ID.Partition, "cut", first.End)
	}
}

// NoteConnection records that a member of a group has sent a request on the connection `conn`.
func (c *Coordinator) NoteConnection(name, member, conn string) {
	c.shardOf(name).Inspect(func(m *groups) { m.NoteConnection(name, member, conn) })
}

// UnstartedPartitions returns the partitions of an OffsetFetch request in which the group starts from the beginning
// because the topic was deleted and recreated, or the partition was added.
func (c *Coordinator) UnstartedPartitions(q wire.OffsetFetchRequestGroup) (ids []kafka.TopicIDPartition) {
	if len(q.Topics) > 0 && c.currentLogs() != nil {
		c.shardOf(q.Group).Inspect(func(m *groups) { ids = m.UnstartedPartitions(q) })
	}
	return ids
}

// NoteLogStarts gives a group the log start offsets of the partitions from UnstartedPartitions, so that records
// already deleted there are recorded as missed.
func (c *Coordinator) NoteLogStarts(name string, ids []kafka.TopicIDPartition, starts map[kafka.TopicIDPartition]kafka.Offset) {
	c.shardOf(name).Command(func(m *groups, now kafka.Timestamp) group.Effects { return m.NoteLogStarts(now, name, ids, starts) })
}
