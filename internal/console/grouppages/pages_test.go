package grouppages_test

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/grouppages"
)

// fixture is a test cluster and a browser for its console.
type fixture struct {
	*consoletest.Cluster
	t *testing.T
	b *consoletest.Browser
}

// forget has a no-op POST route. Every POST clears the console's cache, so tests use it to avoid waiting for cache
// expiry.
var forget = console.PageSet{Routes: map[string]func(*console.Request) error{
	"POST /forget": func(r *console.Request) error { return r.Redirect("/assets/icon.svg", "") }}}

func start(t *testing.T, o consoletest.Options) fixture {
	o.Set = append(o.Set, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	c := consoletest.Start(t, o, grouppages.Pages(), forget)
	return fixture{c, t, c.Browser()}
}

func (d fixture) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d fixture) client(opts ...kgo.Opt) *kgo.Client {
	d.t.Helper()
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(d.Addresses...), kgo.DisableClientMetrics())...)
	d.must(err)
	d.t.Cleanup(cl.Close)
	return cl
}

// topic creates a single-partition topic with ten records in one batch. The record at offset n is 10-n days and one
// minute old.
func (d fixture) topic(name string) {
	d.t.Helper()
	_, err := d.Admin.CreateTopic(d.t.Context(), 1, 1, map[string]*string{"retention.ms": new("-1")}, name)
	d.must(err)
	var records []*kgo.Record
	for n := range 10 {
		age := time.Duration(10-n)*24*time.Hour + time.Minute
		records = append(records, &kgo.Record{Topic: name, Value: []byte("v"), Timestamp: time.Now().Add(-age)})
	}
	d.must(d.Client.ProduceSync(d.t.Context(), records...).FirstErr())
}

func (d fixture) commit(group, topic string, at int64) {
	d.t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, at, -1)
	d.Await("the offset is committed", func() bool { return d.Admin.CommitAllOffsets(d.t.Context(), group, offsets) == nil })
}

// shows reloads a page until it contains all the texts.
func (d fixture) shows(path string, texts ...string) (last consoletest.Response) {
	d.t.Helper()
	missing := ""
	defer func() {
		if missing != "" {
			d.t.Logf("%q is missing: %s", missing, last.Text())
		}
	}()
	d.Await(path+" shows everything", func() bool {
		d.b.Post("/forget", nil)
		last, missing = d.b.Get(path), ""
		for _, text := range texts {
			if !strings.Contains(last.Text(), text) {
				missing = text
			}
		}
		return missing == ""
	})
	return last
}

func TestPages_SayWhyAGroupLags(t *testing.T) {
	t.Parallel()
	all := start(t, consoletest.Options{})
	all.shows("/groups", "No groups yet")
	for name, test := range map[string]func(fixture){"no members": noMembers, "old event times": oldEventTimes,
		"transaction": openTransaction, "expired": expired, "no commit": noCommit, "pages": pages} {
		t.Run(name, func(t *testing.T) { test(fixture{all.Cluster, t, all.b}) })
	}
}

func noMembers(d fixture) {
	const group = `<script>x</script>/../"a&b=c`
	path := "/group?name=" + url.QueryEscape(group)
	if got := d.shows(path, "There is no group"); got.Status != http.StatusNotFound {
		d.t.Errorf("status %d", got.Status)
	}
	d.topic("idle")
	d.commit(group, "idle", 7)
	list := d.shows("/groups?topic=idle", group+" Empty 0 idle 3 3d no members")
	page := d.shows(path, "The group has no members, with 3 records left", "oldest unread record 3d", "idle/0",
		"last hour Records 3")
	if strings.Contains(list.Body+page.Body, "<script>x") || !strings.Contains(page.Body, "/topics/idle/records?partition=0&amp;offset=7") {
		d.t.Errorf("%s\n%s", list.Body, page.Body)
	}
	d.commit(group, "idle", 10)
	d.shows(path, "has consumed everything")
	d.commit(group, "idle", 11)
	d.shows(path, "beyond the end of 1 partition")
}

