package coord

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

// doubtsAtOnce bounds the doubts that one shard adds to a round of questions.
const doubtsAtOnce = 2000

// logs is one image, as package group wants it for the offsets that it checks.
type logs struct {
	image    *meta.Image
	settings *config.Broker
	// cachedByDefault: topics without a durability of their own are in page-cache mode.
	cachedByDefault bool
	// openLosses are those that no operator has accepted. A replicated partition has no other trace of them.
	openLosses []*meta.Incident
}

// cuts remembers what was worked out of the newest image.
type cuts struct {
	logs atomic.Pointer[logs]
	// fingerprint is of these logs. Only the caller of AllDoubts uses the two.
	fingerprint   uint64
	fingerprinted *logs
}

// logs is nil below the level at which offsets are checked: an older leader could not be asked.
func (c *Coordinator) logs() group.Logs {
	if l := c.currentLogs(); l != nil {
		return l
	}
	return nil
}

func (c *Coordinator) currentLogs() *logs {
	image, settings := c.o.Image(), c.settings()
	if image.FeatureLevel() < meta.LevelReach || !c.o.AsksLeaders {
		return nil
	}
	if l := c.cuts.logs.Load(); l != nil && l.image == image && l.settings == settings {
		return l
	}
	defaults, _ := settings.TopicInForce(nil) // the broker reports the doubts
	l := &logs{image: image, settings: settings, cachedByDefault: defaults.Durability == config.DurabilityPageCache}
	l.openLosses = slices.DeleteFunc(slices.Clone(image.Losses()), func(x *meta.Incident) bool { return !x.IsOpen() })
	c.cuts.logs.Store(l)
	return l
}

