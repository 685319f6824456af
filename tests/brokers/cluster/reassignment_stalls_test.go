package cluster_test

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
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestStalls_ANewReplicaHasItsLeaderRepaired(t *testing.T) {
	fixture.WithScalingCluster(t, 1, 4, func(g fixture.ScalingCluster) {
		g.CreateTopic(g.Admin, "orders", 1, 3)
		g.Fill("orders", 0, 10)
		segment := path.Join(brokertest.DataDir, "orders-0", "00000000000000000000.log")
		if err := g.Leader(g.Admin, "orders", 0).Env.Disk.FlipBit(segment, 550_000); err != nil {
			g.T.Fatal(err)
		}
		from := followerOf(g, "orders")
		g.MustIntend(wire.IntentDrain, from.ID)
		g.AwaitPlan("the drain", isEmptied(from.ID))
		brokertest.WantValues(g.T, g.ReadAll("orders", 0, 10), brokertest.Numbers(0, 10))
	})
}

func TestStalls_AnOperatorsMoveIsListed(t *testing.T) {
	fixture.WithScalingCluster(t, 1, 4, func(g fixture.ScalingCluster) {
		g.CreateTopic(g.Admin, "orders", 1, 3)
		adm := kadm.NewClient(g.Admin)
		to := g.Replicas(adm, "orders")
		unused := g.Brokers[slices.IndexFunc(g.Brokers, func(b *brokertest.Broker) bool { return !slices.Contains(to, int32(b.ID)) })]
		if err := unused.Stop(); err != nil {
			g.T.Fatal(err)
		}
		<-time.After(5 * time.Second)
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign("orders", 0, append(to[:2], int32(unused.ID)))
		if r, err := adm.AlterPartitionAssignments(context.Background(), move); err != nil || r.Error() != nil {
			g.T.Fatal(err, r)
		}
		<-time.After(reassignment.IdleTimeout + 2*time.Second)
		wantWarning(g, "1 partition cannot be reassigned, such as orders/0")
	})
}

func TestStalls_FullFollowersKeepRoomForMarkers(t *testing.T) {
	fixture.WithScalingCluster(t, 1, 3, func(g fixture.ScalingCluster) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		g.CreateTopic(g.Admin, "orders", 1, 3)
		txn := g.Client(kgo.TransactionalID("app"), kgo.TransactionTimeout(5*time.Minute))
		defer txn.Close()
		if err := txn.BeginTransaction(); err != nil {
			g.T.Fatal(err)
		}
		g.Produce(txn, "orders", 0, 0, 1)
		adm := kadm.NewClient(g.Admin)
		followers := g.Replicas(adm, "orders")[1:]

		g.Brokers[followers[0]-1].LeaveFree(15)
		<-time.After(3 * time.Second)
		g.Fill("orders", 1, 2)
		g.AwaitISR(g.Admin, "orders", 0, 2) // the full follower is not needed for min ISR, and leaves the ISR

		g.Brokers[followers[1]-1].LeaveFree(15)
		<-time.After(3 * time.Second)
		g.Admin.Produce(ctx, &kgo.Record{Topic: "orders"}, nil)
		<-time.After(time.Second)
		if err := txn.EndTransaction(ctx, kgo.TryCommit); err != nil {
			g.T.Fatal(err)
		}
		<-time.After(3 * time.Second)
		stable, err := adm.ListCommittedOffsets(ctx, "orders")
		if got := kafka.Offset(stable["orders"][0].Offset); err != nil || got != 3 {
			g.T.Errorf("the last stable offset is %d, want two records and the marker: %v", got, err)
		}
	}, "transaction.state.log.num.partitions", "1")
}

func TestStalls_TwoCopiesAreAWarning(t *testing.T) {
	fixture.WithScalingCluster(t, 1, 3, func(g fixture.ScalingCluster) {
		g.CreateTopic(g.Admin, "three", 1, 3)
		g.CreateTopic(g.Admin, "two", 1, 2)
		<-time.After(time.Second)
		checks := brokertest.StatusOf(g.T, g.Admin, 1).Checks
		warns := func(c report.CheckStatus) bool {
			return c.OK && !c.Damage && strings.Contains(c.Reason, "must be in sync: two. ")
		}
		if !slices.ContainsFunc(checks, warns) {
			g.T.Errorf("no warning: %+v", checks)
		}
	})
}
