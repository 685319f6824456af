package userpages_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/userpages"
)

const hostile = `"><img src=x onerror=alert(1)>&topic=` + "\u202e"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want(t *testing.T, got consoletest.Response, status int, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if text, lacks := strings.CutPrefix(text, "!"); strings.Contains(got.Text(), text) == lacks {
			t.Errorf("%s: it is %t that it says %q:\n%s", got.URL, lacks, text, got.Text())
		}
	}
	if got.Status != status || strings.Contains(got.Body, "<img src=x") || strings.Contains(got.Body, "\u202e") {
		t.Errorf("%s: status %d, or a name is not text:\n%s", got.URL, got.Status, got.Body)
	}
}

func TestPages_ListUsersRulesAndQuotas_ToThoseWhoMaySeeThem(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Secure: true}, userpages.Pages())
	c.AddUser("ann")
	for _, rules := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow("User:ann").AllowHosts().Topics("orders-").Operations(kadm.OpRead, kadm.OpWrite).
			ResourcePatternType(kadm.ACLPatternPrefixed),
		kadm.NewACLs().Deny("User:*").DenyHosts("10.0.0.7").Topics("pay").Operations(kadm.OpRead).
			ResourcePatternType(kadm.ACLPatternLiteral),
		kadm.NewACLs().Allow("User:" + hostile).AllowHosts().Groups(hostile).Operations(kadm.OpRead).
			ResourcePatternType(kadm.ACLPatternLiteral),
	} {
		created, err := c.Admin.CreateACLs(t.Context(), rules)
		must(t, err)
		must(t, created[0].Err)
	}
	set, err := c.Admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "client-id",
		Name: new(hostile)}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1 << 20}}}})
	must(t, err)
	must(t, set[0].Err)

	b := c.Login("admin")
	want(t, b.Get("/users"), http.StatusOK, "ACLs are enforced", "ann SCRAM-SHA-256 2", "everybody none 1", "<img src=x")
	want(t, b.Get("/users?q=AN"), http.StatusOK, "ann", "!everybody")
	want(t, b.Get("/rules"), http.StatusOK, "ann read, write topic orders-* anywhere", "everybody not read topic pay 10.0.0.7")
	want(t, b.Get("/rules?topic=orders-eu"), http.StatusOK, "orders-*", "!10.0.0.7")
	want(t, b.Get("/rules?user="+url.QueryEscape(hostile)), http.StatusOK, "read group", "everybody", "!orders-*")
	want(t, b.Get("/rules?user=ann"), http.StatusOK, "without the ACLs for any groups")
	want(t, b.Get("/rules?user=Group:pay"), http.StatusOK, "!without the ACLs")
	want(t, b.Get("/quotas"), http.StatusOK, "<img src=x", "producer_byte_rate 1.0 MiB/s")
	ann := c.Login("ann")
	for _, path := range []string{"/users", "/rules", "/rules?user=ann", "/rules/refused", "/quotas"} {
		want(t, ann.Get(path), http.StatusForbidden, "!orders-", "!SCRAM")
	}
}

func TestQuotas_NameTheThrottledClients(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{}, userpages.Pages())
	_, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	set, err := c.Admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "client-id"}},
		Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}}}})
	must(t, err)
	must(t, set[0].Err)
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses...), kgo.ClientID(hostile), kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(t, err)
	defer cl.Close()
	must(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 100_000)}).FirstErr())
	want(t, c.Browser().Get("/quotas"), http.StatusOK, "Throttled in the last 5 minutes", "<img src=x", "1000 B/s 10s")
	want(t, c.Browser().Get("/quotas?q=nobody"), http.StatusOK, "!Throttled")
}

func TestPages_SayThatRulesDoNotCount_AndWhomTheyWouldRefuse(t *testing.T) {
	t.Parallel()
	open := consoletest.Start(t, consoletest.Options{}, userpages.Pages())
	want(t, open.Browser().Get("/users"), http.StatusOK, "ACLs are not enforced", "No users yet", "you are not logged in")
	want(t, open.Browser().Get("/change/grant-role?plan=1&role=producer&user=ann&topics=a"), http.StatusOK, "you are not logged in")

	c := consoletest.Start(t, consoletest.Options{Secure: true}, userpages.Pages())
	c.AddUser("ann")
	set, err := c.Admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "security.mode", Value: new("observe")}})
	must(t, err)
	must(t, set[0].Err)
	c.Login("ann").Await("/quotas", "No quotas") // ann has no ACL for this page
	b := c.Login("admin")
	want(t, b.Await("/rules/refused", "ann describe-configs cluster"), http.StatusOK, "holdfast acl create ann --allow")
	want(t, b.Get("/rules"), http.StatusOK, "observed, and not enforced", "would have been refused", "No ACLs yet", "!not logged in")
}
