package cluster_test

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// oneGoodCopy starts a cluster in which record 5 of orders-0 is corrupt on two brokers, and no broker has detected
// that yet.
func oneGoodCopy(t *testing.T) (f *brokertest.Cluster, c *kgo.Client, good *brokertest.Broker, corrupt []int32) {
	var id int32
	f, c, _ = fixture.StartCorrupted(t, 65, func(leader *brokertest.Broker, held []int32) []int32 {
		id = int32(leader.ID)%3 + 1
		corrupt = slices.DeleteFunc(held, func(other int32) bool { return other == id })
		return corrupt
	})
	return f, c, f.Brokers[id-1], corrupt
}

func hasOrders(b *brokertest.Broker) bool { return len(b.Files("orders-0", ".log")) > 0 }

func wantRetained(b *brokertest.Broker, t *testing.T, words string) {
	t.Helper()
	if reason := b.Check("removed replicas").Reason; !hasOrders(b) || !strings.Contains(reason, words) {
		t.Fatalf("broker %d has its copy: %v; health says %q", b.ID, hasOrders(b), reason)
	}
}

func TestSpare_TheOnlyGoodCopyStaysAndRepairsTheOthers(t *testing.T) {
	courses := map[string]func(good *brokertest.Broker, remove, start func()){
		"running":        func(_ *brokertest.Broker, remove, _ func()) { remove() },
		"stopped before": func(good *brokertest.Broker, remove, start func()) { _ = good.Stop(); remove(); start() },
		"killed before":  func(good *brokertest.Broker, remove, start func()) { good.Kill(1); remove(); start() },
		"cut afterwards": func(good *brokertest.Broker, remove, start func()) { remove(); good.PowerCut(1); start() },
	}
	for name, course := range courses {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f, c, good, corrupt := oneGoodCopy(t)
				course(good, func() {
					<-time.After(20 * time.Second)
					f.Reassign(kadm.NewClient(c), "orders", corrupt...)
					<-time.After(10 * time.Second)
				}, func() {
					if err := good.Start(t.Context()); err != nil {
						t.Fatal(err)
					}
				})
				f.Produce(c, "orders", 0, 20, 25)
				<-time.After(5 * time.Minute)
				wantRetained(good, t, fmt.Sprintf("holdfast topic move orders -p 0 --to %d,%d,%d", corrupt[0], corrupt[1], good.ID))
				f.Reassign(kadm.NewClient(c), "orders", append(corrupt, int32(good.ID))...)
				f.AwaitISR(c, "orders", 0, 3)
				<-time.After(time.Minute)
				brokertest.WantValues(t, f.ReadAll("orders", 0, 25), brokertest.Numbers(0, 25))
				f.Reassign(kadm.NewClient(c), "orders", corrupt...)
				<-time.After(time.Minute)
				if reason := good.Check("removed replicas").Reason + good.Check("directories").Reason; hasOrders(good) || reason != "" {
					t.Errorf("after the repair the copy stays: %v; health says %q", hasOrders(good), reason)
				}
				brokertest.WantValues(t, f.ReadAll("orders", 0, 25), brokertest.Numbers(0, 25))
			})
		})
	}
}

func TestSpare_GoesWhenEachRecordIsSoundOnSomeReplica(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, c, leader := fixture.StartCorrupted(t, 66,
			func(leader *brokertest.Broker, _ []int32) []int32 { return []int32{int32(leader.ID)} })
		going, staying := f.Brokers[leader.ID%3], f.Brokers[(leader.ID+1)%3]
		f.Reassign(kadm.NewClient(c), "orders", int32(leader.ID), int32(staying.ID))
		<-time.After(10 * time.Second)
		if hasOrders(going) {
			t.Errorf("the copy stays: %q", going.Check("removed replicas").Reason)
		}
		f.SetForAll(c, config.MoveRateKey, "1024")
		going.Kill(1)
		f.StartAll() // the broker replays the replica's removal
		if <-time.After(time.Minute); going.Check("removed replicas").Reason != "" {
			t.Errorf("without a copy, health says %q", going.Check("removed replicas").Reason)
		}
	})
}

func TestSpare_GoesWithItsTopic(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, c, good, corrupt := oneGoodCopy(t)
		f.Reassign(kadm.NewClient(c), "orders", corrupt...)
		<-time.After(time.Minute)
		wantRetained(good, t, "orders-0")
		f.SetForAll(c, config.DeletedKeptForKey, "0")
		if _, err := kadm.NewClient(c).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Minute)
		if reason := good.Check("removed replicas").Reason; hasOrders(good) || reason != "" {
			t.Errorf("the copy stays: %v; health says %q", hasOrders(good), reason)
		}
	})
}

