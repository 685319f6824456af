package topicpages_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/topicpages"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func create(t *testing.T, c *consoletest.Cluster, partitions int32, settings map[string]*string, names ...string) {
	t.Helper()
	made, err := c.Admin.CreateTopics(t.Context(), partitions, int16(len(c.Addresses)), settings, names...)
	must(t, err, made.Error())
}

func write(t *testing.T, client *kgo.Client, topic string, records int) {
	t.Helper()
	for range records {
		must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: []byte("key"), Value: []byte("value")}).FirstErr())
	}
}

// says checks a response's status and that it contains each text. A text prefixed with "!" must be absent.
func says(t *testing.T, got consoletest.Response, status int, texts ...string) {
	t.Helper()
	if got.Status != status {
		t.Errorf("%s: status %d, want %d: %s", got.URL, got.Status, status, got.Text())
	}
	for _, text := range texts {
		if bare, absent := strings.CutPrefix(text, "!"); strings.Contains(got.Text(), bare) == absent {
			t.Errorf("%s: want %q in: %s", got.URL, text, got.Text())
		}
	}
}

// shows reloads a page until it contains the texts, because a page omits slow brokers. Texts prefixed with "!" must
// then be absent.
func shows(t *testing.T, c *consoletest.Cluster, b *consoletest.Browser, path string, texts ...string) (got consoletest.Response) {
	t.Helper()
	defer func() { says(t, got, http.StatusOK, texts...) }()
	c.Await(fmt.Sprintf("%s says %q", path, texts), func() bool {
		got = b.Get(path)
		return !slices.ContainsFunc(texts, func(text string) bool { return text[0] != '!' && !strings.Contains(got.Text(), text) })
	})
	return got
}

func inBothSizes(t *testing.T, test func(t *testing.T, large bool)) {
	t.Parallel()
	t.Run("small", func(t *testing.T) { test(t, false) })
	t.Run("large", func(t *testing.T) { test(t, true) })
}

func TestList_ShowsTheRetention(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{}, topicpages.Pages())
	create(t, c, 1, map[string]*string{"retention.ms": new("-1")}, "kept")
	create(t, c, 1, map[string]*string{"retention.bytes": new("1073741824"), "cleanup.policy": new("compact,delete")}, "capped")
	create(t, c, 1, map[string]*string{"retention.groups": new("billing")}, "bills")
	shows(t, c, c.Browser(), "/topics", "kept 1 1 delete forever", "compact,delete 7d or 1.0 GiB", "bills 1 1 delete 7d waits for groups")
}

func TestOneBroker(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{}, topicpages.Pages())
	b := c.Browser()
	shows(t, c, b, "/topics", "No topics yet")
	var names []string
	for i := range console.PageSize {
		names = append(names, fmt.Sprintf("many-%02d", i))
	}
	create(t, c, 1, nil, names...)
	create(t, c, 1, map[string]*string{"cleanup.policy": new("compact"), "acks.policy": new("allow"), "segment.ms": new("90000")}, "table")
	const hostile = "<img src=x onerror=alert(1)>\u202e"
	hasty, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses...), kgo.ClientID(hostile), kgo.RequiredAcks(kgo.LeaderAck()),
		kgo.DisableIdempotentWrite())
	must(t, err)
	defer hasty.Close()
	write(t, hasty, "table", 3)

	shows(t, c, b, "/topics", "1–50 of 51", "many-00", "many-49", "!table")
	shows(t, c, b, "/topics?page=2", "table 1 1 compact – 3 ", "B/s 0 B/s in sync", "!many-")
	shows(t, c, b, "/topics?q=ANY-4", "many-40", "many-49", "!many-39")
	shows(t, c, b, "/topics?show=trouble", "No topic matches")

	got := shows(t, c, b, "/topics/table", "on disk at broker 1", "broker 1 loses its disk", "<img src=x onerror=alert(1)>", "!\u202e",
		"1 3 can lose the leader acknowledges alone")
	if strings.Contains(got.Body, "<img src=x") {
		t.Error("a client id has become markup")
	}
	shows(t, c, b, "/topics/table/partitions/0", "High watermark 3", "a box is 1 record", "In sync (min. 1) 1 of 1")
	shows(t, c, b, "/topics/table/settings", "90000 1m30s this topic", "retention.ms", "!segment.jitter.ms")
	shows(t, c, b, "/topics/table/settings?q=jitter", "segment.jitter.ms", "!retention.ms")
	shows(t, c, b, "/topics/table/compaction", "below offset 0", "none yet")
	shows(t, c, b, "/topics/many-00/compaction", "not compacted")
	shows(t, c, b, "/brokers", "Broker 1", " 51 51 ", "B/s 0 B/s", "free of", "active")
	shows(t, c, b, "/brokers/1", c.Dir(0), "Size here table 1 1")
	shows(t, c, b, "/brokers/1/settings?q=node.id", "node.id")

	for _, path := range []string{"/topics/none", "/topics/%3Cb%3E/settings", "/topics/none/compaction", "/topics/table/partitions/1",
		"/topics/table/partitions/-1", "/topics/table/partitions/x", "/brokers/2", "/brokers/x/settings"} {
		says(t, b.Get(path), http.StatusNotFound)
	}
	if topics, err := c.Admin.ListTopics(t.Context()); err != nil || topics.Has("none") {
		t.Errorf("a look has created a topic, or %v", err)
	}
}

