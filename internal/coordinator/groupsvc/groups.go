package groupsvc

import (
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
)

// groups wraps the group.Machine of one shard with the broker-side state that the machine needs. The shard's lock
// guards all fields.
type groups struct {
	*group.Machine
	c     *Coordinator
	shard *shard
	// moment holds the time and the log's writability for the state machine call that is in progress.
	moment effect.Moment
	// confirmed is the controller-confirmed time against which offsets expire; see expire. It is 0 before the first
	// confirmation, and again after expiry was paused by an unlimited retention.
	confirmed kafka.Timestamp
	weight    group.Weight // the machine's memory use as last added to the coordinator's totals
	crowded   int          // number of calls rejected at the memory limit, as last logged
	// checkedFingerprint is the truncation fingerprint for which no committed offset of this shard needed a check.
	// See AllTruncationChecks.
	checkedFingerprint uint64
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
	settings.Consumer = groupconsumer.Settings{
		MaxSize: b.ConsumerGroups.MaxSize, Assignors: b.ConsumerGroups.Assignors,
		Upgrade: b.ConsumerGroups.Upgrade, Downgrade: b.ConsumerGroups.Downgrade,
	}
	m.Machine = group.New(settings)
	return m
}

// Replay applies one record of __consumer_offsets to the state machine during a load.
func (m *groups) Replay(r effect.Stored) error { return m.ReplayStored(r) }

// At gives the state machine the wall-clock time and the memory limit before each call. Offsets expire only against
// the time that the controller last confirmed, and not at all before the first confirmation.
func (m *groups) At(moment effect.Moment) {
	m.moment = moment
	if m.c.settings().OffsetsRetention == config.Unbounded {
		// Clear the confirmed time to stop all expiry. The machine also starts sweeps by itself, and some offsets
		// have their own retention time.
		m.confirmed = 0
	}
	// Expiry uses the earlier of the wall-clock time and the confirmed time, so that setting the wall clock back
	// takes effect at once.
	m.SetWall(moment.Wall, min(moment.Wall, m.confirmed))
	m.limit()
}

func (m *groups) used(group.Effects) {
	m.count(m.Weight())
	m.warn()
	m.c.events.add(m.c.o.Log, m.History().TakeActivity())
	if n := m.TakeMissedCount(); n > 0 {
		m.c.missed.Add(n)
	}
	if m.Shares().TakeGrown() {
		m.c.signalSharesToLoad()
	}
	m.c.assigner.add(m.shard, m.Consumers().TakeJobs())
}

func (m *groups) dropped() { m.count(group.Weight{}) }

// forgetTopics deletes the committed offsets of topics that the current metadata does not contain. Until then, the
// topic id keeps those offsets from being used for a new topic with the same name. The offsets of a deleted topic
// are kept until the topic is purged, unless they were stored without a topic id.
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
