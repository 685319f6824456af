package brokers_test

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
)

// oneGoodCopy starts a cluster in which record 5 of orders-0 is corrupt on two brokers, and no broker has detected
// that yet.
func oneGoodCopy(t *testing.T) (f *flock, c *kgo.Client, good *box, corrupt []int32) {
	var id int32
	f, c, _ = altered(t, 65, func(leader *box, held []int32) []int32 {
		id = int32(leader.id)%3 + 1
		corrupt = slices.DeleteFunc(held, func(other int32) bool { return other == id })
		return corrupt
	})
	return f, c, f.boxes[id-1], corrupt
}

func (b *box) hasOrders() bool { return len(b.files("orders-0", ".log")) > 0 }

func (b *box) wantRetained(t *testing.T, words string) {
	t.Helper()
	if reason := b.check("removed replicas").Reason; !b.hasOrders() || !strings.Contains(reason, words) {
		t.Fatalf("broker %d has its copy: %v; health says %q", b.id, b.hasOrders(), reason)
	}
}

func TestSpare_TheOnlyGoodCopyStaysAndRepairsTheOthers(t *testing.T) {
	courses := map[string]func(good *box, remove, start func()){
		"running":        func(_ *box, remove, _ func()) { remove() },
		"stopped before": func(good *box, remove, start func()) { _ = good.stop(); remove(); start() },
		"killed before":  func(good *box, remove, start func()) { good.kill(1); remove(); start() },
		"cut afterwards": func(good *box, remove, start func()) { remove(); good.powerCut(1); start() },
	}
	for name, course := range courses {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				f, c, good, corrupt := oneGoodCopy(t)
				defer f.stopAll()
				defer c.Close()
				course(good, func() {
					<-time.After(20 * time.Second)
					f.move(kadm.NewClient(c), "orders", corrupt...)
					<-time.After(10 * time.Second)
				}, func() {
					if err := good.start(t.Context()); err != nil {
						t.Fatal(err)
					}
				})
				f.produce(c, "orders", 0, 20, 25)
				<-time.After(5 * time.Minute)
				good.wantRetained(t, fmt.Sprintf("holdfast topic move orders -p 0 --to %d,%d,%d", corrupt[0], corrupt[1], good.id))
				f.move(kadm.NewClient(c), "orders", append(corrupt, int32(good.id))...)
				f.awaitISR(c, "orders", 0, 3)
				<-time.After(time.Minute)
				wantValues(t, f.readAll("orders", 0, 25), numbers(0, 25))
				f.move(kadm.NewClient(c), "orders", corrupt...)
				<-time.After(time.Minute)
				if reason := good.check("removed replicas").Reason + good.check("directories").Reason; good.hasOrders() || reason != "" {
					t.Errorf("after the repair the copy stays: %v; health says %q", good.hasOrders(), reason)
				}
				wantValues(t, f.readAll("orders", 0, 25), numbers(0, 25))
			})
		})
	}
}

func TestSpare_GoesWhenEachRecordIsSoundOnSomeReplica(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, c, leader := altered(t, 66, func(leader *box, _ []int32) []int32 { return []int32{int32(leader.id)} })
		defer f.stopAll()
		defer c.Close()
		going, staying := f.boxes[leader.id%3], f.boxes[(leader.id+1)%3]
		f.move(kadm.NewClient(c), "orders", int32(leader.id), int32(staying.id))
		<-time.After(10 * time.Second)
		if going.hasOrders() {
			t.Errorf("the copy stays: %q", going.check("removed replicas").Reason)
		}
		f.setForAll(c, config.MoveRateKey, "1024")
		going.kill(1)
		f.startAll() // the broker replays the replica's removal
		if <-time.After(time.Minute); going.check("removed replicas").Reason != "" {
			t.Errorf("without a copy, health says %q", going.check("removed replicas").Reason)
		}
	})
}

func (f *flock) setForAll(c *kgo.Client, key, value string) {
	f.t.Helper()
	change := []kadm.AlterConfig{{Name: key, Value: &value}}
	if answers, err := kadm.NewClient(c).AlterBrokerConfigs(f.t.Context(), change); err != nil || answers[0].Err != nil {
		f.t.Fatal(answers, err)
	}
	<-time.After(time.Second)
}

