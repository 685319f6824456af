package controller

import (
	"strconv"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// CreateTransactionsTopic makes the internal topic of transactions. The controller chooses its replication factor.
// It is synced whatever the default is: a decision that a power cut takes would leave a transaction half committed.
func CreateTransactionsTopic(settings config.Transactions) CreateTopics {
	setting := func(key, value string) Setting { return Setting{Key: key, Value: &value} }
	topic := NewTopic{Name: kafka.TransactionsTopic, Partitions: settings.Partitions, ReplicationFactor: Default,
		Configs: []Setting{setting("cleanup.policy", "compact"), setting("compression.type", "producer"),
			setting("durability", "fsync"), setting("segment.bytes", strconv.FormatInt(settings.SegmentBytes, 10))}}
	return CreateTopics{Topics: []NewTopic{topic}, Own: true}
}

// checkReserved keeps the name of the topic of transactions free for the brokers, and the names that
// would be in its way. A client's topic may have one replica, and would hold the outcome of every transaction.
func checkReserved(d *decision, name string, own bool) *Error {
	switch {
	case meta.Folded(name) != meta.Folded(kafka.TransactionsTopic):
		return nil
	case own:
		return d.needLevel(meta.LevelTransactions, "a transaction")
	}
	return refuse(kafka.ErrInvalidTopicException, "%s is reserved: the brokers create %s themselves, at the first transaction",
		name, kafka.TransactionsTopic)
}

// checkNameIsFree refuses the level of transactions while a client's topic, which older versions allowed, has their name.
func checkNameIsFree(d *decision, level meta.FeatureLevel) *Error {
	if level < meta.LevelTransactions || d.image.FeatureLevel() >= meta.LevelTransactions {
		return nil
	}
	t := d.image.TopicByName(kafka.TransactionsTopic)
	if t == nil {
		t = d.image.TopicLike(kafka.TransactionsTopic)
	}
	if t == nil {
		return nil
	}
	return refuse(kafka.ErrInvalidUpdateVersion, "feature level %d cannot be used yet: transactions need the name of the topic %s, "+
		"which a client has created. Delete it with `%s`", level, t.Name, shell.Holdfast("topic delete", t.Name))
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
