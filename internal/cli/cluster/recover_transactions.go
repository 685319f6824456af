package cluster

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/rescue"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// plannedTransactions describes the effect of `cluster recover` on transactions.
type plannedTransactions struct {
	Unfinished []plannedTransaction `json:"unfinished"`
	// Doubted lists the partitions that may lack records, so that their open transactions are in doubt.
	Doubted []string `json:"doubted_partitions"`
	// Unread lists the __transaction_state partitions that could not be read, each with its error. Their
	// transactions are missing from Unfinished.
	Unread []string `json:"unread"`

	// These count the partitions whose local log is taken as complete, and the __transaction_state partitions that
	// may lack records.
	assumedComplete, coordinatorsTruncated int
}

type plannedTransaction struct {
	ID         string   `json:"transactional_id"`
	State      string   `json:"state"`
	WaitsFor   string   `json:"waits_for"` // "operator", "producer" or "nobody"
	Partitions []string `json:"partitions"`
}

// planTransactions replays the local __transaction_state logs as the recovered broker will, and lists the
// unfinished transactions. It returns nil if the cluster has never had a transaction.
func planTransactions(d *rescue.Directory, plan *survivor.Plan) *plannedTransactions {
	topic := d.Remains().Image.TopicByName(kafka.TransactionsTopic)
	if topic == nil {
		return nil
	}
	v := &plannedTransactions{Unfinished: []plannedTransaction{}, Doubted: []string{}, Unread: []string{}}
	for _, p := range plan.Partitions {
		switch {
		case p.Forced != nil && p.Forced.Whole:
			v.assumedComplete++
		case p.Topic == kafka.TransactionsTopic:
			v.coordinatorsTruncated++
		default:
			v.Doubted = append(v.Doubted, fmt.Sprintf("%s-%d", p.Topic, p.Index))
		}
	}
	for _, p := range plan.Partitions {
		if p.Topic != kafka.TransactionsTopic || p.Forced == nil || !slices.Contains(p.Held, d.Identity().NodeID) {
			continue
		}
		m := txn.New(txn.Settings{TruncatedAt: p.Forced.LostAt(), RecoveredAt: p.Forced.RecoveredAt()})
		replay := func(batch []byte, h record.Header) error { return coordruntime.EachOf(batch, h, m.Replay) }
		if err := d.Batches(kafka.TopicIDPartition{TopicID: topic.ID, Partition: p.Index}, replay); err != nil {
			v.Unread = append(v.Unread, fmt.Sprintf("%s-%d: %v", p.Topic, p.Index, err))
			continue
		}
		m.Loaded(0)
		for _, t := range m.Summary().Unfinished {
			v.add(t)
		}
	}
	return v
}

func (v *plannedTransactions) add(t txn.Description) {
	x := plannedTransaction{ID: t.TransactionalID, State: t.State.String(), WaitsFor: "nobody"}
	for _, p := range t.Partitions {
		x.Partitions = append(x.Partitions, fmt.Sprintf("%s-%d", p.Topic, p.Index))
	}
	isDoubted := func(name string) bool { return slices.Contains(v.Doubted, name) }
	switch {
	case t.InDoubt, t.Transaction.Version == 1 && slices.ContainsFunc(x.Partitions, isDoubted):
		x.WaitsFor = "operator"
	case t.State == txn.Ongoing:
		x.WaitsFor = "producer"
	}
	v.Unfinished = append(v.Unfinished, x)
}

func (v *plannedTransactions) text() string {
	if v == nil {
		return ""
	}
	var b strings.Builder
	v.list(&b, "nobody", "is decided, and ends by itself", "are decided, and end by themselves")
	v.list(&b, "producer", "is open, and holds readers back until its producer or its timeout ends it",
		"are open, and hold readers back until their producers or their timeouts end them")
	v.list(&b, "operator", "may be in doubt, and holds readers back until `holdfast txn resolve`",
		"may be in doubt, and hold readers back until `holdfast txn resolve`")
	if len(v.Unread) > 0 {
		fmt.Fprintf(&b, "\nSome transactions cannot be listed: %s\n", display.Clean(healthcheck.ListNames(v.Unread)))
	}
	if len(v.Doubted) > 0 {
		fmt.Fprintf(&b, "\n%s\nThis goes for %s.\n", healthcheck.PartitionLossNotice, display.Clean(healthcheck.ListNames(v.Doubted)))
	}
	if v.coordinatorsTruncated > 0 {
		fmt.Fprintf(&b, "\n%s\n", healthcheck.CoordinatorLossNotice)
	}
	if v.assumedComplete > 0 {
		b.WriteString("\nTransactions go by the logs here. If the other brokers went on without this one, add --stale: otherwise a\n" +
			"timeout can abort what they have committed. Restart transactional producers afterwards.\n")
	}
	return b.String()
}

func (v *plannedTransactions) list(b *strings.Builder, waitsFor, one, many string) {
	some := slices.DeleteFunc(slices.Clone(v.Unfinished), func(t plannedTransaction) bool { return t.WaitsFor != waitsFor })
	if len(some) > 0 {
		fmt.Fprintf(b, "\n%s:\n", units.PluralAs(len(some), "transaction "+one, "transactions "+many))
	}
	for _, t := range some[:min(len(some), listedMost)] {
		fmt.Fprintf(b, "  %.200s (%s) in %s\n", display.Clean(t.ID), t.State, display.Clean(healthcheck.ListNames(t.Partitions)))
	}
	if len(some) > listedMost {
		fmt.Fprintf(b, "  and %d more; -O json lists all\n", len(some)-listedMost)
	}
}
