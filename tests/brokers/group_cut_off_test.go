package brokers_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
)

// TestGroups_ACutOffCoordinatorIsSilent: a coordinator that is cut off from the others says
// nothing about offsets, since newer ones may be committed elsewhere.
func TestGroups_ACutOffCoordinatorIsSilent(t *testing.T) {
	cutOff := func(name string, brokers int, settings []string, prepare func(t *testing.T, f *flock, c *kgo.Client, cut *box)) {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				f := newFlock(t, 77, brokers, append(settings, "offsets.topic.num.partitions", "1")...)
				f.startAll()
				defer f.stopAll()
				c := f.client()
				defer c.Close()
				f.createTopic(c, "t", 1, int16(brokers))
				f.commitOffset(c, "g", "t", 5)
				cut := f.coordinator(c, "g")
				prepare(t, f, c, cut)
				f.world.Network.Partition([]string{cut.host}, append(f.others(cut), "client"), true)
				defer f.world.Network.Partition([]string{cut.host}, append(f.others(cut), "client"), false)
				f.commitOffset(c, "g", "t", 6)
				l := f.stranger(cut)
				defer l.close()
				if at, code := l.offset("g", "t", false); code == kafka.ErrNone {
					t.Errorf("offset %d, and 6 is committed", at)
				}
				q := kmsg.NewPtrListGroupsRequest()
				q.Version = 2
				// A client of ListGroups does not know NOT_COORDINATOR.
				if code := kafka.ErrorCode(ask[*kmsg.ListGroupsResponse](l, q).ErrorCode); code != kafka.ErrCoordinatorNotAvailable {
					t.Errorf("ListGroups: %v", code)
				}
			})
		})
	}
	cutOff("as it is", 3, nil, func(*testing.T, *flock, *kgo.Client, *box) {})
	cutOff("its disk has failed", 3, nil, func(t *testing.T, f *flock, c *kgo.Client, cut *box) {
		f.createOn(c, "own", 1, "1", int32(cut.id))
		f.produce(c, "own", 0, 0, 1)
		f.world.Network.Partition([]string{cut.host}, f.others(cut), true)
		cut.ground.Disk.Inject(vfs.Fault{Op: vfs.OpSync | vfs.OpWrite, Path: "holdfast.journal"})
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		if err := c.ProduceSync(ctx, &kgo.Record{Topic: "own", Partition: 0, Value: []byte("x")}).FirstErr(); err == nil {
			t.Fatal("the disk has not failed")
		}
	})
	// The answer that says who is in sync again is lost.
	cutOff("it seems to be alone in sync", 5, []string{"offsets.topic.replication.factor", "2"}, func(t *testing.T, f *flock, c *kgo.Client, cut *box) {
		if _, err := kadm.NewClient(c).AlterTopicConfigs(t.Context(), set("min.insync.replicas", "1"), "__consumer_offsets"); err != nil {
			t.Fatal(err)
		}
		var replicas []int32
		inSync := func() ([]int32, int) {
			m, err := metadata(c, "__consumer_offsets")
			if err != nil {
				t.Fatal(err)
			}
			p := m.Topics["__consumer_offsets"].Partitions[0]
			return p.Replicas, len(p.ISR)
		}
		for len(replicas) == 0 { // the broker that is asked may not have heard of the topic yet
			<-time.After(time.Millisecond)
			replicas, _ = inSync()
		}
		other := f.boxes[replicas[0]-1]
		if other == cut {
			other = f.boxes[replicas[1]-1]
		}
		other.kill(1)
		<-time.After(5 * time.Second)
		for _, b := range f.boxes {
			if b != cut && b != other {
				f.world.Network.SetLink(b.host, cut.host, vnet.Link{Latency: 100 * time.Millisecond})
			}
		}
		started := make(chan error)
		go func() { started <- other.start(context.Background()) }()
		for range 10_000 {
			if _, n := inSync(); n == 2 {
				break
			}
			<-time.After(time.Millisecond)
		}
		f.world.Network.Partition([]string{cut.host}, append(f.others(cut), "client"), true)
		if err := <-started; err != nil {
			t.Fatal(err)
		}
	})
}

// TestGroups_ACommitWithALifetimeStays: an old client's commit names a lifetime, and no topic
// id. It stays although a topic of the same name was deleted while the group moved.
func TestGroups_ACommitWithALifetimeStays(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 79, 3, "offsets.topic.num.partitions", "1")
		f.startAll()
		defer f.stopAll()
		f.world.Network.SetUsualLink(vnet.Link{Latency: 2 * time.Millisecond})
		c := f.client()
		defer c.Close()
		f.createTopic(c, "t", 1, 3)
		f.commitOffset(c, "g", "t", 5)
		cut := f.coordinator(c, "g")
		<-time.After(time.Second)
		f.world.Network.Partition([]string{cut.host}, append(f.others(cut), "client"), true)
		defer f.world.Network.Partition([]string{cut.host}, append(f.others(cut), "client"), false)
		if _, err := kadm.NewClient(c).DeleteTopics(t.Context(), "t"); err != nil {
			t.Fatal(err)
		}
		f.createTopic(c, "t", 1, 2)
		var lines []*line
		for _, b := range f.boxes {
			if b != cut {
				l := f.stranger(b)
				defer l.close()
				lines = append(lines, l)
			}
		}
		for i := range 100_000 {
			if lines[i%2].commit(old(commitAt(4, "old", "t", 7))) == kafka.ErrNone {
				<-time.After(2 * time.Second)
				lines[i%2].wantOffset("old", "t", 7)
				return
			}
			<-time.After(time.Millisecond / 2)
		}
		t.Error("nothing was committed")
	})
}

// TestCluster_ANewDiskWhoseQuorumGoes is ANewDiskWhileThereWasNoQuorum, where the quorum
// goes after the first refusal.
func TestCluster_ANewDiskWhoseQuorumGoes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 71, 3, "broker.session.timeout.ms", "6000")
		f.startAll()
		defer f.stopAll()
		// A power cut of the machine: nobody can prove the death, its session runs out.
		f.world.Network.Partition([]string{"broker2"}, []string{"broker1", "broker3"}, true)
		f.boxes[1].kill(1)
		f.boxes[1].ground = f.world.Host(f.boxes[1].host, 99)
		said := &journal{}
		f.boxes[1].said = said
		started := make(chan error)
		go func() { started <- f.boxes[1].start(context.Background()) }()
		<-time.After(50 * time.Millisecond)
		f.world.Network.Partition([]string{"broker2"}, []string{"broker1", "broker3"}, false)
		for i := 0; !strings.Contains(said.String(), "registration was refused"); i++ {
			if i > 10_000 {
				t.Fatal("it was not refused")
			}
			<-time.After(time.Millisecond)
		}
		f.boxes[2].kill(2)
		<-time.After(60 * time.Second)
		if err := f.boxes[2].start(t.Context()); err != nil {
			t.Error(err)
		}
		if err := <-started; err != nil {
			t.Error(err)
		}
	})
}
