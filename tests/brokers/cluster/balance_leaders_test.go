package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// nonPreferredLeaders counts the partitions of a topic that are not led by their preferred leader.
func nonPreferredLeaders(f *brokertest.Cluster, c *kgo.Client, topic string) (n int) {
	f.T.Helper()
	told, err := kadm.NewClient(c).Metadata(f.T.Context(), topic)
	if err != nil || len(told.Topics[topic].Partitions) == 0 {
		f.T.Fatal(told, err)
	}
	for _, p := range told.Topics[topic].Partitions {
		if p.Leader != p.Replicas[0] {
			n++
		}
	}
	return n
}

func stopAndReturn(b *brokertest.Broker) {
	b.Cluster.T.Helper()
	if err := b.Stop(); err != nil {
		b.Cluster.T.Fatal(err)
	}
	if err := b.Start(b.Cluster.T.Context()); err != nil {
		b.Cluster.T.Fatal(err)
	}
}

// All leaderships must return to a restarted preferred leader soon, even while another broker stays down.
func TestLeaders_AllReturnSoonAfterARestart(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 4)
		f.Start()
		f.CreateOn(f.Admin, "t", 450, "2", 1, 2, 3)
		<-time.After(time.Minute)
		f.Brokers[3].Kill(1)
		<-time.After(10 * time.Second)
		stopAndReturn(f.Brokers[0])
		if n := nonPreferredLeaders(f.Cluster, f.Admin, "t"); n != 450 {
			t.Fatalf("%d partitions have another leader after the restart", n)
		}
		<-time.After(45 * time.Second)
		if n := nonPreferredLeaders(f.Cluster, f.Admin, "t"); n > 0 {
			t.Errorf("%d partitions still have another leader", n)
		}
	})
}

func TestLeaders_HealthTellsOfThoseThatStayUneven(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 3, "auto.leader.rebalance.enable", "false")
		f.AdminListeners = true
		f.Start()
		f.CreateOn(f.Admin, "t", 5, "2", 1, 2, 3)
		b := f.Brokers[0]
		stopAndReturn(b)
		<-time.After(9 * time.Minute)
		if said := b.Check("uneven leaders").Reason; said != "" {
			t.Errorf("too early: %s", said)
		}
		<-time.After(2 * time.Minute)
		if said := b.Check("uneven leaders").Reason; !strings.Contains(said, "5 of the 5") || !strings.Contains(said, "topic elect t") {
			t.Errorf("health says %q", said)
		}
		if _, err := kadm.NewClient(f.Admin).ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		if said := b.Check("uneven leaders").Reason; said != "" {
			t.Errorf("after the election: %s", said)
		}
	})
}

// Leadership must not return to a preferred leader with a full disk, because it would be moved away again at once.
func TestLeaders_DoNotReturnToAFullDisk(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 3, "leader.imbalance.check.interval.seconds", "20")
		f.Start()
		f.CreateOn(f.Admin, "t", 1, "2", 1, 2, 3)
		epoch := func() int32 {
			told, err := kadm.NewClient(f.Admin).Metadata(t.Context(), "t")
			if err != nil {
				t.Fatal(err)
			}
			return told.Topics["t"].Partitions[0].LeaderEpoch
		}
		f.Brokers[0].Env.Disk.SetCapacity(1)
		<-time.After(10 * time.Second)
		relieved := epoch()
		<-time.After(time.Minute)
		if now := epoch(); now != relieved || nonPreferredLeaders(f.Cluster, f.Admin, "t") != 1 {
			t.Errorf("the leader's epoch has gone from %d to %d, or the full broker leads", relieved, now)
		}
		f.Brokers[0].Env.Disk.SetCapacity(1 << 30)
		<-time.After(time.Minute)
		if nonPreferredLeaders(f.Cluster, f.Admin, "t") > 0 {
			t.Error("the leader has not returned to the broker that has space again")
		}
	})
}
