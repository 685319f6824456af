package controller

import (
	"maps"
	"slices"
	"strconv"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// CreateOffsetsTopic returns the command that creates __consumer_offsets.
func CreateOffsetsTopic(settings *config.Broker) CreateTopics {
	topic := internalTopic(kafka.OffsetsTopic, settings.OffsetsPartitions, settings.OffsetsSegmentBytes)
	if settings.OffsetsReplicationFactor > 0 {
		topic.ReplicationFactor = settings.OffsetsReplicationFactor
	}
	return CreateTopics{Topics: []NewTopic{topic}}
}

// CreateTransactionsTopic returns the command that creates __transaction_state. The controller chooses the
// replication factor and min ISR.
func CreateTransactionsTopic(settings config.Transactions) CreateTopics {
	return CreateTopics{Topics: []NewTopic{internalTopic(kafka.TransactionsTopic, settings.Partitions, settings.SegmentBytes)}, Own: true}
}

// internalTopic returns the definition of a compacted internal topic. The topic always uses fsync, because losing a
// commit decision in a power failure would leave a transaction half committed.
func internalTopic(name string, partitions int, segmentBytes int64) NewTopic {
	setting := func(key, value string) Setting { return Setting{Key: key, Value: &value} }
	return NewTopic{Name: name, Partitions: partitions, ReplicationFactor: Default,
		Configs: []Setting{setting("cleanup.policy", "compact"), setting("compression.type", "producer"),
			setting(config.DurabilityKey, config.DurabilityFsync.String()), setting("segment.bytes", strconv.FormatInt(segmentBytes, 10))}}
}

// pinDurability adds durability=fsync to an internal topic's own settings, unless durability is set there, so that
// a later change of the default cannot affect the topic.
func (d *decision) pinDurability(name string, overrides map[string]string) {
	if _, own := overrides[config.DurabilityKey]; kafka.IsInternalTopic(name) && !own {
		overrides[config.DurabilityKey] = config.DurabilityFsync.String()
	}
}

// pinOffsetsDurability sets durability=fsync on a __consumer_offsets topic that an older version created without it.
func (d *decision) pinOffsetsDurability() {
	if t := d.image.TopicByName(kafka.OffsetsTopic); t != nil && t.Configs[config.DurabilityKey] == "" {
		d.emitSettings(meta.TopicResource(t.Name), map[string]string{config.DurabilityKey: config.DurabilityFsync.String()})
	}
}

// raiseMinISR applies transaction.state.log.min.isr, capped at the replication factor, to the settings of
// __transaction_state, and reports whether it changed them. It never lowers min ISR, because many Kafka
// configuration files say 1. A value that an operator set on the topic is kept.
func (d *decision) raiseMinISR(overrides map[string]string, settings *config.Topic, factor int) bool {
	want := min(d.settings().Transactions.MinISR, factor)
	if _, own := overrides[minISRKey]; own || want <= settings.EffectiveMinISR(factor) {
		return false
	}
	overrides[minISRKey] = strconv.Itoa(want)
	settings.MinISR, settings.MinISRBounded = want, false
	return true
}

// ensureMinISR applies raiseMinISR to an existing __transaction_state topic that has gained replicas or predates
// the setting. It waits until all replicas are in sync and any upgrade is finalised, because raising min ISR during
// a rolling restart could block transactions.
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

// contentOf describes the contents of an internal topic, for error messages.
func contentOf(name string) string {
	switch name {
	case kafka.TransactionsTopic:
		return "the state of transactions"
	case kafka.SchemasTopic:
		return "the schemas that records refer to"
	}
	return "the offsets of consumer groups"
}

// checkInternal rejects settings under which an internal topic could lose coordinator state. Kafka accepts such
// settings, and retention then deletes the committed offsets.
func (d *decision) checkInternal(name string, settings config.Topic) *Error {
	switch {
	case !kafka.IsInternalTopic(name):
		return nil
	case !settings.Compact || settings.Delete:
		return refuse(kafka.ErrPolicyViolation, "%s contains %s: its cleanup.policy must be compact", name, contentOf(name))
	case settings.Groups != "":
		return refuse(kafka.ErrPolicyViolation, "%s contains %s: it cannot wait for groups, so leave %s out", name, contentOf(name),
			config.GroupsKey)
	case settings.SchemaValidation.IsOn():
		return refuse(kafka.ErrPolicyViolation, "%s contains %s: its records have no schema ids to validate", name, contentOf(name))
	case settings.Durability == config.DurabilityPageCache:
		return refuse(kafka.ErrPolicyViolation, "%s contains %s: its durability must be fsync", name, contentOf(name))
	case settings.Unarchived && name == kafka.SchemasTopic:
		return refuse(kafka.ErrPolicyViolation, "%s contains %s: restored records need them, so leave %s out", name, contentOf(name),
			config.ArchiveEnableKey)
	}
	return nil
}

// reserved maps each reserved name of an internal topic to what the topic stores, for error messages.
var reserved = map[string]string{kafka.TransactionsTopic: "transaction", kafka.SchemasTopic: "schema"}

// checkReserved stops clients from creating a topic with a reserved internal name, or with a name that collides
// with one. A client's topic might have a single replica, and would then hold the outcome of every transaction.
func checkReserved(name string, own bool) *Error {
	for topic, noun := range reserved {
		if !own && meta.Folded(name) == meta.Folded(topic) {
			return refuse(kafka.ErrInvalidTopicException, "%s is reserved: the brokers create %s themselves, at the first %s",
				name, topic, noun)
		}
	}
	return nil
}

// offsetsReplicaCount returns the actual replication factor of __consumer_offsets, or the target of its
// reassignment, regardless of the settings.
func offsetsReplicaCount(image *meta.Image) (most int) {
	if t := image.TopicByName(offsetsTopic); t != nil {
		for _, p := range t.Partitions {
			most = max(most, len(p.Replicas)-len(p.Removing))
		}
	}
	return most
}

// internalFactor returns the replication factor that an internal topic should have with `live` live brokers.
func (d *decision) internalFactor(topic string, live int) int {
	switch topic {
	case kafka.TransactionsTopic:
		return min(d.settings().TransactionsFactor(live), live)
	case kafka.SchemasTopic:
		return min(d.schemasFactor(live), live)
	}
	return min(d.settings().OffsetsFactor(live), live)
}
