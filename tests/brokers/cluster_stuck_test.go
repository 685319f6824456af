package brokers_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/wire"
)

// TestCluster_ABrokerWhoseDiskFailsHandsOver: its process goes on, and its heartbeats with
// it, but nothing is acknowledged in its directory any more. Others lead, and nobody waits
// for it as a follower.
func TestCluster_ABrokerWhoseDiskFailsHandsOver(t *testing.T) {
	for _, failing := range []int{4, 5} { // a follower, the leader
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 81, 5)
			f.startAll()
			defer f.stopAll()
			c := f.client(kgo.DisableIdempotentWrite(), kgo.RecordRetries(1000), kgo.RecordDeliveryTimeout(time.Minute))
			defer c.Close()
			f.createOn(c, "orders", 1, "2", 5, 4, 3)
			f.produce(c, "orders", 0, 0, 5)
			f.boxes[failing-1].ground.Disk.Inject(vfs.Fault{Op: vfs.OpSync | vfs.OpWrite, Path: "holdfast.journal"})
			if slowest := f.produce(c, "orders", 0, 5, 10); slowest > 2*time.Second {
				t.Errorf("broker %d: a write waited for %v", failing, slowest)
			}
		})
	}
}

// TestCluster_RecoveryIsNotHeldUpByTheDead: a thousand partitions whose only replica is gone
// for good do not keep the next one, whose replicas are all back, without a leader.
func TestCluster_RecoveryIsNotHeldUpByTheDead(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 61, 7)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createOn(c, "aaa", 1000, "1", 7)
		f.boxes[6].kill(1)
		f.createOn(c, "orders", 1, "2", 4, 5, 6)
		f.produce(c, "orders", 0, 0, 20)
		f.boxes[5].kill(2)
		f.awaitISR(c, "orders", 0, 2)
		f.boxes[4].kill(3)
		f.awaitISR(c, "orders", 0, 1)
		if r, err := kadm.NewClient(c).AlterTopicConfigs(t.Context(), set("min.insync.replicas", "3"), "orders"); err != nil || r[0].Err != nil {
			t.Fatal(err, r)
		}
		<-time.After(time.Second)
		f.boxes[3].kill(4)
		f.boxes[3].ground = f.world.Host(f.boxes[3].host, 1777) // a new disk
		<-time.After(20 * time.Second)
		for _, b := range f.boxes[3:6] {
			if err := b.start(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		f.awaitISR(c, "orders", 0, 3)
	})
}

// TestCluster_ForcedRecoveryBelowAnEmptyReplica: a replica that began anew where the log
// started, without a record, comes back after an operator has gone on with less. It has no
// epoch that would tell, and must not count as one that has what was written since.
func TestCluster_ForcedRecoveryBelowAnEmptyReplica(t *testing.T) {
	for _, written := range []int{0, 30} { // before it returns
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 21, 5)
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			late, lost, back := f.boxes[2], f.boxes[3], f.boxes[4]
			f.createOn(c, "orders", 1, "1", int32(late.id), int32(lost.id), int32(back.id))
			f.produce(c, "orders", 0, 0, 20)
			late.kill(1)
			f.awaitISR(c, "orders", 0, 2)
			f.produce(c, "orders", 0, 20, 40)
			deleted, err := kadm.NewClient(c).DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {Topic: "orders", At: 40}}})
			if err != nil || deleted.Error() != nil {
				t.Fatal(err, deleted.Error())
			}
			back.kill(3)
			back.ground = f.world.Host(back.host, 77) // a new disk
			mustStart := func(b *box) {
				if err := b.start(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			mustStart(back)
			f.awaitISR(c, "orders", 0, 2)
			f.awaitVoters(c, 5, back.node.Identity().DirectoryID) // three of them will be left
			lost.kill(2)
			back.kill(4)
			mustStart(late)
			<-time.After(20 * time.Second)
			forced := wire.ForcedElection{Broker: int32(late.id), Reason: "two disks are lost"}
			q := kmsg.NewPtrElectLeadersRequest()
			q.ElectionType, q.TimeoutMillis = wire.ElectionForced, 10_000
			q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
			q.UnknownTags.Set(wire.ForcedElectionTag, forced.Append(nil))
			if p := request[*kmsg.ElectLeadersResponse](t, c, q).Topics[0].Partitions[0]; p.ErrorCode != 0 {
				t.Fatal(kerr.ErrorForCode(p.ErrorCode), *p.ErrorMessage)
			}
			f.awaitISR(c, "orders", 0, 1)
			f.produce(c, "orders", 0, 40, 40+written)
			mustStart(back)
			f.awaitISR(c, "orders", 0, 2)
			f.produce(c, "orders", 0, 40+written, 80)
			late.kill(9)
			f.awaitISR(c, "orders", 0, 1)
			starts, err := kadm.NewClient(c).ListStartOffsets(context.Background(), "orders")
			if err != nil {
				t.Fatal(err)
			}
			if start, _ := starts.Lookup("orders", 0); start.Offset > 20 {
				t.Errorf("%d written before: acknowledged records at [20, %d) are lost", written, start.Offset)
			}
		})
	}
}

// TestCluster_AFullFollowerIsLeftBehind: there is no space to begin anew where the leader's
// log starts by now. It does so when there is.
func TestCluster_AFullFollowerIsLeftBehind(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 78, 3)
		for _, b := range f.boxes {
			b.ground.Disk.SetCapacity(1 << 30)
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 20)
		full := f.boxes[int(f.leader(c, "orders", 0).id)%3]
		<-time.After(checkpointed) // checkpoints have nothing to do any more
		full.ground.Disk.SetCapacity(1)
		<-time.After(2 * time.Second)
		f.produce(c, "orders", 0, 20, 60)
		if _, err := kadm.NewClient(c).DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {Topic: "orders", At: 50}}}); err != nil {
			t.Fatal(err)
		}
		<-time.After(5 * time.Second)
		full.ground.Disk.SetCapacity(1 << 30)
		f.awaitISR(c, "orders", 0, 3)
	})
}

// TestCluster_ANewDiskWhileThereWasNoQuorum: the session of the broker's old incarnation
// ends only when there is a controller again, however long that takes.
func TestCluster_ANewDiskWhileThereWasNoQuorum(t *testing.T) {
	for _, gap := range []time.Duration{5 * time.Second, 30 * time.Second} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 71, 3)
			f.startAll()
			defer f.stopAll()
			f.boxes[1].kill(1)
			f.boxes[2].kill(2)
			f.boxes[1].ground = f.world.Host(f.boxes[1].host, 99)
			started := make(chan error)
			go func() { started <- f.boxes[1].start(context.Background()) }()
			<-time.After(gap)
			if err := f.boxes[2].start(t.Context()); err != nil {
				t.Error(err)
			}
			if err := <-started; err != nil {
				t.Errorf("%v without a quorum: %v", gap, err)
			}
		})
	}
}
