package brokers_test

import (
	"context"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/admin"
)

func TestStalls_ANewReplicaHasItsLeaderRepaired(t *testing.T) {
	withScalingRig(t, 1, 4, func(g scalingRig) {
		g.createTopic(g.c, "orders", 1, 3)
		g.fill("orders", 0, 10)
		segment := path.Join(dataDir, "orders-0", "00000000000000000000.log")
		if err := g.leader(g.c, "orders", 0).ground.Disk.FlipBit(segment, 550_000); err != nil {
			g.t.Fatal(err)
		}
		from := g.follower("orders")
		g.mustIntend(wire.IntentDrain, from.id)
		g.awaitPlan("the drain", isEmptied(from.id))
		wantValues(g.t, g.readAll("orders", 0, 10), numbers(0, 10))
	})
}

func TestStalls_AnOperatorsMoveIsListed(t *testing.T) {
	withScalingRig(t, 1, 4, func(g scalingRig) {
		g.createTopic(g.c, "orders", 1, 3)
		adm := kadm.NewClient(g.c)
		to := g.replicas(adm, "orders")
		unused := g.boxes[slices.IndexFunc(g.boxes, func(b *box) bool { return !slices.Contains(to, int32(b.id)) })]
		if err := unused.stop(); err != nil {
			g.t.Fatal(err)
		}
		<-time.After(5 * time.Second)
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign("orders", 0, append(to[:2], int32(unused.id)))
		if r, err := adm.AlterPartitionAssignments(context.Background(), move); err != nil || r.Error() != nil {
			g.t.Fatal(err, r)
		}
		<-time.After(reassignment.IdleTimeout + 2*time.Second)
		g.wantWarning("1 partition(s) cannot be reassigned, such as orders/0")
	})
}

// leaveFree shrinks the broker's disk so that the free space is `sixteenths` sixteenths of the reserve. The reserve
// is an eighth of the disk.
func (b *box) leaveFree(sixteenths int64) {
	free, total, _ := b.ground.FS.Space(dataDir)
	b.ground.Disk.SetCapacity((total - free) * 128 / (128 - sixteenths))
}

func TestStalls_FullFollowersKeepRoomForMarkers(t *testing.T) {
	withScalingRig(t, 1, 3, func(g scalingRig) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		g.createTopic(g.c, "orders", 1, 3)
		txn := g.client(kgo.TransactionalID("app"), kgo.TransactionTimeout(5*time.Minute))
		defer txn.Close()
		if err := txn.BeginTransaction(); err != nil {
			g.t.Fatal(err)
		}
		g.produce(txn, "orders", 0, 0, 1)
		adm := kadm.NewClient(g.c)
		followers := g.replicas(adm, "orders")[1:]

		g.boxes[followers[0]-1].leaveFree(15)
		<-time.After(3 * time.Second)
		g.fill("orders", 1, 2)
		g.awaitISR(g.c, "orders", 0, 2) // the full follower is not needed for min ISR, and leaves the ISR

		g.boxes[followers[1]-1].leaveFree(15)
		<-time.After(3 * time.Second)
		g.c.Produce(ctx, &kgo.Record{Topic: "orders"}, nil)
		<-time.After(time.Second)
		if err := txn.EndTransaction(ctx, kgo.TryCommit); err != nil {
			g.t.Fatal(err)
		}
		<-time.After(3 * time.Second)
		stable, err := adm.ListCommittedOffsets(ctx, "orders")
		if got := kafka.Offset(stable["orders"][0].Offset); err != nil || got != 3 {
			g.t.Errorf("the last stable offset is %d, want two records and the marker: %v", got, err)
		}
	}, "transaction.state.log.num.partitions", "1")
}

func TestStalls_TwoCopiesAreAWarning(t *testing.T) {
	withScalingRig(t, 1, 3, func(g scalingRig) {
		g.createTopic(g.c, "three", 1, 3)
		g.createTopic(g.c, "two", 1, 2)
		<-time.After(time.Second)
		checks := statusOf(g.t, g.c, 1).Checks
		warns := func(c admin.CheckStatus) bool {
			return c.OK && !c.Damage && strings.Contains(c.Reason, "must be in sync: two. ")
		}
		if !slices.ContainsFunc(checks, warns) {
			g.t.Errorf("no warning: %+v", checks)
		}
	})
}