// Log implements group.Logs.
func (l *logs) Log(id kafka.TopicIDPartition) (group.Log, bool) {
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

func (l *logs) logOf(t *meta.Topic, p meta.Partition) group.Log {
	x := group.Log{Epoch: p.LeaderEpoch, IsLed: p.Leader != kafka.NoBroker, IsCopy: t.Mirror != nil, IsUndeleted: t.Restored}
	if x.IsCopying = t.Mirror.IsCopying(); x.IsCopying { // it copies the same records to the same offsets again
		return x
	}
	if m := t.Mirror; m != nil && m.Phase == meta.Forced && m.End(p.Index) != kafka.NoOffset {
		x.OpenedAt, x.OpenedEnd = m.Since, m.End(p.Index)
	}
	if p.Forced != nil {
		x.RecoveredIn, x.RecoveredAt, x.LostBefore = p.Forced.LeaderEpoch, p.Forced.At, p.Forced.LostAt()
		x.KeptTo = max(p.Forced.Cut, 0)
	}
	lostAt, isOpen := l.openLoss(t.PlainName(), p.Index)
	x.OpenLossAt, x.IsVolatile = lostAt, isOpen || l.isCached(t)
	return x
}

func (l *logs) isCached(t *meta.Topic) bool {
	if own, set := t.Configs[config.DurabilityKey]; set {
		return own != config.DurabilityFsync.String()
	}
	return l.cachedByDefault
}

// openLoss is the time of the newest one. An incident that has no room to name all its partitions counts for each.
func (l *logs) openLoss(topic string, index kafka.PartitionIndex) (at kafka.Timestamp, found bool) {
	names := func(r meta.Range) bool { return r.Topic == topic && r.Partition == index }
	for _, x := range l.openLosses {
		if x.Partitions > len(x.Ranges) || slices.ContainsFunc(x.Ranges, names) {
			at, found = max(at, x.At), true
		}
	}
	return at, found
}

// fingerprint changes whenever an offset may have come into doubt, or its leader can be asked. It is 0 if none can be in doubt.
// It is the sum of those of the topics.
func (l *logs) fingerprint(topics []*meta.Topic) (sum uint64) {
	const prime = 1099511628211
	for _, t := range topics {
		var own uint64
		for _, p := range t.Partitions {
			if x := l.logOf(t, p); x.MayBeCut() && !kafka.IsInternalTopic(t.Name) {
				own = (own*prime+uint64(p.Index)+1)*prime + uint64(x.Epoch)
			}
		}
		sum += own * (binary.BigEndian.Uint64(t.ID[8:]) | 1)
	}
	return sum
}

// follow brings the fingerprint up to date. It looks only at changed topics, unless something has changed for all.
func (c *cuts) follow(l *logs) {
	if old := c.fingerprinted; old != nil && old.cachedByDefault == l.cachedByDefault && slices.Equal(old.openLosses, l.openLosses) {
		c.fingerprint -= old.fingerprint(old.image.TopicsNotIn(l.image))
		c.fingerprint += l.fingerprint(l.image.TopicsNotIn(old.image))
	} else {
		c.fingerprint = l.fingerprint(l.image.Topics())
	}
	c.fingerprinted = l
}

// Doubts are those of a group in some partitions.
func (c *Coordinator) Doubts(name string, partitions iter.Seq[kafka.TopicIDPartition]) (doubts []group.Doubt) {
	l := c.currentLogs()
	if l == nil {
		return nil
	}
	var suspects []kafka.TopicIDPartition // nearly always none, which saves a commit the shard's lock
	for id := range partitions {
		if x, _ := l.Log(id); x.MayBeCut() {
			suspects = append(suspects, id)
		}
	}
	if len(suspects) > 0 {
		c.shardOf(name).Look(func(m *groups) { doubts = m.Doubts(name, suspects) })
	}
	return doubts
}

// DoubtsOfGroup is Doubts for all partitions.
func (c *Coordinator) DoubtsOfGroup(name string) (doubts []group.Doubt) {
	c.shardOf(name).Look(func(m *groups) { doubts = m.DoubtsOfGroup(name) })
	return doubts
}

// AllDoubts are some of those of all groups here, if they have any. It is for one goroutine.
func (c *Coordinator) AllDoubts() (doubts []group.Doubt) {
	l := c.currentLogs()
	if l == nil {
		return nil
	}
	shards := c.host.Shards()
	if len(shards) > 0 && l != c.cuts.fingerprinted {
		c.cuts.follow(l)
	}
	for _, s := range shards {
		s.Look(func(m *groups) {
			if m.checked == c.cuts.fingerprint {
				return
			}
			found := m.AllDoubts(doubtsAtOnce)
			if len(found) == 0 {
				m.checked = c.cuts.fingerprint
			}
			doubts = append(doubts, found...)
		})
	}
	return doubts
}

// Settle tells the groups what the leaders have answered.
func (c *Coordinator) Settle(answers []group.Cut) {
	c.logUncheckedPositions(answers)
	byGroup := map[string][]group.Cut{}
	for _, x := range answers {
		byGroup[x.Group] = append(byGroup[x.Group], x)
	}
	for name, list := range byGroup {
		var moved []group.Rewind
		c.shardOf(name).Tell(func(m *groups, now kafka.Timestamp) (e group.Effects) {
			e, moved = m.Settle(now, name, list)
			return e
		})
		for _, x := range moved {
			c.o.Log.Warn("the offset of a group goes back to where its log has lost records", "group", name, "topic", x.Topic,
				"partition", x.Partition, "from", x.From, "to", x.To)
		}
	}
}

// logUncheckedPositions says what no coordinator can check. It is no warning: in page-cache mode most elections lose nothing.
func (c *Coordinator) logUncheckedPositions(answers []group.Cut) {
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

// Beginnings are the partitions of an OffsetFetch in which the group begins at the start of a topic that was made anew.
func (c *Coordinator) Beginnings(q wire.OffsetFetchRequestGroup) (ids []kafka.TopicIDPartition) {
	if len(q.Topics) > 0 && c.currentLogs() != nil {
		c.shardOf(q.Group).Look(func(m *groups) { ids = m.Beginnings(q) })
	}
	return ids
}

// NoteStarts tells a group where the logs of its Beginnings start.
func (c *Coordinator) NoteStarts(name string, ids []kafka.TopicIDPartition, starts map[kafka.TopicIDPartition]kafka.Offset) {
	c.shardOf(name).Tell(func(m *groups, now kafka.Timestamp) group.Effects { return m.NoteStarts(now, name, ids, starts) })
}
