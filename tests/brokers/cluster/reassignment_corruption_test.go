package cluster_test

import (
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// withRetainedReplica starts a cluster with twenty records on a leader, a follower, and a removed replica whose log
// is retained.
func withRetainedReplica(t *testing.T) (f *brokertest.Cluster, c *kgo.Client, leader, follower, retained *brokertest.Broker) {
	f, c, leader = fixture.StartCorrupted(t, 71, func(*brokertest.Broker, []int32) []int32 { return nil })
	follower, retained = f.Brokers[leader.ID%3], f.Brokers[(leader.ID+1)%3]
	f.SetForAll(c, config.MoveRateKey, "1024")
	f.Reassign(kadm.NewClient(c), "orders", int32(leader.ID), int32(follower.ID))
	<-time.After(5 * time.Second)
	return f, c, leader, follower, retained
}

func corruptRecord(t *testing.T, offset int64, on ...*brokertest.Broker) {
	t.Helper()
	for _, b := range on {
		if err := b.Env.Disk.FlipBit(path.Join(brokertest.DataDir, b.Files("orders-0", ".log")[0]), offset*100_000+50_000); err != nil {
			t.Fatal(err)
		}
	}
}

func TestJoining_ReadsOnBehindRotInDeletedRecords(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, c, leader, good, retained := withRetainedReplica(t)
		corruptRecord(t, 2, retained)
		corruptRecord(t, 18, retained, leader)
		trim := kadm.Offsets{"orders": {0: {Topic: "orders", At: 5}}}
		if answers, err := kadm.NewClient(c).DeleteRecords(t.Context(), trim); err != nil || answers.Error() != nil {
			t.Fatal(answers, err)
		}
		f.Reassign(kadm.NewClient(c), "orders", int32(leader.ID), int32(retained.ID))
		if <-time.After(time.Minute); hasOrders(good) {
			t.Error("the move has not ended")
		}
		brokertest.WantValues(t, f.ReadAll("orders", 0, 15), brokertest.Numbers(5, 20))
	})
}

func TestJoining_HealthSaysWhatItWaitsFor(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, c, leader, good, retained := withRetainedReplica(t)
		corruptRecord(t, 18, retained, leader)
		_ = good.Stop()
		f.Reassign(kadm.NewClient(c), "orders", int32(leader.ID), int32(retained.ID))
		<-time.After(time.Minute)
		if said := retained.Check("added replicas").Reason; !strings.Contains(said, "orders-0 (cannot read offset 18") {
			t.Errorf("health says %q", said)
		}
		f.StartAll()
		<-time.After(time.Minute)
		if said := retained.Check("added replicas").Reason; said != "" {
			t.Errorf("after the repair, health says %q", said)
		}
		brokertest.WantValues(t, f.ReadAll("orders", 0, 20), brokertest.Numbers(0, 20))
	})
}

func TestStrays_ADiskThatCannotBeListedIsNotEmpty(t *testing.T) {
	fixture.WithScalingCluster(t, 68, 4, func(g fixture.ScalingCluster) {
		b := g.Brokers[3]
		_ = b.Stop()
		if err := b.Env.Disk.MkdirAll(path.Join(brokertest.DataDir, "unknown-0")); err != nil {
			g.T.Fatal(err)
		}
		g.StartAll()
		g.MustIntend(wire.IntentDecommission, 4)
		wantWarning(g, "its 1 stray directory")
		heal := b.Env.Disk.Inject(vfs.Fault{Op: vfs.OpList, Path: path.Clean("/" + brokertest.DataDir)})
		<-time.After(time.Minute)
		wantWarning(g, "has not said whether its disk is empty")
		heal()
		<-time.After(time.Minute)
		wantWarning(g, "its 1 stray directory")
	})
}
