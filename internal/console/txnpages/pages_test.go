package txnpages_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/txnpages"
	"holdfast/internal/protocol/kafka"
)

const hostile = `a/../"><img src=x onerror=alert(1)>&id=` + "\u202e"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want(t *testing.T, got consoletest.Response, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if text, lacks := strings.CutPrefix(text, "!"); strings.Contains(got.Text(), text) == lacks {
			t.Errorf("%s: it is %t that it says %q:\n%s", got.URL, lacks, text, got.Text())
		}
	}
	if got.Status != http.StatusOK || strings.Contains(got.Body, "<img src=x") || strings.Contains(got.Body, "\u202e") {
		t.Errorf("%s: status %d, or a name is not text:\n%s", got.URL, got.Status, got.Body)
	}
}

func TestPages_ShowWhatHoldsReadersBack_ToThoseWhoMaySeeIt(t *testing.T) {
	c := consoletest.Start(t, consoletest.Options{Secure: true, Set: []string{"transaction.state.log.num.partitions=1"}}, txnpages.Pages())
	c.AddUser("owner")
	_, err := c.Admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:owner").AllowHosts().TransactionalIDs("idle").
		Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral))
	must(t, err)
	want(t, c.Login("owner").Get("/transaction?id=none"), "No such transaction")
	topics, err := c.Admin.ListTopicsWithInternal(t.Context())
	if must(t, err); topics.Has(kafka.TransactionsTopic) {
		t.Error("a look has created the topic of transactions")
	}

	_, err = c.Admin.CreateTopic(t.Context(), 1, 1, nil, "pay")
	must(t, err)
	for _, id := range []string{"idle", hostile} {
		cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses...), kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute),
			kgo.SASL(plain.Auth{User: "admin", Pass: consoletest.Password}.AsMechanism()), kgo.MetadataMinAge(10*time.Millisecond))
		must(t, err)
		t.Cleanup(cl.Close)
		must(t, cl.BeginTransaction())
		must(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "pay"}).FirstErr())
		if id == "idle" {
			must(t, cl.EndTransaction(t.Context(), kgo.TryCommit))
			c.Await("it has its marker", func() bool {
				described, err := c.Admin.DescribeTransactions(t.Context(), id)
				return err == nil && described[id].State == "CompleteCommit"
			})
		}
	}
	b := c.Login("admin")
	list := b.Get("/transactions")
	want(t, list, "Unfinished 1", "<img src=x", "Ongoing", "10m pay-0", "!CompleteCommit")
	if !strings.Contains(strings.ReplaceAll(list.Body, "&#43;", "+"), "/transaction?id="+url.QueryEscape(hostile)) {
		t.Errorf("no link leads to it: %s", list.Body)
	}
	want(t, b.Get("/transaction?id="+url.QueryEscape(hostile)), "Ongoing", "pay 0 1 offset 2", "its checkpoint", "!txn abort")
	want(t, b.Get("/transactions?all=1&q=IDL"), "idle CompleteCommit", "!Ongoing")
	want(t, b.Get("/transactions?topic=other"), "No transaction matches")
	want(t, b.Get("/transaction?producer=999999"), "No such transaction")
	want(t, c.Login("owner").Await("/transactions?all=1", "idle CompleteCommit"), "Describe permission", "!Ongoing", "!In doubt")
	want(t, c.Login("owner").Get("/transaction?id="+url.QueryEscape(hostile)), "No such transaction")
}