// The coordinator has no sample from before the records arrived, as after a failover. Their old timestamps neither prove
// nor rule out that the member is behind.
func oldEventTimes(d fixture) {
	for protocol, opts := range map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer()}} {
		d.topic(protocol)
		d.commit(protocol, protocol, 2)
		d.client(append(opts, kgo.ClientID("snail"), kgo.ConsumerGroup(protocol), kgo.ConsumeTopics(protocol), kgo.DisableAutoCommit())...)
		d.shows("/group?name="+protocol, "Members 1 Stable", "Protocol "+protocol, "The group may be behind")
		d.shows("/groups?show=lagging&q="+protocol, "Stable 1 "+protocol+" 8 ")
		d.shows("/groups?q="+protocol, "Stable 1 "+protocol+" 8 ")
	}
}

func TestLagging_OmitsAGroupThatKeepsUp(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{})
	d.topic("t")
	d.commit("stopped", "t", 4)
	d.Await("only the stopped group lags", func() bool {
		written, err := d.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"}).First()
		d.must(err)
		d.commit("running", "t", written.Offset)
		d.b.Post("/forget", nil)
		text := d.b.Get("/groups?show=lagging").Text()
		return strings.Contains(text, "All 2 Lagging 1") && strings.Contains(text, "stopped Empty")
	})
	d.shows("/group?name=running", "Nothing shows that the group is behind", "last advanced by a reset, or by a consumer")
}

func openTransaction(d fixture) {
	d.topic("held")
	d.commit("waits", "held", 10)
	d.client(kgo.ConsumerGroup("waits"), kgo.ConsumeTopics("held"), kgo.DisableAutoCommit(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	writer := d.client(kgo.TransactionalID("checkout"), kgo.TransactionTimeout(10*time.Minute), kgo.DefaultProduceTopic("held"))
	d.must(writer.BeginTransaction())
	d.must(writer.ProduceSync(d.t.Context(), kgo.StringRecord("a"), kgo.StringRecord("b")).FirstErr())
	d.shows("/group?name=waits", "An open transaction holds back 2 records", "Transaction checkout has been open", "Members 1 Stable")
	d.shows("/groups?q=waits", "open transaction")
	d.must(writer.EndTransaction(d.t.Context(), kgo.TryCommit))
	d.commit("marker", "held", 12)
	d.shows("/group?name=marker", "held /0 12 13 0", "has consumed everything")
	d.shows("/groups?q=marker", "held 0 – up to date")
	d.shows("/groups?q=marker&show=lagging", "All 1 Lagging 0")
}

func expired(d fixture) {
	d.topic("short")
	d.commit("late", "short", 1)
	trim := kadm.Offsets{}
	trim.AddOffset("short", 0, 5, -1)
	done, err := d.Admin.DeleteRecords(d.t.Context(), trim)
	d.must(cmp.Or(err, done.Error()))
	d.shows("/group?name=late", "Expired unread: 4 offsets deleted", "with 5 records left", "oldest unread record 5d")
	d.shows("/groups?show=expired", "late Empty 0 short 9 5d no members expired unread")
}

func noCommit(d fixture) {
	d.topic("fresh")
	member := d.client(kgo.ConsumerGroup("new"), kgo.ConsumeTopics("fresh"), kgo.DisableAutoCommit())
	d.shows("/group?name=new", "Lag in records unknown", "has committed nothing in 1 partition with records")
	d.shows("/groups?show=unknown", "new Stable 1 fresh unknown unknown nothing committed")
	member.LeaveGroup()
	d.shows("/groups?q=new", "new Empty 0 0 – no offsets")

	// The lag is 3 on one topic. The other has no committed offset, so its lag is either 0 or 10.
	d.topic("begun")
	d.commit("half", "begun", 7)
	d.client(kgo.ConsumerGroup("half"), kgo.ConsumeTopics("begun", "fresh"), kgo.DisableAutoCommit())
	d.shows("/group?name=half", "Lag in records at least 3")
	d.shows("/groups?q=half", "begun and 1 more at least 3 3d")
}

func pages(d fixture) {
	d.topic("many")
	for i := range console.PageSize + 1 {
		d.commit(fmt.Sprintf("g%02d", i), "many", int64(min(console.PageSize-i, 10)))
	}
	d.shows("/groups?topic=many", "Why g50 Empty 0 many 10 10d no members g49 Empty 0 many 9 9d", "1–50 of 51", "All 51 Lagging 10")
	d.shows("/groups?topic=many&page=2", "Why g40 Empty 0 many 0 – up to date 51–51")
	d.shows("/groups?topic=many&sort=name", "Why g00")
	d.shows("/groups?q=none+such", "No group matches")
}

func TestPages_ShowWhatTheUserMaySee(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{Secure: true})
	d.topic("t")
	d.commit("hers", "t", 4)
	d.commit("secret", "t", 5)
	d.AddUser("alice")
	d.b = d.Login("alice")
	d.shows("/groups", "No groups yet")
	allow := func(rules *kadm.ACLBuilder) {
		made, err := d.Admin.CreateACLs(t.Context(),
			rules.Allow("User:alice").AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe))
		d.must(cmp.Or(err, made[0].Err))
	}
	allow(kadm.NewACLs().Topics("t").Groups("hers"))
	// showing a record's age needs READ
	if got := d.shows("/groups", "hers Empty 0 t 6 unknown no members"); strings.Contains(got.Body, "secret") {
		t.Errorf("%s", got.Text())
	}
	if got := d.b.Get("/group?name=secret"); got.Status != http.StatusForbidden {
		t.Errorf("status %d: %s", got.Status, got.Text())
	}
	allow(kadm.NewACLs().Clusters()) // all groups can be listed, but one cannot be described
	d.shows("/groups", "hers Empty 0 t 6", "secret Empty unknown unknown unknown not described")
}

