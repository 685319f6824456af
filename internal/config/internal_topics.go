package config

// DefaultInternalFactor returns the replication factor of an internal topic whose own factor is not set. From three
// brokers on it is at least 3, because many clusters keep Kafka's default.replication.factor=1 and give each of
// their real topics more.
func (b *Broker) DefaultInternalFactor(brokers int) int {
	const enough = 3
	factor := b.EffectiveReplicationFactor(brokers)
	if brokers >= enough {
		return max(factor, enough)
	}
	return factor
}

// OffsetsFactor returns the replication factor of __consumer_offsets for a cluster with the given number of
// brokers.
func (b *Broker) OffsetsFactor(brokers int) int {
	if b.OffsetsReplicationFactor > 0 {
		return b.OffsetsReplicationFactor
	}
	return b.DefaultInternalFactor(brokers)
}

// TransactionsFactor returns the replication factor of __transaction_state. It is at least that of
// __consumer_offsets, because many Kafka configuration files say 1, and a transaction's outcome must be as safe as
// the offsets that it commits.
func (b *Broker) TransactionsFactor(brokers int) int {
	own := b.Transactions.ReplicationFactor
	if own <= 0 {
		own = min(b.DefaultInternalFactor(brokers), brokers)
	}
	return max(own, b.OffsetsFactor(brokers))
}
