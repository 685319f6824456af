package coord

import (
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/consumer"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
)

// groups is the machine of one shard, with what the broker has to tell it. The shard's lock guards it.
type groups struct {
	*group.Machine
	c     *Coordinator
	shard *shard
	// moment is that of the use that is under way.
	moment effect.Moment
	// confirmed is the time that offsets expire by, see expire; 0: none yet, or none since a pause.
	confirmed kafka.Timestamp
	// touched are the keys that were written since a cleaning began; nil while
	// there is none.
	touched map[string]struct{}
	// looked is where the closed segments ended when a cleaning found nothing worth its while.
	looked  kafka.Offset
	weight  group.Weight // of the machine, as it is counted in the coordinator
	crowded int          // calls turned away, as told to the log
	// checked is the fingerprint of the cuts under which no offset was in doubt, see AllDoubts.
	checked uint64
}

func (c *Coordinator) newGroups(s *shard) *groups {
	b, topic := c.settings(), s.Partition().Config()
	settings := group.Settings{
		GenerationFloor: s.Epoch().FoundingFloor(), MinSession: b.MinSession, MaxSession: b.MaxSession, MaxSize: b.GroupMaxSize,
		InitialDelay: b.InitialRebalanceDelay, OffsetRetention: b.OffsetsRetention, RetentionCheck: b.OffsetsRetentionCheck,
		MaxMetadata: b.OffsetMetadataMax, MaxBatchBytes: int(min(int64(topic.MaxMessageBytes), topic.SegmentBytes)),
	}
	if c.o.Accepted != nil {
		settings.FirstConnection = c.o.Accepted() + 1
	}
	m := &groups{c: c, shard: s}
	settings.Surroundings, settings.Catalog = surroundings{m}, c.catalog
	settings.Share, settings.Logs = c.shareSettings, c.logs
	settings.Consumer = consumer.Settings{
		MaxSize: b.ConsumerGroups.MaxSize, Assignors: b.ConsumerGroups.Assignors,
		Upgrade: b.ConsumerGroups.Upgrade, Downgrade: b.ConsumerGroups.Downgrade,
	}
	m.Machine = group.New(settings)
	return m
}

// Replay applies a record of the log.
func (m *groups) Replay(r effect.Stored) error { return m.ReplayStored(r) }

// At tells the machine the wall clock's time and its limit. Offsets expire by the time that
// was confirmed last, and by none before.
func (m *groups) At(moment effect.Moment) {
	m.moment = moment
	if m.c.settings().OffsetsRetention == config.Unbounded {
		m.confirmed = 0 // the machine sweeps by itself, too, and some offsets have a retention of their own
	}
	m.SetWall(moment.Wall, min(moment.Wall, m.confirmed)) // a clock that was set back counts at once
	m.limit()
}

func (m *groups) used(e group.Effects) {
	if m.touched != nil {
		for _, r := range e.Records {
			m.touched[string(r.Key)] = struct{}{}
		}
	}
	m.count(m.Weight())
	m.warn()
	if n := m.TakeMissedCount(); n > 0 {
		m.c.missed.Add(n)
	}
	if m.Shares().TakeGrown() {
		m.c.signalUnbegun()
	}
	m.c.assigner.add(m.shard, m.Consumers().TakeJobs())
}

func (m *groups) dropped() { m.count(group.Weight{}) }

// forgetTopics drops the offsets of topics that the metadata does not know although it is
// current. Until then nobody takes them for those of a topic of the same name, which has
// another id. Those of a deleted topic stay until it is purged, unless they have no id.
func (m *groups) forgetTopics(now kafka.Timestamp) group.Effects {
	image := m.c.o.Image()
	m.Shares().TopicsGone(now, func(id kafka.TopicID) bool { return image.TopicByID(id) == nil })
	gone := slices.DeleteFunc(m.Topics(), func(t group.TopicRef) bool {
		return image.TopicByID(t.ID) != nil || t.ID.IsZero() && image.TopicByName(t.Name) != nil
	})
	if len(gone) == 0 {
		return group.Effects{}
	}
	return m.DeleteTopics(now, gone)
}

func (c *Coordinator) act(_ *shard, removed []group.Removed) {
	recordRemoved(c.o.Log, removed)
	if c.o.OffsetsGone != nil {
		c.o.OffsetsGone(removed)
	}
}
