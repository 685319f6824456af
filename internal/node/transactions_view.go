package node

import (
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txncoord"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/admin"
)

// fillTransactions adds what the broker knows of transactions, and what is wrong with them. It looks at no partition
// in a cluster that has never had a transaction.
func fillTransactions(n *Node, image *meta.Image, v *admin.View) {
	settings := n.broker.Settings().Transactions
	t := &verdict.Transactions{MaxTimeoutMs: settings.MaxTimeout.Milliseconds()}
	v.Transactions = t
	if image.FeatureLevel() < meta.LevelTransactions {
		return
	}
	if image.TopicByName(kafka.TransactionsTopic) == nil {
		if c := verdict.UnmadeTransactions(settings.ReplicationFactor, len(image.Hosts())); c.Reason != "" {
			v.Checks = append(v.Checks, c)
		}
		return
	}
	now := n.broker.Confirmer().Stamp()
	r := n.transactions.Report(math.MaxInt)
	v.Endings = admin.Endings{Committed: r.Committed, Aborted: r.Aborted - r.TimedOut, TimedOut: r.TimedOut}
	t.Unloaded, t.Full, t.IDs = r.Unloaded, r.Full, r.IDs
	for i := range r.Unfinished {
		t.Unfinished = append(t.Unfinished, unfinished(&r.Unfinished[i], now))
	}
	for _, p := range n.broker.Partitions() {
		addOfPartition(t, p, now)
	}
	for _, p := range n.coord.Pending() {
		t.Pending = append(t.Pending, verdict.PendingOffset{Group: p.Group, Topic: p.Topic, Partition: p.Partition, Offset: p.Offset,
			Producer: p.Producer.ID, AgeMs: max(0, int64(now-p.Since))})
	}
	slices.Sort(t.Unwritable)
	v.Checks = append(v.Checks, t.Checks()...)
}

func unfinished(u *txncoord.Unfinished, now kafka.Timestamp) verdict.Transaction {
	t := verdict.Transaction{ID: u.TransactionalID, Producer: u.Producer.ID, Epoch: u.Producer.Epoch, Version: int8(u.Transaction.Version),
		State: u.State.String(), AgeMs: max(0, int64(now-u.Began)), InDoubt: u.InDoubt}
	if u.State == txn.Ongoing {
		return t
	}
	t.EndingMs = max(0, int64(now-u.Updated))
	for _, p := range u.Partitions {
		refusal := u.Refusals[kafka.TopicPartition{Topic: p.Topic, Partition: p.Index}]
		t.Outstanding = append(t.Outstanding, verdict.Marker{Topic: p.Topic, Partition: p.Index, Why: verdict.WhyNoMarker(refusal)})
	}
	return t
}

func addOfPartition(t *verdict.Transactions, p *partition.Partition, now kafka.Timestamp) {
	topic, index, of := p.Topic(), p.ID().Partition, partition.TransactionsOf(p)
	if topic == kafka.TransactionsTopic && p.Offsets().Leading && p.Admits() != kafka.ErrNone {
		t.Unwritable = append(t.Unwritable, index)
	}
	if of.Held() {
		t.Held = append(t.Held, kafka.TopicPartition{Topic: topic, Partition: index})
	}
	for _, o := range of.Open() {
		t.Open = append(t.Open, verdict.OpenTransaction{Topic: topic, Partition: index, ID: o.TransactionalID, Producer: o.Producer,
			Epoch: o.Epoch, First: o.First, AgeMs: max(0, int64(now-o.Since)), Doubt: o.Doubt,
			Weak: p.Config().Durability == config.DurabilityPageCache})
	}
}