func TestSpare_NoRecordIsGivenUpThatItMayHave(t *testing.T) {
	t.Run("the removal is told again", func(t *testing.T) { dropBesideRetained(t, 0) })
	t.Run("the removal is in a snapshot", func(t *testing.T) { dropBesideRetained(t, 100) })
}

// dropBesideRetained checks that a corrupt record is not recorded as lost while a removed but retained replica may
// have it. It adds `kilobytes` of metadata, because a stopping broker writes a snapshot only after more than a few
// kilobytes.
func dropBesideRetained(t *testing.T, kilobytes int) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, c, good, corrupt := oneGoodCopy(t)
		f.Reassign(kadm.NewClient(c), "orders", corrupt...)
		for n := range kilobytes {
			quota := kadm.AlterClientQuotaEntry{Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}},
				Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new(fmt.Sprint(n, strings.Repeat("x", 990)))}}}
			if _, err := kadm.NewClient(c).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{quota}); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(time.Minute)
		if _ = good.Stop(); good.Start(t.Context()) != nil || (good.Check("directories").Reason != "") != (kilobytes > 0) {
			t.Fatalf("after a restart, health says %q", good.Check("directories").Reason)
		}
		<-time.After(10 * time.Second)
		leader, back := int32(f.Leader(c, "orders", 0).ID), fmt.Sprintf("--to %d,%d,%d", corrupt[0], corrupt[1], good.ID)
		for _, do := range []bool{false, true} {
			if text := brokertest.RecoverOrders(t, c, leader, "two disks", do); !strings.HasPrefix(text, "44 ") ||
				!strings.Contains(text, back) {
				t.Fatalf("the answer is %s", text)
			}
		}
		_ = good.Stop() // with this broker down, the retained replica cannot be reported
		if text := brokertest.RecoverOrders(t, c, leader, "two disks", true); text != "0 offset 5" {
			t.Fatalf("it does not go on: %s", text)
		}
		f.StartAll()
		wantSetAside(good, t)
	})
}

func wantSetAside(b *brokertest.Broker, t *testing.T) {
	t.Helper()
	<-time.After(time.Minute)
	dirs := b.Files("", "-stray")
	if len(dirs) != 1 || b.Check("directories").Reason == "" {
		t.Fatalf("broker %d has set %v aside, and health says %q", b.ID, dirs, b.Check("directories").Reason)
	}
	if kept, err := b.Env.Disk.Stat(path.Join(brokertest.DataDir, b.Files(dirs[0], ".log")[0])); err != nil || kept.Size < 20*100_000 {
		t.Fatalf("it has kept %+v: %v", kept, err)
	}
	if err := b.Env.Disk.RemoveAll(path.Join(brokertest.DataDir, dirs[0])); err != nil {
		t.Fatal(err)
	}
	if <-time.After(time.Minute); b.Check("directories").Reason != "" {
		t.Errorf("it is deleted, and health says %q", b.Check("directories").Reason)
	}
}

func TestSpare_OutlivesAForcedRecovery(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, c, leader := fixture.StartCorrupted(t, 67, func(*brokertest.Broker, []int32) []int32 { return nil })
		intact, other := f.Brokers[leader.ID%3], f.Brokers[(leader.ID+1)%3]
		f.Reassign(kadm.NewClient(c), "orders", int32(leader.ID), int32(intact.ID))
		<-time.After(10 * time.Second)
		f.SetForAll(c, config.MoveRateKey, "1024")
		f.Reassign(kadm.NewClient(c), "orders", int32(leader.ID))
		<-time.After(5 * time.Second)
		leader.Kill(1)
		leader.RestoreDisk(vfs.NewMem(1))
		f.StartAll()
		<-time.After(time.Minute)
		back := fmt.Sprintf("--to %d,%d`", leader.ID, intact.ID)
		if text := forceOrders(t, c, leader); hasOrders(other) || !strings.Contains(text, back) {
			t.Fatalf("the answer is %s", text)
		}
		f.World.Network.Partition([]string{intact.Host}, f.OtherHosts(intact), true)
		<-time.After(time.Minute)
		if text := forceOrders(t, c, leader); !strings.HasPrefix(text, "0 ") {
			t.Fatalf("the answer is %s", text)
		}
		f.World.Network.Partition([]string{intact.Host}, f.OtherHosts(intact), false)
		f.SetForAll(c, config.MoveRateKey, "100000000")
		wantSetAside(intact, t)
	})
}

