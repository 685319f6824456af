package controller

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// CreateOffsetsTopic makes the internal topic of consumer groups.
func CreateOffsetsTopic(settings *config.Broker) CreateTopics {
	topic := internalTopic(kafka.OffsetsTopic, settings.OffsetsPartitions, settings.OffsetsSegmentBytes)
	if settings.OffsetsReplicationFactor > 0 {
		topic.ReplicationFactor = settings.OffsetsReplicationFactor
	}
	return CreateTopics{Topics: []NewTopic{topic}}
}

// CreateTransactionsTopic makes the internal topic of transactions. The controller chooses its replication factor and min ISR.
func CreateTransactionsTopic(settings config.Transactions) CreateTopics {
	return CreateTopics{Topics: []NewTopic{internalTopic(kafka.TransactionsTopic, settings.Partitions, settings.SegmentBytes)}, Own: true}
}

// internalTopic is synced whatever the default is: a decision that a power cut takes would leave a transaction half committed.
func internalTopic(name string, partitions int, segmentBytes int64) NewTopic {
	setting := func(key, value string) Setting { return Setting{Key: key, Value: &value} }
	return NewTopic{Name: name, Partitions: partitions, ReplicationFactor: Default,
		Configs: []Setting{setting("cleanup.policy", "compact"), setting("compression.type", "producer"),
			setting(config.DurabilityKey, config.DurabilityFsync.String()), setting("segment.bytes", strconv.FormatInt(segmentBytes, 10))}}
}

// keepSynced gives the settings of an internal topic a durability of their own, so that no later default reaches it.
func (d *decision) keepSynced(name string, overrides map[string]string) {
	if _, own := overrides[config.DurabilityKey]; d.image.IsInternal(name) && !own {
		overrides[config.DurabilityKey] = config.DurabilityFsync.String()
	}
}

// syncOldOffsets does that for a topic of groups that an older version has made. Brokers of that version obey it, too.
func (d *decision) syncOldOffsets() {
	if t := d.image.TopicByName(kafka.OffsetsTopic); t != nil && t.Configs[config.DurabilityKey] == "" {
		d.emitSettings(meta.TopicResource(t.Name), map[string]string{config.DurabilityKey: config.DurabilityFsync.String()})
	}
}

// raiseMinISR gives the topic of transactions transaction.state.log.min.isr, as far as it has replicas, and reports whether it
// did. Only a higher value counts, because many files for Kafka say 1. One that an operator has set on the topic stays.
func (d *decision) raiseMinISR(overrides map[string]string, settings *config.Topic, factor int) bool {
	want := min(d.settings().Transactions.MinISR, factor)
	if _, own := overrides[minISRKey]; own || want <= settings.EffectiveMinISR(factor) {
		return false
	}
	overrides[minISRKey] = strconv.Itoa(want)
	settings.MinISR, settings.MinISRBounded = want, false
	return true
}

// ensureMinISR is raiseMinISR for a topic that has grown, or is older than the setting. It waits until all replicas are in sync
// and an upgrade is finalised: otherwise it could stop transactions in the middle of a rolling restart.
func (d *decision) ensureMinISR() {
	t := d.image.TopicByName(kafka.TransactionsTopic)
	if t == nil || d.image.FeatureLevel() < meta.FeatureLevelMax {
		return
	}
	factor := t.Partitions[0].TargetReplicas
	isUnsettled := func(p meta.Partition) bool { return p.IsReassigning() || p.Regrow > 0 || len(p.ISR) != factor }
	overrides := map[string]string{}
	maps.Copy(overrides, t.Configs)
	settings, err := d.topicSettings(t)
	if err != nil || slices.ContainsFunc(t.Partitions, isUnsettled) || !d.raiseMinISR(overrides, &settings, factor) {
		return
	}
	d.emitDifference(meta.TopicResource(t.Name), t.Configs, overrides)
	d.emitMinISR(t, settings)
}

// contentOf says what an internal topic holds.
func contentOf(name string) string {
	switch name {
	case kafka.TransactionsTopic:
		return "the state of transactions"
	case kafka.SchemasTopic:
		return "the schemas that records refer to"
	}
	return "the offsets of consumer groups"
}

