package lag

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
)

// fakeSource starts a broker with the topics "t" and "hidden".
func fakeSource(t *testing.T) (*kfake.Cluster, Source) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t", "hidden"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	cl, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return fake, Source{Conn: &ops.Conn{Client: cl, Clock: clock.Real{}}, Timeout: time.Minute}
}

// The fake broker allows everything, so a denial shows that no request was sent.
func TestQueries_SkipTopicsThatWouldBeDenied(t *testing.T) {
	_, s := fakeSource(t)
	ctx := ops.WithPermissions(t.Context(), func(_ access.Operation, _ access.Resource, name string) bool { return name == "t" })
	want := map[string]error{"hidden": kerr.TopicAuthorizationFailed}
	for _, topics := range [][]string{{"hidden"}, {"hidden", "t"}} {
		m, settings := s.fetchLogOffsets(ctx, topics), ops.TopicSettings(ctx, s.Conn.Client, topics, "retention.ms")
		if len(m.topics) != len(topics) || len(settings) != len(topics) {
			t.Fatalf("%v: metadata %v, settings %v", topics, m.topics, settings)
		}
		for _, r := range settings {
			if err := m.endOffsetError(TopicPartition{Topic: r.Name}); !errors.Is(err, want[r.Name]) || !errors.Is(r.Err, want[r.Name]) {
				t.Errorf("%s: offsets: %v, settings: %v", r.Name, err, r.Err)
			}
		}
	}
}

func TestFindAges_CanSkipEvictedRecords(t *testing.T) {
	fake, s := fakeSource(t)
	old := time.Now().Add(-time.Hour)
	for range 2 {
		if err := s.Conn.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Timestamp: old}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	at, m := TopicPartition{Topic: "t"}, s.fetchLogOffsets(t.Context(), []string{"t"})
	fake.ControlKey(kmsg.ListOffsets.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		answer := q.ResponseKind().(*kmsg.ListOffsetsResponse)
		answer.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: 1}}}}
		return answer, nil, q.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp == int64(kafka.TimestampEarliestLocal)
	})
	for _, c := range []struct {
		committed         int64
		localOnly, hasAge bool
	}{{0, false, true}, {0, true, false}, {1, true, true}} {
		p := partitionLagOf(at, &Member{Member: "m"}, nil, m, time.Now())
		p.Committed, p.Lag = c.committed, 2-c.committed
		list := []Group{{Offsets: []PartitionLag{p, {TopicPartition: TopicPartition{"t", 1}}}}}
		s.FindAges(t.Context(), list, ReadBudget{LocalOnly: c.localOnly})
		if (list[0].BehindMs > 0) != c.hasAge {
			t.Errorf("%+v: %d ms behind", c, list[0].BehindMs)
		}
		if topics, _ := list[0].topicsBehind(); (len(topics) == 0) != c.localOnly {
			t.Errorf("%+v: %d topics are looked up by time", c, len(topics))
		}
	}
}

func TestPastRetention_SaysThatTheTimeRanOut(t *testing.T) {
	_, s := fakeSource(t)
	s.Timeout = 0
	if _, err := s.PastRetention(t.Context(), map[string]map[int32]int64{"t": {0: 0}}); !errors.Is(err, errNoAnswer) {
		t.Errorf("got %v", err)
	}
}