func TestSpare_GoesWithItsTopic(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, c, good, corrupt := oneGoodCopy(t)
		defer f.stopAll()
		defer c.Close()
		f.move(kadm.NewClient(c), "orders", corrupt...)
		<-time.After(time.Minute)
		good.wantRetained(t, "orders-0")
		f.setForAll(c, config.DeletedKeptForKey, "0")
		if _, err := kadm.NewClient(c).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Minute)
		if reason := good.check("removed replicas").Reason; good.hasOrders() || reason != "" {
			t.Errorf("the copy stays: %v; health says %q", good.hasOrders(), reason)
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
	bubble(t, func(t *testing.T) {
		f, c, good, corrupt := oneGoodCopy(t)
		defer f.stopAll()
		defer c.Close()
		f.move(kadm.NewClient(c), "orders", corrupt...)
		for n := range kilobytes {
			quota := kadm.AlterClientQuotaEntry{Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}},
				Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new(fmt.Sprint(n, strings.Repeat("x", 990)))}}}
			if _, err := kadm.NewClient(c).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{quota}); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(time.Minute)
		if _ = good.stop(); good.start(t.Context()) != nil || (good.check("directories").Reason != "") != (kilobytes > 0) {
			t.Fatalf("after a restart, health says %q", good.check("directories").Reason)
		}
		<-time.After(10 * time.Second)
		leader, back := int32(f.leader(c, "orders", 0).id), fmt.Sprintf("--to %d,%d,%d", corrupt[0], corrupt[1], good.id)
		for _, do := range []bool{false, true} {
			if text := goOn(t, c, leader, "two disks", do); !strings.HasPrefix(text, "44 ") || !strings.Contains(text, back) {
				t.Fatalf("the answer is %s", text)
			}
		}
		_ = good.stop() // with this broker down, the retained replica cannot be reported
		if text := goOn(t, c, leader, "two disks", true); text != "0 offset 5" {
			t.Fatalf("it does not go on: %s", text)
		}
		f.startAll()
		good.wantSetAside(t)
	})
}

func (b *box) wantSetAside(t *testing.T) {
	t.Helper()
	<-time.After(time.Minute)
	dirs := b.files("", "-stray")
	if len(dirs) != 1 || b.check("directories").Reason == "" {
		t.Fatalf("broker %d has set %v aside, and health says %q", b.id, dirs, b.check("directories").Reason)
	}
	if kept, err := b.ground.Disk.Stat(path.Join(dataDir, b.files(dirs[0], ".log")[0])); err != nil || kept.Size < 20*100_000 {
		t.Fatalf("it has kept %+v: %v", kept, err)
	}
	if err := b.ground.Disk.RemoveAll(path.Join(dataDir, dirs[0])); err != nil {
		t.Fatal(err)
	}
	if <-time.After(time.Minute); b.check("directories").Reason != "" {
		t.Errorf("it is deleted, and health says %q", b.check("directories").Reason)
	}
}

func TestSpare_OutlivesAForcedRecovery(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, c, leader := altered(t, 67, func(*box, []int32) []int32 { return nil })
		defer f.stopAll()
		defer c.Close()
		intact, other := f.boxes[leader.id%3], f.boxes[(leader.id+1)%3]
		f.move(kadm.NewClient(c), "orders", int32(leader.id), int32(intact.id))
		<-time.After(10 * time.Second)
		f.setForAll(c, config.MoveRateKey, "1024")
		f.move(kadm.NewClient(c), "orders", int32(leader.id))
		<-time.After(5 * time.Second)
		leader.kill(1)
		leader.restore(vfs.NewMem(1))
		f.startAll()
		<-time.After(time.Minute)
		back := fmt.Sprintf("--to %d,%d`", leader.id, intact.id)
		if text := forceOrders(t, c, leader); other.hasOrders() || !strings.Contains(text, back) {
			t.Fatalf("the answer is %s", text)
		}
		f.world.Network.Partition([]string{intact.host}, f.others(intact), true)
		<-time.After(time.Minute)
		if text := forceOrders(t, c, leader); !strings.HasPrefix(text, "0 ") {
			t.Fatalf("the answer is %s", text)
		}
		f.world.Network.Partition([]string{intact.host}, f.others(intact), false)
		f.setForAll(c, config.MoveRateKey, "100000000")
		intact.wantSetAside(t)
	})
}

