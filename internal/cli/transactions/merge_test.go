package transactions

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/serving/admin"
)

func TestMerge_TellsTransactionsApart(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	ongoing := []kadm.DescribedTransaction{{TxnID: "a", State: stateOngoing, ProducerID: 7, ProducerEpoch: 3, StartTimestamp: 999_000,
		Topics: kadm.TopicsSet{"t": {1: {}}}}}
	inDoubt := []verdict.Transaction{{ID: "a", Producer: 7, Epoch: 3, InDoubt: true}}
	open := func(age int64, doubt string) []verdict.OpenTransaction {
		return []verdict.OpenTransaction{{Topic: "t", Producer: 7, Epoch: 3, First: 40, AgeMs: age, Doubt: doubt, Weak: true}}
	}
	for name, c := range map[string]struct {
		described []kadm.DescribedTransaction
		report    verdict.Transactions
		want      string // the oldest first
	}{
		"both sides of one":               {ongoing, verdict.Transactions{Open: open(500, "")}, "a Ongoing, weak t-0 t-1; "},
		"ended between the two questions": {nil, verdict.Transactions{Open: open(500, "")}, ""},
		"no coordinator names it":         {nil, verdict.Transactions{Open: open(20_000, "")}, "(producer 7) Unknown, weak t-0; "},
		"in doubt on both sides": {ongoing, verdict.Transactions{Unfinished: inDoubt, Open: open(500, "lost")},
			"a InDoubt, weak t-0 t-1; "},
		"version 1: an earlier one of the same epoch is in doubt": {ongoing, verdict.Transactions{Open: open(9_000, "lost")},
			"(producer 7) InDoubt, weak t-0; a Ongoing t-1; "},
	} {
		f, got := Findings{ours: true}, ""
		f.List = merge(c.described, []admin.TransactionStatus{{Broker: 1, Transactions: c.report}}, now)
		for _, x := range f.List {
			got += x.Name() + " " + x.standing() + " " + x.where() + "; "
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if holder := f.Holder("t", 0, 40); len(f.List) > 0 && holder != f.List[0] || f.Holder("t", 1, 0) != nil {
			t.Errorf("%s: the wrong one holds readers back", name)
		}
	}
}
