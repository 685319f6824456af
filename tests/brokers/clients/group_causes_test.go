package clients_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/ops/health"
	"holdfast/internal/ops/lag"
	"holdfast/internal/platform/clock"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// describeGroup returns a group with its history and its ages, and the names of its causes.
func describeGroup(t *testing.T, f *brokertest.Cluster, c *kgo.Client, name string) (g lag.Group, causes string) {
	t.Helper()
	source := lag.Source{Conn: &ops.Conn{Client: c, Clock: f.World.Clock}, Timeout: 10 * time.Second}
	list := source.Lags(t.Context(), []string{name})
	failed := source.FindHistory(t.Context(), list)
	source.FindAges(t.Context(), list, lag.ReadBudget{})
	if len(failed) > 0 || list[0].Err != nil {
		t.Fatalf("describe %s: %v %+v", name, list[0].Err, failed)
	}
	var names []string
	for _, cause := range list[0].Causes() {
		names = append(names, cause.Reason.String())
	}
	return list[0], strings.Join(names, ", ")
}

// pacedConsumer reads up to `records` records, commits them and sleeps, until it has had `rounds` rounds.
type pacedConsumer struct {
	topic           string
	assigns         bool
	pause           time.Duration
	records, rounds int
	want            string // want is its cause once the coordinator has seen two commits and two samples.
}

func (p pacedConsumer) run(ctx context.Context, f *brokertest.Cluster, group string) {
	from := []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(p.topic), kgo.DisableAutoCommit()}
	if p.assigns {
		from = []kgo.Opt{kgo.ConsumeTopics(p.topic)}
	}
	c := f.Client(append(from, kgo.FetchMaxWait(time.Second))...)
	defer c.Close()
	for round := 0; ctx.Err() == nil && (p.rounds == 0 || round < p.rounds); round++ {
		var records []*kgo.Record
		for len(records) == 0 || p.records == 0 { // Without a limit, it reads until nothing is left.
			short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
			more := c.PollRecords(short, p.records).Records()
			cancel()
			if records = append(records, more...); ctx.Err() != nil || len(more) == 0 && len(records) > 0 {
				break
			}
		}
		// A failed commit shows as a cause that the test does not expect.
		if p.assigns {
			_ = kadm.NewClient(c).CommitAllOffsets(ctx, group, kadm.OffsetsFromRecords(valuesOf(records)...))
		} else {
			_ = c.CommitRecords(ctx, records...)
		}
		sleepUnlessDone(ctx, p.pause)
	}
	<-ctx.Done()
}

func valuesOf(records []*kgo.Record) (list []kgo.Record) {
	for _, r := range records {
		list = append(list, *r)
	}
	return list
}

func sleepUnlessDone(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

func TestGroupCauses_FollowFromOffsetsAndNotFromTimestamps(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 11801, Settings: []string{"offsets.topic.num.partitions", "1"}})
		c := f.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		f.CreateTopic(c, "now", 1, 1)
		f.CreateTopic(c, "old", 1, 1)
		consumers := map[string]pacedConsumer{
			"assigns":        {topic: "now", assigns: true, pause: 5 * time.Second},
			"checkpoints":    {topic: "old", assigns: true, pause: 2 * time.Minute},
			"event times":    {topic: "old", pause: 5 * time.Second},
			"once a minute":  {topic: "old", pause: time.Minute},
			"slow":           {topic: "now", pause: 10 * time.Second, records: 1, want: "consumer behind"},
			"slow, old":      {topic: "old", pause: 10 * time.Second, records: 1, want: "consumer behind"},
			"slow, assigns":  {topic: "old", assigns: true, pause: 10 * time.Second, records: 1, want: "consumer behind"},
			"blocked":        {topic: "old", pause: 5 * time.Second, rounds: 3, want: "no progress committed"},
			"assigns, ended": {topic: "now", assigns: true, pause: 5 * time.Second, rounds: 3, want: "no members"},
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		running.Go(func() {
			for ; ctx.Err() == nil; sleepUnlessDone(ctx, 2*time.Second) {
				c.ProduceSync(ctx, &kgo.Record{Topic: "now"}, &kgo.Record{Topic: "old", Timestamp: time.Now().Add(-time.Hour)})
			}
		})
		for group, p := range consumers {
			running.Go(func() { p.run(ctx, f, group) })
		}
		time.Sleep(3 * time.Minute)
		for range 8 {
			time.Sleep(17 * time.Second)
			for group, p := range consumers {
				g, causes := describeGroup(t, f, c, group)
				if causes != p.want {
					t.Errorf("%s has the causes %q, want %q: %+v", group, causes, p.want, g.Offsets)
				}
				if g.BehindMs < 0 || p.want == "" && g.BehindMs > (p.pause+2*time.Minute).Milliseconds() {
					t.Errorf("%s is %d ms behind", group, g.BehindMs)
				}
			}
		}
	})
}

