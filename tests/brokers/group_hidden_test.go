package brokers_test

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
)

// commitAlone commits an offset for partition 0 of a topic, without joining the group.
func commitAlone(f *flock, group, topic string, at int64) {
	f.t.Helper()
	c := f.client() // an existing client may have cached an earlier topic of this name
	defer c.Close()
	if err := kadm.NewClient(c).CommitAllOffsets(f.t.Context(), group, kadm.Offsets{topic: {0: {Topic: topic, At: at}}}); err != nil {
		f.t.Fatal(err)
	}
}

// wantListed checks all committed offsets of a group against `want`, formatted as map[TOPIC:OFFSET].
func wantListed(f *flock, c *kgo.Client, group, want string) {
	f.t.Helper()
	offsets, err := kadm.NewClient(c).FetchOffsets(f.t.Context(), group)
	got := map[string]int64{}
	offsets.Each(func(o kadm.OffsetResponse) { got[o.Topic] = o.At })
	if err != nil || fmt.Sprint(got) != want {
		f.t.Fatalf("%s has committed %v (%v), want %s", group, got, err, want)
	}
}

// A group's offset in a deleted topic must come back when the topic is undeleted. Meanwhile the group is empty for
// longer than the offset retention, commits for a new topic of the same name, and the broker restarts.
func TestHiddenOffsets_OutliveTheirRetentionAndTheirName(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startTxnBox(t, 2, "offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "10000")
		f.createTopic(f.admin, "other", 1, 1)
		commitAlone(f.flock, "g", "a", 5)
		commitAlone(f.flock, "g", "other", 9)
		first := softDelete(t, f.admin, "a")
		wantListed(f.flock, f.admin, "g", "map[other:9]")
		<-time.After(90 * time.Second)
		wantListed(f.flock, f.admin, "g", "map[]")
		f.createTopic(f.admin, "a", 1, 1)
		f.wantOffset(true, -1, kafka.ErrNone)
		commitAlone(f.flock, "g", "a", 500)
		f.boxes[0].kill(1)
		f.startAll()
		undeleteAs(t, f.admin, first, "before")
		<-time.After(20 * time.Second) // two offset expiration checks
		wantListed(f.flock, f.admin, "g", "map[a:500 before:5]")
	})
}

// Pending transactional offsets of a deleted topic must survive commits for a new topic of the same name. A record
// with the same key would overwrite them.
func TestHiddenOffsets_PendingOnesSurviveTheNextTopic(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startTxnBox(t, 2)
		commitAlone(f.flock, "g", "a", 5)
		w := f.offsetWriter()
		w.write(6)
		first := softDelete(t, f.admin, "a")
		f.createTopic(f.admin, "a", 1, 1)
		commitAlone(f.flock, "g", "a", 500)
		f.wantOffset(true, 500, kafka.ErrNone)
		w.end(true)
		w.write(501)
		w.end(true)
		f.wantOffset(true, 501, kafka.ErrNone)
		undeleteAs(t, f.admin, first, "before")
		wantListed(f.flock, f.admin, "g", "map[a:501 before:6]")
	})
}

// A coordinator that has not yet learned of an undelete must still return the topic's committed offset. A consumer
// that got no offset would jump to the end of the topic.
func TestHiddenOffsets_ACoordinatorHearsLate(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 3617, 3, "offsets.topic.num.partitions", "3")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "a", 1, 3)
		quorum := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.MetadataTopic,
			Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}}
		active, group := f.boxes[request[*kmsg.DescribeQuorumResponse](t, c, quorum).Topics[0].Partitions[0].LeaderID-1], "g"
		for i := 0; f.coordinator(c, group) == active; i++ {
			group = fmt.Sprint("g", i)
		}
		late := f.coordinator(c, group)
		commitAlone(f, group, "a", 5)
		id := softDelete(t, c, "a")
		<-time.After(time.Second)
		toActive, toLate := f.stranger(active), f.stranger(late)
		defer toActive.close()
		defer toLate.close()
		f.world.Network.SetLink(active.host, late.host, vnet.Link{Latency: 200 * time.Millisecond})
		topic := kmsg.CreateTopicsRequestTopic{Topic: "b"}
		topic.UnknownTags.Set(wire.UndeleteTag, id[:])
		undelete := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 1000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
		if p := ask[*kmsg.CreateTopicsResponse](toActive, undelete).Topics[0]; p.ErrorCode != 0 {
			t.Fatalf("undelete: %+v", p)
		}
		named := &kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: new("b")}}}
		if ask[*kmsg.MetadataResponse](toLate, named).Topics[0].ErrorCode == 0 {
			t.Fatal("the coordinator has heard of it; the test shows nothing")
		}
		q := &kmsg.OffsetFetchRequest{Version: 7, Group: group,
			Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "b", Partitions: []int32{0}}}}
		if p := ask[*kmsg.OffsetFetchResponse](toLate, q); p.ErrorCode != 0 || p.Topics[0].Partitions[0].Offset != 5 {
			t.Errorf("the group hears %+v", p)
		}
	})
}

// A group with a pattern subscription must resume at its committed offset when a deleted topic is undeleted under a
// new name that matches.
func TestHiddenOffsets_APatternLosesAndRegainsTheTopic(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		c := newConsumerSet(t, 1)
		defer c.stop()
		c.f.createTopic(c.admin, "orders-eu", 1, 1)
		c.f.produce(c.admin, "orders-eu", 0, 0, 3)
		commitAlone(c.f, "crew", "orders-eu", 2)
		id := softDelete(t, c.admin, "orders-eu")
		c.join("a", kgo.ServerSideBalancer(), kgo.ConsumeRegex())
		c.awaitAssignment("consumer Stable map[a:6]")
		undeleteAs(t, c.admin, id, "orders-back")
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
	inBothVersions(t, func(t *testing.T, version int) {
		f := startTxnFlock(t, version)
		old := f.producer("old")
		old.commit("kept", "b")
		old.open("aborted", "b")
		id := softDelete(t, f.admin, "b")
		f.createOn(f.admin, "b", 1, "2", 2, 3, 1)
		next := f.producer("next")
		next.open("new", "b")
		old.mustEnd(kgo.TryAbort)
		f.within(5*time.Second, "the abort completes", func() bool { return f.describe("old").State == "CompleteAbort" })
		if stable, high := f.ends("b"); stable != 0 || high != 1 {
			t.Errorf("the new topic is stable up to %d of %d, want 0 of 1", stable, high)
		}
		undeleteAs(t, f.admin, id, "before")
		next.mustEnd(kgo.TryCommit)
		f.wantCommitted([]string{"kept"}, "before")
		f.wantCommitted([]string{"new"}, "b")
	})
}
