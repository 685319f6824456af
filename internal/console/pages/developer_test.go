package pages_test

import (
	"encoding/binary"
	"html"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
)

var stackTrace = "ListenerFailed\n" + strings.Repeat("\tat shop.Listener.handle(Listener.java:42)\n", 100) + "Caused by: NoSuchAccount"

// says checks that a page has each text. A text prefixed with "!" must be absent.
func says(t *testing.T, got consoletest.Response, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if bare, absent := strings.CutPrefix(text, "!"); strings.Contains(got.Text(), bare) == absent {
			t.Errorf("%s: want %q in: %.1500s", got.URL, text, got.Text())
		}
	}
}

// deadLetterCluster has the topic pay-dead, of whose two partitions the group pay has begun one. The user ann has the role consumer.
func deadLetterCluster(t *testing.T) *consoletest.Cluster {
	c := consoletest.Start(t, consoletest.Options{Secure: true,
		Set: []string{"offsets.topic.num.partitions=1", "admin.console.cluster.name=<b>staging"}}, pages.All()...)
	_, err := c.Admin.CreateTopic(t.Context(), 2, 1, nil, "pay-dead")
	must(t, err)
	_, err = c.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"cleanup.policy": new("compact")}, "accounts")
	must(t, err)
	registerSchema(t, c, "pay-dead-value", "")
	cl, err := kgo.NewClient(append(c.Client.Opts(), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	must(t, err)
	defer cl.Close()
	must(t, cl.ProduceSync(t.Context(),
		&kgo.Record{Topic: "pay-dead", Value: []byte(`{"name":"M\u00fcller"}`), Headers: []kgo.RecordHeader{
			{Key: "trace", Value: []byte(stackTrace)}, {Key: "offset", Value: binary.BigEndian.AppendUint64(nil, 4711)}}},
		&kgo.Record{Topic: "pay-dead", Key: []byte("backdated"), Timestamp: time.Now().Add(-2 * time.Hour)},
		&kgo.Record{Topic: "pay-dead", Partition: 1}).FirstErr())
	offsets := kadm.Offsets{}
	offsets.AddOffset("pay-dead", 0, 0, -1)
	c.Await("the group exists", func() bool { return c.Admin.CommitAllOffsets(t.Context(), "pay", offsets) == nil })
	_, err = c.Admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:ann").AllowHosts().Topics("pay").Groups("pay").
		Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternPrefixed))
	must(t, err)
	c.AddUser("ann")
	return c
}

func TestDeveloper(t *testing.T) {
	t.Parallel()
	c := deadLetterCluster(t)
	ann, admin := c.Login("ann"), c.Login("admin")
	const records = "/topics/pay-dead/records"
	t.Run("offers", func(t *testing.T) {
		says(t, ann.Get("/"), "pay-dead", "!Overview")
		followLinks(t, ann, "/", map[string]bool{})
		ann.Get("/transactions")
		ann.Get("/topics/last") // The audit log is written in the background, so this denial marks the end.
		var log []byte
		c.Await("the last denial is logged", func() bool {
			log, _ = os.ReadFile(filepath.Join(c.Dir(0), "audit.log"))
			return strings.Contains(string(log), `"name":"last"`)
		})
		if denials := regexp.MustCompile(`"refused","principal":"User:ann".*`).FindAll(log, -1); len(denials) != 1 {
			t.Errorf("browsing has caused denials: %s", denials)
		}
	})
	t.Run("forbidden topic", func(t *testing.T) {
		for path, permission := range map[string]string{"accounts": "Describe", "accounts/account": "Describe",
			"accounts/records": "Read", "accounts/records/0/0": "Read", "pay-dead/settings": "DescribeConfigs"} {
			says(t, ann.Get("/topics/"+path), "User:ann needs the "+permission+" permission on topic", "!AUTHORIZATION_FAILED")
		}
	})
	t.Run("bytes", func(t *testing.T) {
		says(t, ann.Get(records+"/0/0"), "Root cause: NoSuchAccount", "Caused by: NoSuchAccount", "Müller", "as a long: 4711")
		says(t, ann.Get(records+"/0/0?view=text"), `M\u00fcller`)
		says(t, ann.Get(records+"/0/0?view=hex"), "4c 69 73 74")
		for part, want := range map[string]string{"header-0": stackTrace, "header-1?as=text": "0000000000001267"} {
			if got := ann.Get(records + "/0/0/" + part).Body; got != want {
				t.Errorf("%s is %.100q", part, got)
			}
		}
	})
	t.Run("end time", func(t *testing.T) {
		says(t, ann.Await(records+"?until=-1h", "That is all"), "before -1h", "backdated", "1 record.")
	})
	t.Run("tabs", func(t *testing.T) {
		says(t, ann.Get("/topics/pay-dead/consumers"), "pay Empty")
		says(t, admin.Get("/topics/accounts/consumers"), "No group found")
		admin.Await("/topics/accounts/records", "Compaction")
		says(t, admin.Get(records), "!Compaction", " Account ")
		says(t, ann.Get(records), "! Account ")
	})
	t.Run("order", func(t *testing.T) {
		admin.Await("/topics", "State accounts")
		admin.Await("/topics?sort=size", "State pay-dead")
		says(t, ann.Get("/topics?sort=size"), "pay-dead", "!accounts")
	})
	t.Run("lag", func(t *testing.T) { says(t, ann.Get("/group?name=pay"), "Records ≥ 2", "A dashed line") })
	t.Run("name", func(t *testing.T) { says(t, ann.Get("/topics"), "Cluster <b>staging") })
}

var (
	link = regexp.MustCompile(`<a [^>]*href="(/[^"#]*)`)
	// change matches the URLs of forms. The role consumer allows only that which resets a group's offsets.
	change = regexp.MustCompile(`^/change/|/(write|again|edit)\b`)
)

// followLinks opens every page that can be reached from a path, and expects no refusal.
func followLinks(t *testing.T, b *consoletest.Browser, path string, seen map[string]bool) {
	seen[path] = true
	got := b.Get(path)
	if got.Status == http.StatusForbidden || strings.Contains(got.Body, "You lack the permission") ||
		change.MatchString(path) && !strings.HasPrefix(path, "/change/move-group") {
		t.Errorf("%s is offered, but leads to a refusal", path)
		return
	}
	for _, m := range link.FindAllStringSubmatch(got.Body, -1) {
		if next := html.UnescapeString(m[1]); !seen[next] {
			followLinks(t, b, next, seen)
		}
	}
}
