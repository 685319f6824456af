package healthcheck_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

func TestTransactions_SayWhatHelps(t *testing.T) {
	const minute = 60_000
	open := func(id string, age int64, doubt string) []healthcheck.OpenTransaction {
		return []healthcheck.OpenTransaction{{Topic: "orders", Partition: 2, ID: id, Producer: 7, First: 40, AgeMs: age, Doubt: doubt}}
	}
	ongoing := func(ageMinutes, timeoutMinutes int64) []healthcheck.Transaction {
		return []healthcheck.Transaction{{ID: "my id", Producer: 7, AgeMs: ageMinutes * minute, TimeoutMs: timeoutMinutes * minute}}
	}
	late := []healthcheck.Marker{{Topic: "orders", Partition: 2, Why: healthcheck.WhyNoMarker(kafka.ErrLeaderNotAvailable)}}
	one := []kafka.PartitionIndex{3}
	for name, c := range map[string]struct {
		of      healthcheck.Transactions
		problem bool
		says    string // empty if nothing is reported
	}{
		"young": {of: healthcheck.Transactions{Open: open("a", minute, "")}},
		"committing": {of: healthcheck.Transactions{Unfinished: []healthcheck.Transaction{
			{ID: "a", EndingMs: 5_000, Outstanding: late}}}},
		"between two checkpoints": {of: healthcheck.Transactions{Open: open("a", 11*minute, ""),
			Unfinished: ongoing(11, 15)}},
		"a timeout of an hour": {of: healthcheck.Transactions{Unfinished: ongoing(45, 60)}},
		"a killed producer, whose short timeout has started again": {of: healthcheck.Transactions{Unfinished: ongoing(3, 1)}},
		"long": {healthcheck.Transactions{Unfinished: ongoing(12, 15)}, false,
			"has been open for 12m of its timeout of 15m. See `holdfast txn describe 'my id'`"},
		"overdue": {healthcheck.Transactions{Open: open("a", 22*minute, "")}, true, "longer than any timeout: `holdfast txn describe a`"},
		"old, with a renewed timeout": {
			healthcheck.Transactions{Open: []healthcheck.OpenTransaction{{ID: "a", AgeMs: 50 * minute, Vouched: true}},
				Unfinished: ongoing(50, 15)},
			false, "open for 50m, which is longer than its timeout of 15m"},
		"in doubt, however young": {healthcheck.Transactions{Open: open("", 0, "no coordinator knows it")}, true,
			"`holdfast txn describe --producer-id 7`, then `holdfast txn resolve`"},
		"an id that would forge a line": {healthcheck.Transactions{Open: open("a\nhealthy", 0, "x")}, true,
			"the transaction of producer 7"},
		"the oldest in doubt": {healthcheck.Transactions{Unfinished: []healthcheck.Transaction{{ID: "a", InDoubt: true},
			{ID: "b", InDoubt: true, AgeMs: 1}}},
			true, `"b" is in doubt (and 1 more`},
		"late markers": {healthcheck.Transactions{Unfinished: []healthcheck.Transaction{{ID: "a", EndingMs: minute, Outstanding: late}}},
			true, "waited 1m for its marker in topic orders, partition 2 (the partition has no leader"},
		"unloaded":   {healthcheck.Transactions{Unloaded: one}, true, "__transaction_state, partition 3: not loaded"},
		"unwritable": {healthcheck.Transactions{Unwritable: one}, true, "cannot write"},
		"full":       {healthcheck.Transactions{Full: one}, true, "no room"},
		"corrupt":    {healthcheck.Transactions{Held: []kafka.TopicPartition{{Topic: "orders"}}}, true, "may hide a marker: orders-0"},
	} {
		c.of.MaxTimeoutMs = 15 * minute
		cluster := healthcheck.Cluster{Brokers: []healthcheck.Broker{{ID: 1, Checks: c.of.Checks()}}}
		h := cluster.Health()
		said := strings.Join(h.Of(finding.Problem, finding.Warning), "\n")
		if h.IsHealthy() == c.problem || !strings.Contains(said, c.says) || len(h.Findings) != min(1, len(c.says)) {
			t.Errorf("%s: well is %v, with %q", name, h.IsHealthy(), said)
		}
		if n := c.of.Counts().Long; (n > 0) != (len(h.Findings) > 0 && h.Findings[0].Kind == finding.LongTransaction) {
			t.Errorf("%s: the metric counts %d long transactions, and health says %q", name, n, said)
		}
	}
}

// Each kind of problem transaction has its own limit in a report, so many of one kind cannot hide another kind.
func TestSieve_BoundsEachKind(t *testing.T) {
	all, sieve := healthcheck.Transactions{MaxTimeoutMs: 900_000}, healthcheck.TxnFilter{}
	for _, o := range []healthcheck.OpenTransaction{{AgeMs: 1000}, {AgeMs: 120_000}, {AgeMs: 9_000_000}, {Doubt: "lost"}} {
		for id := range kafka.ProducerID(healthcheck.MaxReportedTxns + 1) {
			o.Producer = id
			if sieve.Keeps(&all, &o) {
				all.Open = append(all.Open, o)
			}
		}
	}
	checks := all.Checks()
	if len(all.Open) != 2*healthcheck.MaxReportedTxns || len(checks) != 2 || !strings.Contains(checks[0].Text, "and at least 999 more") {
		t.Errorf("%d are kept: %+v", len(all.Open), checks)
	}
}

func TestUnmadeTransactions_NamesTheSettingThatAsksForTooMany(t *testing.T) {
	for _, key := range []string{"transaction.state.log.replication.factor", "offsets.topic.replication.factor",
		"default.replication.factor"} {
		s, _, err := config.Load(config.Sources{File: []config.Setting{{Key: key, Value: "3"}}})
		if err != nil {
			t.Fatal(err)
		}
		if c := healthcheck.TxnTopicCreatable(s, 2); !strings.Contains(c.Text, key) {
			t.Errorf("%s=3 with two brokers: %+v", key, c)
		}
		if c := healthcheck.TxnTopicCreatable(s, 3); c.Text != "" {
			t.Errorf("%s=3 with three brokers: %+v", key, c)
		}
	}
}

func TestTransactions_WarnLongBeforeIDsRunOut(t *testing.T) {
	if got := (&healthcheck.Transactions{Fill: 0.49}).Checks(); len(got) > 0 {
		t.Errorf("below half: %+v", got)
	}
	got := (&healthcheck.Transactions{Fill: 0.5}).Checks()
	if len(got) != 1 || got[0].Severity.IsUnhealthy() ||
		!strings.Contains(got[0].Text, "cluster config set transactional.id.expiration.ms") {
		t.Errorf("at half: %+v", got)
	}
}
