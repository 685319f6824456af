package node

import (
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txnsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/admin"
)

// checkTransactions returns the health checks about transactions. It lists a bounded number of problematic
// transactions, and visits no partition if the cluster has never used transactions.
func (n *Node) checkTransactions(image *meta.Image) []finding.Finding {
	if image.TopicByName(kafka.TransactionsTopic) == nil {
		return finding.Found(healthcheck.TxnTopicCreatable(n.broker.Settings(), len(image.Hosts())))
	}
	now := n.broker.Confirmer().Stamp()
	r := n.transactions.ProblemReport(txn.ProblemFilter{DecidedBefore: now - kafka.Timestamp(healthcheck.MarkerDelayLimit.Milliseconds()),
		InDoubt: healthcheck.MaxReportedTxns, Late: healthcheck.MaxReportedTxns,
		IsLong: healthcheck.IsLongTransaction, Long: healthcheck.MaxReportedTxns})
	return n.transactionsIn(&r, now, new(healthcheck.TxnFilter).Keeps).Checks()
}

// fillTransactions adds this broker's complete transaction state to the view.
func (n *Node) fillTransactions(image *meta.Image, v *admin.View) {
	if image.TopicByName(kafka.TransactionsTopic) == nil {
		v.Transactions = &healthcheck.Transactions{MaxTimeoutMs: n.broker.Settings().Transactions.MaxTimeout.Milliseconds()}
		return
	}
	now, r := n.broker.Confirmer().Stamp(), n.transactions.Report()
	v.Endings = admin.TxnOutcomes{Committed: r.Committed, Aborted: r.Aborted - r.TimedOut, TimedOut: r.TimedOut}
	t := n.transactionsIn(&r, now, func(*healthcheck.Transactions, *healthcheck.OpenTransaction) bool { return true })
	for _, p := range n.coord.Pending() {
		t.Pending = append(t.Pending, healthcheck.PendingOffset{Group: p.Group, Topic: p.Topic, Partition: p.Partition, Offset: p.Offset,
			Producer: p.Producer.ID, AgeMs: max(0, int64(now-p.Since))})
	}
	v.Transactions = t
}

// openTxnFilter decides whether an open transaction is included in a report.
type openTxnFilter func(*healthcheck.Transactions, *healthcheck.OpenTransaction) bool

// transactionsIn combines the transaction coordinator's report with the open transactions of this broker's
// partitions.
func (n *Node) transactionsIn(r *txnsvc.Report, now kafka.Timestamp, keeps openTxnFilter) *healthcheck.Transactions {
	t := &healthcheck.Transactions{MaxTimeoutMs: n.broker.Settings().Transactions.MaxTimeout.Milliseconds(),
		Unloaded: r.Unloaded, Full: r.Full, Fill: r.Fill, IDs: r.IDs, Conflicts: n.producerConflicts(now)}
	for i := range r.Unfinished {
		t.Unfinished = append(t.Unfinished, unfinished(&r.Unfinished[i], now))
	}
	for _, p := range withoutDeleted(n.broker.Partitions()) {
		addOfPartition(t, p, now, n.transactions.Inspector(), keeps)
	}
	slices.Sort(t.Unwritable)
	return t
}

func unfinished(u *txnsvc.Unfinished, now kafka.Timestamp) healthcheck.Transaction {
	t := healthcheck.Transaction{ID: u.TransactionalID, Producer: u.Producer.ID, Epoch: u.Producer.Epoch,
		Version: int8(u.Transaction.Version),
		State:   u.State.String(), AgeMs: max(0, int64(now-u.Began)), InDoubt: u.InDoubt, Number: u.Transaction.Number,
		Truncated: u.Truncated, PartitionCount: len(u.Partitions)}
	if u.State == txn.Ongoing {
		t.TimeoutMs = u.Timeout.Milliseconds()
		return t
	}
	t.EndingMs = max(0, int64(now-u.Updated))
	for _, p := range u.Partitions {
		refusal := u.Refusals[kafka.TopicPartition{Topic: p.Topic, Partition: p.Index}]
		t.Outstanding = append(t.Outstanding, healthcheck.Marker{Topic: p.Topic, Partition: p.Index, Why: healthcheck.WhyNoMarker(refusal)})
	}
	return t
}

func addOfPartition(t *healthcheck.Transactions, p *partition.Partition, now kafka.Timestamp, inspector *txnsvc.Inspector,
	keeps openTxnFilter) {
	topic, index, of := p.Topic(), p.ID().Partition, p.Transactions()
	if topic == kafka.TransactionsTopic && p.Offsets().Leading && p.Admits() != kafka.ErrNone {
		t.Unwritable = append(t.Unwritable, index)
	}
	if of.IsLSOBlocked() {
		t.Held = append(t.Held, kafka.TopicPartition{Topic: topic, Partition: index})
	}
	for _, o := range of.Open() {
		t.Open = append(t.Open, healthcheck.OpenTransaction{Topic: topic, Partition: index, ID: o.TransactionalID, Producer: o.Producer,
			Epoch: o.Epoch, First: o.First, AgeMs: max(0, int64(now-o.Since)), Doubt: o.Doubt, Number: o.Number, Version: o.Version,
			Weak: p.Config().Durability == config.DurabilityPageCache, Vouched: !inspector.IsHanging(p.ID(), o.First)})
		if last := len(t.Open) - 1; !keeps(t, &t.Open[last]) {
			t.Open = t.Open[:last]
		}
	}
}
