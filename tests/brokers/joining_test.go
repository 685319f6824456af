package brokers_test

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
)

// withRetainedReplica starts a cluster with twenty records on a leader, a follower, and a removed replica whose log
// is retained.
func withRetainedReplica(t *testing.T) (f *flock, c *kgo.Client, leader, follower, retained *box) {
	f, c, leader = altered(t, 71, func(*box, []int32) []int32 { return nil })
	follower, retained = f.boxes[leader.id%3], f.boxes[(leader.id+1)%3]
	f.setForAll(c, config.MoveRateKey, "1024")
	f.move(kadm.NewClient(c), "orders", int32(leader.id), int32(follower.id))
	<-time.After(5 * time.Second)
	return f, c, leader, follower, retained
}

func corruptRecord(t *testing.T, offset int64, on ...*box) {
	t.Helper()
	for _, b := range on {
		if err := b.ground.Disk.FlipBit(path.Join(dataDir, b.files("orders-0", ".log")[0]), offset*100_000+50_000); err != nil {
			t.Fatal(err)
		}
	}
}

func TestJoining_ReadsOnBehindRotInDeletedRecords(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, c, leader, good, retained := withRetainedReplica(t)
		defer f.stopAll()
		defer c.Close()
		corruptRecord(t, 2, retained)
		corruptRecord(t, 18, retained, leader)
		trim := kadm.Offsets{"orders": {0: {Topic: "orders", At: 5}}}
		if answers, err := kadm.NewClient(c).DeleteRecords(t.Context(), trim); err != nil || answers.Error() != nil {
			t.Fatal(answers, err)
		}
		f.move(kadm.NewClient(c), "orders", int32(leader.id), int32(retained.id))
		if <-time.After(time.Minute); good.hasOrders() {
			t.Error("the move has not ended")
		}
		wantValues(t, f.readAll("orders", 0, 15), numbers(5, 20))
	})
}

func TestJoining_HealthSaysWhatItWaitsFor(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, c, leader, good, retained := withRetainedReplica(t)
		defer f.stopAll()
		defer c.Close()
		corruptRecord(t, 18, retained, leader)
		_ = good.stop()
		f.move(kadm.NewClient(c), "orders", int32(leader.id), int32(retained.id))
		<-time.After(time.Minute)
		if said := retained.check("added replicas").Reason; !strings.Contains(said, "orders-0 (cannot read offset 18") {
			t.Errorf("health says %q", said)
		}
		f.startAll()
		<-time.After(time.Minute)
		if said := retained.check("added replicas").Reason; said != "" {
			t.Errorf("after the repair, health says %q", said)
		}
		wantValues(t, f.readAll("orders", 0, 20), numbers(0, 20))
	})
}

func TestStrays_ADiskThatCannotBeListedIsNotEmpty(t *testing.T) {
	withScalingRig(t, 68, 4, func(g scalingRig) {
		b := g.boxes[3]
		_ = b.stop()
		if err := b.ground.Disk.MkdirAll(path.Join(dataDir, "unknown-0")); err != nil {
			g.t.Fatal(err)
		}
		g.startAll()
		g.mustIntend(wire.IntentDecommission, 4)
		g.wantWarning("its 1 stray directories")
		heal := b.ground.Disk.Inject(vfs.Fault{Op: vfs.OpList, Path: path.Clean("/" + dataDir)})
		<-time.After(time.Minute)
		g.wantWarning("has not said whether its disk is empty")
		heal()
		<-time.After(time.Minute)
		g.wantWarning("its 1 stray directories")
	})
}
