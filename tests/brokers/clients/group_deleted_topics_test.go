package clients_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// commitAlone commits an offset for partition 0 of a topic, without joining the group.
func commitAlone(f *brokertest.Cluster, group, topic string, at int64) {
	f.T.Helper()
	c := f.Client() // an existing client may have cached an earlier topic of this name
	defer c.Close()
	if err := kadm.NewClient(c).CommitAllOffsets(f.T.Context(), group, kadm.Offsets{topic: {0: {Topic: topic, At: at}}}); err != nil {
		f.T.Fatal(err)
	}
}

// wantListed checks all committed offsets of a group against `want`, formatted as map[TOPIC:OFFSET].
func wantListed(f *brokertest.Cluster, c *kgo.Client, group, want string) {
	f.T.Helper()
	offsets, err := kadm.NewClient(c).FetchOffsets(f.T.Context(), group)
	got := map[string]int64{}
	offsets.Each(func(o kadm.OffsetResponse) { got[o.Topic] = o.At })
	if err != nil || fmt.Sprint(got) != want {
		f.T.Fatalf("%s has committed %v (%v), want %s", group, got, err, want)
	}
}

// A group's offset in a deleted topic must come back when the topic is undeleted. Meanwhile the group is empty for
// longer than the offset retention, commits for a new topic of the same name, and the broker restarts.
func TestHiddenOffsets_OutliveTheirRetentionAndTheirName(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startTxnBox(t, 2, "offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "10000")
		f.CreateTopic(f.Admin, "other", 1, 1)
		commitAlone(f.Cluster, "g", "a", 5)
		commitAlone(f.Cluster, "g", "other", 9)
		first := brokertest.SoftDelete(t, f.Admin, "a")
		wantListed(f.Cluster, f.Admin, "g", "map[other:9]")
		<-time.After(90 * time.Second)
		wantListed(f.Cluster, f.Admin, "g", "map[]")
		f.CreateTopic(f.Admin, "a", 1, 1)
		wantOffset(f, true, -1, kafka.ErrNone)
		commitAlone(f.Cluster, "g", "a", 500)
		f.Brokers[0].Kill(1)
		f.StartAll()
		brokertest.UndeleteAs(t, f.Admin, first, "before")
		<-time.After(20 * time.Second) // two offset expiration checks
		wantListed(f.Cluster, f.Admin, "g", "map[a:500 before:5]")
	})
}

// Pending transactional offsets of a deleted topic must survive commits for a new topic of the same name. A record
// with the same key would overwrite them.
func TestHiddenOffsets_PendingOnesSurviveTheNextTopic(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startTxnBox(t, 2)
		commitAlone(f.Cluster, "g", "a", 5)
		w := newOffsetWriter(f)
		w.write(6)
		first := brokertest.SoftDelete(t, f.Admin, "a")
		f.CreateTopic(f.Admin, "a", 1, 1)
		commitAlone(f.Cluster, "g", "a", 500)
		wantOffset(f, true, 500, kafka.ErrNone)
		w.end(true)
		w.write(501)
		w.end(true)
		wantOffset(f, true, 501, kafka.ErrNone)
		brokertest.UndeleteAs(t, f.Admin, first, "before")
		wantListed(f.Cluster, f.Admin, "g", "map[a:501 before:6]")
	})
}

// A coordinator that has not yet learned of an undelete must still return the topic's committed offset. A consumer
// that got no offset would jump to the end of the topic.
func TestHiddenOffsets_ACoordinatorHearsLate(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3617, Settings: []string{"offsets.topic.num.partitions", "3"}})
		c := f.Client()
		f.CreateTopic(c, "a", 1, 3)
		quorum := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.MetadataTopic,
			Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}}
		active, group := f.Brokers[brokertest.Request[*kmsg.DescribeQuorumResponse](t, c, quorum).Topics[0].Partitions[0].LeaderID-1], "g"
		for i := 0; f.Coordinator(c, group) == active; i++ {
			group = fmt.Sprint("g", i)
		}
		late := f.Coordinator(c, group)
		commitAlone(f, group, "a", 5)
		id := brokertest.SoftDelete(t, c, "a")
		<-time.After(time.Second)
		toActive, toLate := f.Dial(active), f.Dial(late)
		defer toActive.Close()
		defer toLate.Close()
		f.World.Network.SetLink(active.Host, late.Host, vnet.Link{Latency: 200 * time.Millisecond})
		topic := kmsg.CreateTopicsRequestTopic{Topic: "b"}
		topic.UnknownTags.Set(wire.UndeleteTag, id[:])
		undelete := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 1000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
		if p := brokertest.RoundTrip[*kmsg.CreateTopicsResponse](toActive, undelete).Topics[0]; p.ErrorCode != 0 {
			t.Fatalf("undelete: %+v", p)
		}
		named := &kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: new("b")}}}
		if brokertest.RoundTrip[*kmsg.MetadataResponse](toLate, named).Topics[0].ErrorCode == 0 {
			t.Fatal("the coordinator has heard of it; the test shows nothing")
		}
		q := &kmsg.OffsetFetchRequest{Version: 7, Group: group,
			Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "b", Partitions: []int32{0}}}}
		if p := brokertest.RoundTrip[*kmsg.OffsetFetchResponse](toLate, q); p.ErrorCode != 0 || p.Topics[0].Partitions[0].Offset != 5 {
			t.Errorf("the group hears %+v", p)
		}
	})
}

// A group with a pattern subscription must resume at its committed offset when a deleted topic is undeleted under a
// new name that matches.
func TestHiddenOffsets_APatternLosesAndRegainsTheTopic(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		c := newConsumerSet(t, 1)
		defer c.stop()
		c.f.CreateTopic(c.admin, "orders-eu", 1, 1)
		c.f.Produce(c.admin, "orders-eu", 0, 0, 3)
		commitAlone(c.f, "crew", "orders-eu", 2)
		id := brokertest.SoftDelete(t, c.admin, "orders-eu")
		c.join("a", kgo.ServerSideBalancer(), kgo.ConsumeRegex())
		c.awaitAssignment("consumer Stable map[a:6]")
		brokertest.UndeleteAs(t, c.admin, id, "orders-back")
		c.awaitAssignment("consumer Stable map[a:7]")
		c.await("map[orders-back-0@2:1]", func() string {
			c.mu.Lock()
			defer c.mu.Unlock()
			return fmt.Sprint(c.read)
		})
	})
}

// A transaction is open when its topic is deleted. By the time it is aborted, a new topic of that name has another
// open transaction. The abort must reach only the old topic.
func TestHiddenTransactions_AnAbortReachesTheOldTopicOnly(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version)
		old := f.Producer("old")
		old.Commit("kept", "b")
		old.Open("aborted", "b")
		id := brokertest.SoftDelete(t, f.Admin, "b")
		f.CreateOn(f.Admin, "b", 1, "2", 2, 3, 1)
		next := f.Producer("next")
		next.Open("new", "b")
		old.MustEnd(kgo.TryAbort)
		polling.Within(5*time.Second).Until(f.T, "the abort completes", func() bool { return f.Describe("old").State == "CompleteAbort" })
		if stable, high := f.Ends("b"); stable != 0 || high != 1 {
			t.Errorf("the new topic is stable up to %d of %d, want 0 of 1", stable, high)
		}
		brokertest.UndeleteAs(t, f.Admin, id, "before")
		next.MustEnd(kgo.TryCommit)
		f.WantCommitted([]string{"kept"}, "before")
		f.WantCommitted([]string{"new"}, "b")
	})
}
