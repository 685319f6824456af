package brokers_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// nonPreferredLeaders counts the partitions of a topic that are not led by their preferred leader.
func (f *flock) nonPreferredLeaders(c *kgo.Client, topic string) (n int) {
	f.t.Helper()
	told, err := kadm.NewClient(c).Metadata(f.t.Context(), topic)
	if err != nil || len(told.Topics[topic].Partitions) == 0 {
		f.t.Fatal(told, err)
	}
	for _, p := range told.Topics[topic].Partitions {
		if p.Leader != p.Replicas[0] {
			n++
		}
	}
	return n
}

func (b *box) stopAndReturn() {
	b.f.t.Helper()
	if err := b.stop(); err != nil {
		b.f.t.Fatal(err)
	}
	if err := b.start(b.f.t.Context()); err != nil {
		b.f.t.Fatal(err)
	}
}

// All leaderships must return to a restarted preferred leader soon, even while another broker stays down.
func TestLeaders_AllReturnSoonAfterARestart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 4)
		f.begin()
		f.createOn(f.admin, "t", 450, "2", 1, 2, 3)
		<-time.After(time.Minute)
		f.boxes[3].kill(1)
		<-time.After(10 * time.Second)
		f.boxes[0].stopAndReturn()
		if n := f.nonPreferredLeaders(f.admin, "t"); n != 450 {
			t.Fatalf("%d partitions have another leader after the restart", n)
		}
		<-time.After(45 * time.Second)
		if n := f.nonPreferredLeaders(f.admin, "t"); n > 0 {
			t.Errorf("%d partitions still have another leader", n)
		}
	})
}

func TestLeaders_HealthTellsOfThoseThatStayUneven(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 3, "auto.leader.rebalance.enable", "false")
		f.doors = true
		f.begin()
		f.createOn(f.admin, "t", 5, "2", 1, 2, 3)
		b := f.boxes[0]
		b.stopAndReturn()
		<-time.After(9 * time.Minute)
		if said := b.check("uneven leaders").Reason; said != "" {
			t.Errorf("too early: %s", said)
		}
		<-time.After(2 * time.Minute)
		if said := b.check("uneven leaders").Reason; !strings.Contains(said, "5 of the 5") || !strings.Contains(said, "topic elect t") {
			t.Errorf("health says %q", said)
		}
		if _, err := kadm.NewClient(f.admin).ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		if said := b.check("uneven leaders").Reason; said != "" {
			t.Errorf("after the election: %s", said)
		}
	})
}

// Leadership must not return to a preferred leader with a full disk, because it would be moved away again at once.
func TestLeaders_DoNotReturnToAFullDisk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 3, "leader.imbalance.check.interval.seconds", "20")
		f.begin()
		f.createOn(f.admin, "t", 1, "2", 1, 2, 3)
		epoch := func() int32 {
			told, err := kadm.NewClient(f.admin).Metadata(t.Context(), "t")
			if err != nil {
				t.Fatal(err)
			}
			return told.Topics["t"].Partitions[0].LeaderEpoch
		}
		f.boxes[0].ground.Disk.SetCapacity(1)
		<-time.After(10 * time.Second)
		relieved := epoch()
		<-time.After(time.Minute)
		if now := epoch(); now != relieved || f.nonPreferredLeaders(f.admin, "t") != 1 {
			t.Errorf("the leader's epoch has gone from %d to %d, or the full broker leads", relieved, now)
		}
		f.boxes[0].ground.Disk.SetCapacity(1 << 30)
		<-time.After(time.Minute)
		if f.nonPreferredLeaders(f.admin, "t") > 0 {
			t.Error("the leader has not returned to the broker that has space again")
		}
	})
}