func TestAUserSeesWhatTheRulesAllow(t *testing.T) { inBothSizes(t, aUserSeesWhatTheRulesAllow) }

func aUserSeesWhatTheRulesAllow(t *testing.T, large bool) {
	c := consoletest.Start(t, consoletest.Options{Secure: true, Large: large}, topicpages.Pages())
	create(t, c, 1, nil, "orders", "salaries")
	write(t, c.Client, "orders", 7)
	allow := func(user string, rule *kadm.ACLBuilder) *consoletest.Browser {
		c.AddUser(user)
		rule.Allow("User:" + user).Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral)
		_, err := c.Admin.CreateACLs(t.Context(), rule)
		must(t, err)
		return c.Login(user)
	}
	ann, bob := allow("ann", kadm.NewACLs().Topics("orders")), allow("bob", kadm.NewACLs().Clusters())

	shows(t, c, ann, "/topics", "orders 1 1 ? 7", "!salaries", "!Size", "!B/s")
	shows(t, c, ann, "/topics/orders", "Records by offsets 7", "Describe permission on the cluster",
		"!durable ends", "!acks.policy")
	shows(t, c, ann, "/topics/orders/partitions/0", "High watermark 7", "!Durable end")
	shows(t, c, ann, "/topics/orders/compaction", "Describe permission on the cluster")
	shows(t, c, ann, "/brokers", "Broker 1", "!free of", "!B/s")
	shows(t, c, ann, "/brokers/1", "orders", "!salaries", "!"+c.Dir(0))
	for _, path := range []string{"/topics/salaries", "/topics/salaries/partitions/0", "/topics/salaries/compaction", "/topics/none",
		"/topics/orders/settings", "/brokers/1/settings"} {
		says(t, ann.Get(path), http.StatusForbidden)
	}

	shows(t, c, bob, "/brokers/1", c.Dir(0), "!orders", "!salaries")
	says(t, bob.Get("/topics/orders"), http.StatusForbidden)
	says(t, c.Login("admin").Get("/brokers/1/settings?q=jaas"), http.StatusOK, "hidden", "!"+consoletest.Password)

	// The topic list is cached until the metadata changes, and a new ACL must count as such a change.
	denial := kadm.NewACLs().Topics("orders").Deny("User:ann").Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral)
	_, err := c.Admin.CreateACLs(t.Context(), denial)
	must(t, err)
	shows(t, c, ann, "/topics", "No topics yet")
}

func TestABrokerThatIsGoneFailsNoPage(t *testing.T) { inBothSizes(t, aBrokerThatIsGoneFailsNoPage) }

func aBrokerThatIsGoneFailsNoPage(t *testing.T, large bool) {
	c := consoletest.Start(t, consoletest.Options{Brokers: 3, Large: large}, topicpages.Pages())
	create(t, c, 3, map[string]*string{"cleanup.policy": new("compact")}, "orders")
	write(t, c.Client, "orders", 2)
	b := c.Browser()
	b.Await("/topics/orders/partitions/0", "on disk at brokers 1, 2 and 3")
	b.Await("/topics/orders", "A record is lost if the machine that runs all brokers is lost, or")
	b.Await("/topics/orders", "or brokers 1, 2 and 3 lose their disks")
	c.Stop(2)
	everyPage := func() {
		for _, path := range []string{"/topics", "/topics/orders", "/topics/orders/partitions/0", "/topics/orders/settings",
			"/topics/orders/compaction", "/brokers", "/brokers/2", "/brokers/3", "/brokers/3/settings"} {
			says(t, b.Get(path), http.StatusOK)
		}
	}
	everyPage()
	shows(t, c, b, "/topics/orders/partitions/0", "on disk at brokers 1 and 2", "In sync (min. 2) 2 of 3", "Broker 3 down")
	shows(t, c, b, "/topics?show=trouble", "in 3 of 3 partitions", "orders", "≥")
	shows(t, c, b, "/brokers/3", "State down")
	shows(t, c, b, "/topics/orders/compaction", "Broker 3 is left out")
	everyPage()
}

func TestTopic_SaysForWhomRetentionWaits(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{}, topicpages.Pages())
	create(t, c, 1, map[string]*string{"retention.groups": new("billing"), "retention.groups.max.ms": new("3600000")}, "orders")
	shows(t, c, c.Browser(), "/topics/orders", "Retention waits for billing to commit a record, until it is 1")
}