func forceOrders(t *testing.T, c *kgo.Client, to *brokertest.Broker) string {
	q := kmsg.NewPtrElectLeadersRequest()
	q.ElectionType, q.TimeoutMillis = wire.ElectionForced, 10_000
	q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
	q.UnknownTags.Set(wire.ForcedElectionTag, wire.ForcedElection{Broker: int32(to.ID), Reason: "the disk is gone"}.Append(nil))
	answer, err := q.RequestWith(t.Context(), c.Broker(int(to.ID)))
	if err != nil {
		t.Fatal(err)
	}
	p := answer.Topics[0].Partitions[0]
	return fmt.Sprintf("%d %s", p.ErrorCode, *p.ErrorMessage)
}

func TestSpare_ItsBrokerIsNotCalledEmpty(t *testing.T) {
	fixture.WithScalingCluster(t, 68, 4, func(g fixture.ScalingCluster) {
		g.CreateOn(g.Admin, "orders", 1, "1", 1, 2, 4)
		g.Produce(g.Admin, "orders", 0, 0, 10)
		g.SetForAll(g.Admin, config.MoveRateKey, "1024")
		for range 3 {
			if err := g.Admin.ProduceSync(g.T.Context(),
				&kgo.Record{Topic: "orders", Value: make([]byte, 900_000)}).FirstErr(); err != nil {
				g.T.Fatal(err)
			}
		}
		g.Reassign(kadm.NewClient(g.Admin), "orders", 1, 2)
		g.MustIntend(wire.IntentDecommission, 4)
		g.AwaitPlan("the spare", func(s reassignment.Status) bool {
			return s.Brokers[3].Now.Replicas == 0 && s.Brokers[3].RetainedReplicas == 1
		})
		wantWarning(g, "broker 4 is decommissioned, but keeps")
		g.SetForAll(g.Admin, config.MoveRateKey, "100000000")
		g.AwaitPlan("its end", func(s reassignment.Status) bool { return s.Brokers[3].RetainedReplicas == 0 })
		wantWarning(g, "broker 4 is decommissioned and empty")
	})
}

func TestSpare_OfACancelledMove(t *testing.T) {
	for _, isNeeded := range []bool{false, true} {
		fixture.WithScalingCluster(t, 70, 4, func(g fixture.ScalingCluster) {
			const size = 100_000
			g.CreateOn(g.Admin, "orders", 1, "1", 1, 2, 3)
			for range 40 {
				if err := g.Admin.ProduceSync(g.T.Context(),
					&kgo.Record{Topic: "orders", Value: make([]byte, size)}).FirstErr(); err != nil {
					g.T.Fatal(err)
				}
			}
			spoil := func(record int64) {
				for _, b := range g.Brokers[:3] {
					if err := b.Env.Disk.FlipBit(path.Join(brokertest.DataDir, b.Files("orders-0", ".log")[0]),
						record*size+size/2); err != nil {
						g.T.Fatal(err)
					}
				}
			}
			spoil(30) // the reassignment gets stuck at this record
			g.Reassign(kadm.NewClient(g.Admin), "orders", 1, 2, 4)
			<-time.After(time.Minute)
			if isNeeded {
				spoil(2)
			}
			g.Reassign(kadm.NewClient(g.Admin), "orders")
			<-time.After(time.Minute)
			said := fmt.Sprint(brokertest.StatusOf(g.T, g.Admin, 4).Checks)
			if hasOrders(g.Brokers[3]) != isNeeded || strings.Contains(said, "none can read offset 2,") != isNeeded {
				g.T.Errorf("needed: %v; the files stay: %v; health says %s", isNeeded, hasOrders(g.Brokers[3]), said)
			}
		})
	}
}

// A retained replica that is assigned again may be corrupt. The reassignment must not finish, and remove the only
// intact replica, before the returning replica has verified its records.
func TestSpare_ThatReturnsIsNoNewCopy(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			f, c, leader := fixture.StartCorrupted(t, 71, func(*brokertest.Broker, []int32) []int32 { return nil })
			good, retained := f.Brokers[leader.ID%3], f.Brokers[(leader.ID+1)%3]
			for _, b := range []*brokertest.Broker{leader, retained} {
				if err := b.Env.Disk.FlipBit(path.Join(brokertest.DataDir, b.Files("orders-0", ".log")[0]), 1_850_000); err != nil {
					t.Fatal(err)
				}
			}
			f.SetForAll(c, config.MoveRateKey, "1024")
			f.Reassign(kadm.NewClient(c), "orders", int32(leader.ID), int32(good.ID))
			if <-time.After(5 * time.Second); restarts {
				_ = retained.Stop()
				f.StartAll()
			}
			f.Reassign(kadm.NewClient(c), "orders", int32(leader.ID), int32(retained.ID))
			<-time.After(time.Minute)
			if hasOrders(good) {
				t.Error("the move has not ended")
			}
			brokertest.WantValues(t, f.ReadAll("orders", 0, 20), brokertest.Numbers(0, 20))
		})
	}
}
