package transactions

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/txns"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

func TestMerge_TellsTransactionsApart(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	ongoing := []kadm.DescribedTransaction{{TxnID: "a", State: txns.StateOngoing, ProducerID: 7, ProducerEpoch: 3, StartTimestamp: 999_000,
		Topics: kadm.TopicsSet{"t": {1: {}}}}}
	inDoubt := []healthcheck.Transaction{{ID: "a", Producer: 7, Epoch: 3, Version: 2, InDoubt: true}}
	open := func(age int64, doubt string) []healthcheck.OpenTransaction {
		return []healthcheck.OpenTransaction{{Topic: "t", Producer: 7, Epoch: 3, First: 40, AgeMs: age, Doubt: doubt, Weak: true}}
	}
	for name, c := range map[string]struct {
		described []kadm.DescribedTransaction
		reported  healthcheck.Transactions
		want      string // the merged transactions, oldest first
	}{
		"both sides of one":               {ongoing, healthcheck.Transactions{Open: open(500, "")}, "a Ongoing, weak t-0 t-1; "},
		"ended between the two questions": {nil, healthcheck.Transactions{Open: open(500, "")}, ""},
		"no coordinator names it":         {nil, healthcheck.Transactions{Open: open(20_000, "")}, "(producer 7) Unknown, weak t-0; "},
		"in doubt on both sides": {ongoing, healthcheck.Transactions{Unfinished: inDoubt, Open: open(500, "lost")},
			"a InDoubt, weak t-0 t-1; "},
		"version 1: an earlier one of the same epoch is in doubt": {ongoing, healthcheck.Transactions{Open: open(9_000, "lost")},
			"(producer 7) InDoubt, weak t-0; a Ongoing t-1; "},
	} {
		f, got := txns.Findings{IsHoldfast: true}, ""
		f.List = txns.Merge(c.described, []report.TransactionStatus{{Broker: 1, Transactions: c.reported}}, now)
		for _, x := range f.List {
			got += x.Name() + " " + x.StatusLabel() + " " + x.Where() + "; "
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if holder := f.Blocking("t", 0, 40); len(f.List) > 0 && holder != f.List[0] || f.Blocking("t", 1, 0) != nil {
			t.Errorf("%s: the wrong one holds readers back", name)
		}
	}
}

// The coordinator's state is stale: it shows the producer's transaction number 2, which includes t-1. A later
// transaction open on a partition must not be merged with it.
func TestMerge_BehindAStaleCoordinator(t *testing.T) {
	described := []kadm.DescribedTransaction{{TxnID: "a", State: txns.StateOngoing, ProducerID: 7, StartTimestamp: 1,
		Topics: kadm.TopicsSet{"t": {1: {}}}}}
	for name, c := range map[string]struct {
		version int8
		open    healthcheck.OpenTransaction
		want    string
		warns   bool // whether the coordinator's transaction gets a warning
	}{
		"the same number": {1, healthcheck.OpenTransaction{Partition: 1, Number: 2}, "a t-1; ", false},
		"a later number":  {1, healthcheck.OpenTransaction{Partition: 1, Number: 3}, "a t-1; (producer 7) t-1; ", false},
		"a later number, in doubt": {1, healthcheck.OpenTransaction{Partition: 1, Number: 3, Doubt: "x"}, "a t-1; (producer 7) t-1; ",
			false},
		"no number":             {1, healthcheck.OpenTransaction{Partition: 1}, "a t-1; ", true},
		"no number, not joined": {1, healthcheck.OpenTransaction{Doubt: "x"}, "a t-1; (producer 7) t-0; ", false},
		"version 2 needs none":  {2, healthcheck.OpenTransaction{}, "a t-0 t-1; ", false},
	} {
		c.open.Topic, c.open.Producer, c.open.First = "t", 7, 40
		reported := healthcheck.Transactions{Open: []healthcheck.OpenTransaction{c.open},
			Unfinished: []healthcheck.Transaction{{ID: "a", Producer: 7, Version: c.version, Number: 2, InDoubt: true}}}
		list, got := txns.Merge(described, []report.TransactionStatus{{Broker: 1, Transactions: reported}}, time.UnixMilli(9000)), ""
		for _, x := range list {
			got += x.Name() + " " + x.Where() + "; "
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
			continue
		}
		text := tableOf(list[0])
		if strings.Contains(text, "may be a later transaction") != c.warns || strings.Contains(text, "t-1 from offset 40") != c.warns {
			t.Errorf("%s: %s", name, text)
		}
		if len(list) > 1 && (list[0].Partitions[0].First != -1 || strings.Contains(list[1].Advice(true), "--commit")) {
			t.Errorf("%s: the other one is taken for the coordinator's: %s", name, list[1].Advice(true))
		}
	}
}

func TestMerge_SaysWhyItCannotCommit(t *testing.T) {
	described := []kadm.DescribedTransaction{{TxnID: "a", State: txns.StateOngoing, Topics: kadm.TopicsSet{"t": {1: {}}}}}
	reported := healthcheck.Transactions{
		Unfinished: []healthcheck.Transaction{{ID: "a", Truncated: []kafka.TopicPartition{{Topic: "t", Partition: 1}}}}}
	list := txns.Merge(described, []report.TransactionStatus{{Transactions: reported}}, time.UnixMilli(9000))
	if text := tableOf(list[0]); !strings.Contains(text, "cannot commit") {
		t.Error(text)
	}
}