func forceOrders(t *testing.T, c *kgo.Client, to *box) string {
	q := kmsg.NewPtrElectLeadersRequest()
	q.ElectionType, q.TimeoutMillis = wire.ElectionForced, 10_000
	q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
	q.UnknownTags.Set(wire.ForcedElectionTag, wire.ForcedElection{Broker: int32(to.id), Reason: "the disk is gone"}.Append(nil))
	answer, err := q.RequestWith(t.Context(), c.Broker(int(to.id)))
	if err != nil {
		t.Fatal(err)
	}
	p := answer.Topics[0].Partitions[0]
	return fmt.Sprintf("%d %s", p.ErrorCode, *p.ErrorMessage)
}

func TestSpare_ItsBrokerIsNotCalledEmpty(t *testing.T) {
	withScalingRig(t, 68, 4, func(g scalingRig) {
		g.createOn(g.c, "orders", 1, "1", 1, 2, 4)
		g.produce(g.c, "orders", 0, 0, 10)
		g.setForAll(g.c, config.MoveRateKey, "1024")
		for range 3 {
			if err := g.c.ProduceSync(g.t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 900_000)}).FirstErr(); err != nil {
				g.t.Fatal(err)
			}
		}
		g.move(kadm.NewClient(g.c), "orders", 1, 2)
		g.mustIntend(wire.IntentDecommission, 4)
		g.awaitPlan("the spare", func(s reassignment.Status) bool {
			return s.Brokers[3].Now.Replicas == 0 && s.Brokers[3].RetainedReplicas == 1
		})
		g.wantWarning("broker 4 is decommissioned, but keeps")
		g.setForAll(g.c, config.MoveRateKey, "100000000")
		g.awaitPlan("its end", func(s reassignment.Status) bool { return s.Brokers[3].RetainedReplicas == 0 })
		g.wantWarning("broker 4 is decommissioned and empty")
	})
}

func TestSpare_OfACancelledMove(t *testing.T) {
	for _, isNeeded := range []bool{false, true} {
		withScalingRig(t, 70, 4, func(g scalingRig) {
			const size = 100_000
			g.createOn(g.c, "orders", 1, "1", 1, 2, 3)
			for range 40 {
				if err := g.c.ProduceSync(g.t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, size)}).FirstErr(); err != nil {
					g.t.Fatal(err)
				}
			}
			spoil := func(record int64) {
				for _, b := range g.boxes[:3] {
					if err := b.ground.Disk.FlipBit(path.Join(dataDir, b.files("orders-0", ".log")[0]), record*size+size/2); err != nil {
						g.t.Fatal(err)
					}
				}
			}
			spoil(30) // the reassignment gets stuck at this record
			g.move(kadm.NewClient(g.c), "orders", 1, 2, 4)
			<-time.After(time.Minute)
			if isNeeded {
				spoil(2)
			}
			g.move(kadm.NewClient(g.c), "orders")
			<-time.After(time.Minute)
			said := fmt.Sprint(statusOf(g.t, g.c, 4).Checks)
			if g.boxes[3].hasOrders() != isNeeded || strings.Contains(said, "none can read offset 2,") != isNeeded {
				g.t.Errorf("needed: %v; the files stay: %v; health says %s", isNeeded, g.boxes[3].hasOrders(), said)
			}
		})
	}
}

// A retained replica that is assigned again may be corrupt. The reassignment must not finish, and remove the only
// intact replica, before the returning replica has verified its records.
func TestSpare_ThatReturnsIsNoNewCopy(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			f, c, leader := altered(t, 71, func(*box, []int32) []int32 { return nil })
			defer f.stopAll()
			defer c.Close()
			good, retained := f.boxes[leader.id%3], f.boxes[(leader.id+1)%3]
			for _, b := range []*box{leader, retained} {
				if err := b.ground.Disk.FlipBit(path.Join(dataDir, b.files("orders-0", ".log")[0]), 1_850_000); err != nil {
					t.Fatal(err)
				}
			}
			f.setForAll(c, config.MoveRateKey, "1024")
			f.move(kadm.NewClient(c), "orders", int32(leader.id), int32(good.id))
			if <-time.After(5 * time.Second); restarts {
				_ = retained.stop()
				f.startAll()
			}
			f.move(kadm.NewClient(c), "orders", int32(leader.id), int32(retained.id))
			<-time.After(time.Minute)
			if good.hasOrders() {
				t.Error("the move has not ended")
			}
			wantValues(t, f.readAll("orders", 0, 20), numbers(0, 20))
		})
	}
}
