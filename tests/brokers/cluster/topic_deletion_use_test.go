package cluster_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/serving/drop"
	"holdfast/tests/harness/brokertest"
)

// wantInUse gives the brokers time to report, and checks that each knows exactly these deleted topics as in use.
func wantInUse(f *brokertest.Cluster, when string, want ...string) {
	f.T.Helper()
	<-time.After(20 * time.Second)
	for _, b := range f.Brokers {
		var got []string
		for _, t := range b.Node.PeekMetadata().DeletedTopics() {
			if t.Deleted.Use.IsInUse() {
				got = append(got, t.PlainName())
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			f.T.Errorf("%s, the deleted topics in use of broker %d = %v, want %v", when, b.ID, got, want)
		}
	}
}

// Each topic has one replica, so the broker that is asked often has no evidence of its own.
func TestDeletedInUse_NeedsActivityAndARequestAndLastsUntilAccepted(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 3612})
		f.StartAll()
		c := f.Client()
		names := []string{"committed", "idle", "never", "unasked", "written"}
		for _, name := range names {
			f.CreateTopic(c, name, 1, 1)
		}
		f.Produce(c, "idle", 0, 0, 1)
		f.Produce(c, "committed", 0, 0, 1)
		c.Close()
		<-time.After(61 * time.Minute)
		c = f.Client()
		f.Produce(c, "written", 0, 0, 1)
		f.Produce(c, "unasked", 0, 0, 1)
		var offsets kadm.Offsets
		offsets.AddOffset("committed", 0, 1, -1)
		f.Must(kadm.NewClient(c).CommitAllOffsets(t.Context(), "billing", offsets))
		c.Close()
		c = f.Client(kgo.ClientID("holdfast"))
		for _, name := range names {
			brokertest.SoftDelete(t, c, name)
		}
		ask := func(c *kgo.Client, names ...string) {
			_, err := kadm.NewClient(c).Metadata(t.Context(), names...)
			f.Must(err)
		}
		wantInUse(f, "before any request")
		ask(c, names...)
		ask(f.Client(), "committed", "idle", "never", "written")
		wantInUse(f, "after one request", "committed", "written")

		for _, b := range f.Brokers {
			b.PowerCut(1)
		}
		f.StartAll()
		wantInUse(f, "after a power cut", "committed", "written")
		_, err := ops.AcceptDrops(t.Context(), &ops.Conn{Client: f.Client(), Clock: f.World.Clock}, drop.Filter{Topic: new("written")})
		f.Must(err)
		ask(f.Client(), "written")
		wantInUse(f, "after an acceptance and another request", "committed")
	})
}

func TestDeletedInUse_SparesAStreamsApplicationThatStartsAfterAReset(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 3613})
		f.StartAll()
		c := f.Client(kgo.ClientID("holdfast"))
		autoCreation := []kadm.AlterConfig{{Name: "auto.create.topics.enable", Value: new("true")}}
		_, err := kadm.NewClient(c).AlterBrokerConfigs(t.Context(), autoCreation)
		f.Must(err)
		ask := func(c *kgo.Client, name string, mayCreate bool) {
			q := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}, AllowAutoTopicCreation: mayCreate}
			_, err := q.RequestWith(t.Context(), c.SeedBrokers()[0])
			f.Must(err)
		}
		thread := kgo.ClientID("app-1-StreamThread-1-consumer")
		running := f.Client(thread)
		for _, name := range []string{"foreign-changelog", "input", "replaced-changelog", "reset-repartition", "running-repartition"} {
			f.CreateTopic(c, name, 1, 1)
			f.Produce(c, name, 0, 0, 1)
			ask(running, name, false)
			brokertest.SoftDelete(t, c, name)
		}
		<-time.After(time.Second)
		ask(running, "running-repartition", false)
		ask(f.Client(), "foreign-changelog", false)
		started := f.Client(thread)
		ask(started, "input", false)
		ask(started, "replaced-changelog", true)
		ask(started, "reset-repartition", false)
		wantInUse(f, "after the start", "foreign-changelog", "input", "replaced-changelog", "running-repartition")
	})
}