func TestPages_ADeadLeaderLeavesOnlyItsLagsUnknown(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{Brokers: 3})
	on := map[int32]string{} // maps a broker ID to a topic that the broker leads
	for i := 0; on[1] == "" || on[3] == ""; i++ {
		name := fmt.Sprint("t", i)
		d.topic(name)
		d.Await("a broker knows the leader", func() bool { // the client may have cached an error from a lagging broker
			topics, err := d.Admin.ListTopics(t.Context(), name)
			p, known := topics[name].Partitions[0]
			if known = known && err == nil && p.Err == nil; known {
				on[p.Leader] = name
			}
			return known
		})
	}
	d.commit("whole", on[1], 4)
	d.commit("partly", on[1], 7)
	d.commit("partly", on[3], 1)
	d.commit("none", on[3], 1)
	d.Stop(2)
	d.shows("/groups", "whole Empty 0 "+on[1]+" 6 6d", "at least 3 at least 3d", "none Empty 0 "+on[3]+" unknown unknown no answer")
	d.shows("/group?name=none", "Lag in records unknown", "expired unread unknown", "The lag of 1 partition is unknown")
	d.shows("/group?name=partly", "Lag in records at least 3", "with at least 3 records left")
}

// With this many offsets, the cached snapshot keeps only totals, so the page must fetch the displayed rows again.
func TestList_OfManyOffsets(t *testing.T) {
	d := start(t, consoletest.Options{})
	d.topic("orders")
	_, err := d.Admin.CreateTopic(t.Context(), 40, 1, nil, "wide")
	d.must(err)
	for n := range 60 {
		d.commit(fmt.Sprint("g", n), "wide", 0)
	}
	d.commit("last", "orders", 3)
	d.shows("/groups", "last Empty 0 orders 7 7", "no members", "of 61")
	d.shows("/groups?topic=orders", "last Empty 0 orders 7 7", "All 1 ")
}