// checkInternal refuses settings under which what the brokers remember would be
// forgotten. Kafka takes them, and the groups' positions go with the next
// retention.
func (d *decision) checkInternal(name string, settings config.Topic) *Error {
	switch {
	case !d.image.IsInternal(name):
		return nil
	case !settings.Compact || settings.Delete:
		return refuse(kafka.ErrPolicyViolation, "%s contains %s: its cleanup.policy must be compact", name, contentOf(name))
	case settings.Groups != "":
		return refuse(kafka.ErrPolicyViolation, "%s contains %s: it cannot wait for groups, so leave %s out", name, contentOf(name),
			config.GroupsKey)
	case settings.Durability == config.DurabilityPageCache:
		return refuse(kafka.ErrPolicyViolation, "%s contains %s: its durability must be fsync", name, contentOf(name))
	case settings.Unarchived && name == kafka.SchemasTopic:
		return refuse(kafka.ErrPolicyViolation, "%s contains %s: restored records need them, so leave %s out", name, contentOf(name),
			config.ArchiveEnableKey)
	}
	return nil
}

// reservation is the name of an internal topic that older versions let clients take.
type reservation struct {
	topic string
	from  meta.FeatureLevel
	noun  string // of what is kept there
}

var reservations = []reservation{{kafka.TransactionsTopic, meta.LevelTransactions, "transaction"},
	{kafka.SchemasTopic, meta.LevelSchemas, "schema"}}

func (d *decision) isReservedNow(name string) bool {
	return slices.ContainsFunc(reservations, func(r reservation) bool { return r.topic == name && d.image.FeatureLevel() >= r.from })
}

// checkReserved keeps these names free for the brokers, and the names that would be in their way. A client's topic may
// have one replica, and would hold the outcome of every transaction.
func (d *decision) checkReserved(name string, own bool) *Error {
	for _, r := range reservations {
		switch {
		case meta.Folded(name) != meta.Folded(r.topic):
		case own:
			return d.needLevel(r.from, "a "+r.noun)
		default:
			return refuse(kafka.ErrInvalidTopicException, "%s is reserved: the brokers create %s themselves, at the first %s",
				name, r.topic, r.noun)
		}
	}
	return nil
}

// checkNameIsFree refuses a level while a client's topic has a name that it needs.
func (d *decision) checkNameIsFree(level meta.FeatureLevel) *Error {
	for _, r := range reservations {
		t := cmp.Or(d.image.TopicByName(r.topic), d.image.TopicLike(r.topic))
		if t != nil && level >= r.from && d.image.FeatureLevel() < r.from {
			return refuse(kafka.ErrInvalidUpdateVersion, "feature level %d cannot be used yet: %ss need the name of the topic %s, "+
				"which a client has created. Copy what you need of it, and delete it with `%s`", level, r.noun, t.Name,
				shell.Holdfast("topic delete", t.Name))
		}
	}
	return nil
}

// offsetsFactor is the replication factor of the internal topic of groups, among so many brokers.
func offsetsFactor(s *config.Broker, brokers int) int {
	if s.OffsetsReplicationFactor > 0 {
		return s.OffsetsReplicationFactor
	}
	return s.EffectiveReplicationFactor(brokers)
}

// transactionsFactor is that of the topic of transactions. Many files for Kafka say 1, whatever
// their cluster: the outcome of a transaction must be as safe as the offsets that it commits.
func transactionsFactor(s *config.Broker, brokers int) int {
	return max(s.Transactions.ReplicationFactor, offsetsFactor(s, brokers))
}

// offsetsCopies is how many replicas the internal topic of groups has, or is being given, whatever the settings say.
func offsetsCopies(image *meta.Image) (most int) {
	if t := image.TopicByName(offsetsTopic); t != nil {
		for _, p := range t.Partitions {
			most = max(most, len(p.Replicas)-len(p.Removing))
		}
	}
	return most
}

// internalFactor is the replication factor that an internal topic should have.
func (d *decision) internalFactor(topic string, live int) int {
	switch topic {
	case kafka.TransactionsTopic:
		return min(transactionsFactor(d.settings(), live), live)
	case kafka.SchemasTopic:
		return min(d.schemasFactor(live), live)
	}
	return min(offsetsFactor(d.settings(), live), live)
}
