package movepages_test

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

const hostile = `"><img src=x onerror=alert(1)>` + "\u202e"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// want checks a response's status and that it contains each text. A text prefixed with "!" must be absent.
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

// create makes a topic with one partition on these brokers.
func create(t *testing.T, c *consoletest.Cluster, name string, replicas ...int32) {
	t.Helper()
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}}}
	made, err := q.RequestWith(t.Context(), c.Client)
	if must(t, err); made.Topics[0].ErrorCode != 0 {
		t.Fatalf("%+v", made.Topics[0])
	}
}

func drain(t *testing.T, c *consoletest.Cluster, id int32) {
	t.Helper()
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.UnknownTags.Set(wire.IntentTag, []byte{byte(wire.IntentDrain)})
	q.UnknownTags.Set(wire.BrokersTag, kbin.AppendInt32(kbin.AppendCompactArrayLen(nil, 1), id))
	c.Await("the drain begins", func() bool {
		answer, err := q.RequestWith(t.Context(), c.Client)
		return err == nil && answer.ErrorCode == 0
	})
}

func TestMoves_ADrainAsItHappens(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Brokers: 3, Set: []string{"move.bytes.per.second=1024", "broker.rack=" + hostile}},
		pages.All()...)
	b := c.Browser()
	want(t, b.Await("/moves", "No reassignments"), http.StatusOK, "Broker 3 rack", "<img src=x", "down for 30m are replaced",
		"!..")
	create(t, c, "orders", 3)
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses...), kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(t, err)
	defer cl.Close()
	for range 20 {
		must(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 512<<10)}).FirstErr())
	}
	drain(t, c, 3)
	want(t, b.Await("/moves", "under way"), http.StatusOK, "Under way 1 Planned 0", "up draining 1 → 0", "orders/0 3",
		" drain ", "m Brokers, now")
	want(t, b.Await("/moves?q=other", "No listed reassignment matches"), http.StatusOK, "!orders/0")
	want(t, b.Await("/", "1 reassignment under way"), http.StatusOK, "to copy")
	b.Await("/brokers", "draining")
	want(t, b.Await("/topics", "orders"), http.StatusOK, "Not in sync 0")
	b.Await("/topics/orders/partitions", "being added")

	create(t, c, "everywhere", 1, 2, 3)
	want(t, b.Await("/moves", "Stuck 1"), http.StatusOK, "everywhere/0 No other broker is left to take the replica of broker 3")

	_, err = c.Admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "move.bytes.per.second", Value: new("1000000000")}})
	must(t, err)
	b.Await("/moves", "No reassignments")
	c.Await("the overview has no line on moves", func() bool { return !strings.Contains(b.Get("/").Text(), "under way") })
}

func TestDeleted_ToThoseWhoMaySeeTheCluster(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Secure: true}, pages.All()...)
	b := c.Login("admin")
	want(t, b.Await("/deleted", "No deleted topic is kept"), http.StatusOK, "stays here for 1d")
	var ids []string
	for range 2 {
		made, err := c.Admin.CreateTopic(t.Context(), 2, 1, nil, "pay")
		must(t, err)
		ids = append(ids, kafka.TopicID(made.ID).String())
		_, err = c.Admin.DeleteTopic(t.Context(), "pay")
		must(t, err)
	}
	got := b.Await("/deleted", ids[1])
	want(t, got, http.StatusOK, "pay 2 partitions", "by User:admin",
		ids[0]+" Another topic has used this name", "!"+ids[1]+" Another")
	links := regexp.MustCompile(`href="([^"]*)">Undelete`).FindAllStringSubmatch(got.Body, -1)
	want(t, b.Get(html.UnescapeString(links[0][1])), http.StatusOK, "This is the plan", "holdfast topic undelete pay --id="+ids[1])
	want(t, b.Get(html.UnescapeString(links[1][1])+"&plan"), http.StatusOK, fmt.Sprintf("undelete pay --id=%s --as=pay-restored", ids[0]))
	want(t, b.Get("/deleted?q=other"), http.StatusOK, "No deleted topic matches", "!Undelete")
	want(t, b.Get("/topics"), http.StatusOK, "Deleted topics")

	c.AddUser("alice")
	alice := c.Login("alice")
	for _, path := range []string{"/deleted", "/moves"} {
		want(t, alice.Get(path), http.StatusForbidden, "Describe permission on the cluster", "!pay")
	}
	want(t, alice.Get("/topics"), http.StatusOK, "!Deleted topics")
}

func TestPages_WhenDeletedTopicsAreNotKept(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Set: []string{"topic.delete.retention.ms=0"}}, pages.All()...)
	create(t, c, "orders", 1)
	b := c.Browser()
	b.Await("/deleted", "A topic that is deleted now is gone for good")
	b.Await("/change/delete-topic?topic=orders", "It cannot be undone")
}