// Each group has a member that stays, so that no departure is a shutdown of the whole group.
func TestRebalanceStorm_NeedsRecordsThatWaitAndMembersWithoutProgress(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 13401,
			Settings: []string{"offsets.topic.num.partitions", "1", "group.initial.rebalance.delay.ms", "0"}})
		c := f.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		for _, topic := range []string{"backlog", "empty", "other"} {
			f.CreateTopic(c, topic, 1, 1)
		}
		f.Produce(c, "backlog", 0, 0, 100)
		topics := map[string]string{"fails": "backlog", "works": "backlog", "waits": "empty"}
		for group, topic := range topics {
			f.CommitOffset(c, group, topic, 0)
			defer f.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics("other"), kgo.Balancers(kgo.RangeBalancer())).Close()
		}
		var running sync.WaitGroup
		for group, topic := range topics {
			running.Go(func() {
				for range 10 {
					member := f.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.Balancers(kgo.RangeBalancer()),
						kgo.DisableAutoCommit())
					time.Sleep(20 * time.Second)
					if group == "works" {
						// A failed commit shows as a storm that the test does not expect.
						_ = member.CommitRecords(t.Context(), member.PollRecords(t.Context(), 1).Records()...)
					}
					member.Close()
					time.Sleep(10 * time.Second)
				}
			})
		}
		running.Wait()
		h, err := health.Check(t.Context(), connTo(t, f), kadm.NewClient(c))
		if err != nil {
			t.Fatal(err)
		}
		storms := slices.DeleteFunc(h.Warnings, func(w string) bool { return !strings.Contains(w, "rebalances: ") })
		if len(storms) != 1 || !strings.Contains(storms[0], `group "fails"`) {
			t.Errorf("storms = %q, want only that of the group that fails", storms)
		}
	})
}

// connTo returns a connection with which health can be checked.
func connTo(t *testing.T, f *brokertest.Cluster) *ops.Conn {
	t.Helper()
	c := ops.DefaultClient()
	c.Secured.Network, c.Brokers = f.World.Network.Host("client"), []string{f.Brokers[0].Address()}
	client, links, err := c.NewClient(clock.Real{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &ops.Conn{Client: client, Links: links, Config: &c, Target: c.Target(), Clock: clock.Real{}}
}

// Kafka Streams deletes records when its commit is acknowledged, which is before the marker has been written.
func TestGroupCauses_APendingOffsetHasNotExpired(t *testing.T) {
	fixture.InVersion(t, 2, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version)
		f.Produce(f.Admin, "a", 0, 0, 10)
		f.CommitOffset(f.Admin, "g", "a", 4)
		w := newOffsetWriter(f)
		w.write(10)
		var upTo kadm.Offsets
		upTo.AddOffset("a", 0, 10, -1)
		if done, err := kadm.NewClient(f.Admin).DeleteRecords(t.Context(), upTo); err != nil || done.Error() != nil {
			t.Fatal(err, done.Error())
		}
		if g, causes := describeGroup(t, f.Cluster, f.Admin, "g"); g.Unread != 0 || strings.Contains(causes, "expired") {
			t.Errorf("with a pending offset, %d offsets have expired: %s", g.Unread, causes)
		}
		w.end(false)
		time.Sleep(time.Second)
		if g, causes := describeGroup(t, f.Cluster, f.Admin, "g"); g.Unread != 6 || causes != "expired unread" {
			t.Errorf("after the abort, %d offsets have expired: %s", g.Unread, causes)
		}
	})
}
