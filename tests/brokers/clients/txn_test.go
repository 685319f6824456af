package clients_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

func txnCoordinator(f *fixture.TxnCluster) *brokertest.Broker {
	return f.Leader(f.Admin, kafka.TransactionsTopic, 0)
}

func moveCoordinator(f *fixture.TxnCluster, to ...int32) {
	f.T.Helper()
	adm := kadm.NewClient(f.Admin)
	f.Reassign(adm, kafka.TransactionsTopic, to...)
	polling.Within(10*time.Second).Until(f.T, "the coordinator moves", func() bool {
		return slices.Equal(f.Replicas(adm, kafka.TransactionsTopic), to)
	})
}

// A new producer with the same transactional id must abort the old producer's open transaction, and so must the
// transaction timeout.
func TestTransactions_FencingAndTimeout(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version)
		old := f.Producer("shop")
		old.Open("fenced", "a", "b")
		f.Producer("shop").Commit("1", "a", "b")
		if err := old.Send("late", "a"); !isFenced(err) {
			t.Errorf("the old producer writes: %v", err)
		}
		if err := old.End(kgo.TryCommit); err == nil {
			t.Error("the old producer commits")
		}
		slow := f.Producer("slow", kgo.TransactionTimeout(3*time.Second))
		slow.Open("timed out", "a", "b")
		f.WantCommitted([]string{"1"}, "a", "b")
		if err := slow.End(kgo.TryCommit); !isFenced(err) {
			t.Errorf("a commit after the timeout: %v", err)
		}
		_, _, err := f.Producer("greedy", kgo.TransactionTimeout(time.Hour)).ProducerID(t.Context())
		if !errors.Is(err, kerr.InvalidTransactionTimeout) {
			t.Errorf("a timeout above the maximum: %v", err)
		}
	})
}

func isFenced(err error) bool {
	return errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch)
}

// The coordinator or a partition leader loses power before a transaction, between its batches, before its end, or
// between the commit decision and the markers. Every transaction must still commit.
func TestTransactions_SurviveAKillAtEachStep(t *testing.T) {
	fixture.InVersion(t, 1, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version)
		p := f.Producer("shop", kgo.TransactionTimeout(time.Minute))
		p.Commit("first", "a", "b")
		want := []string{"first"}
		for _, b := range f.Brokers {
			for _, other := range f.OtherHosts(b) { // add latency, so that a commit's response arrives before its markers
				f.World.Network.SetLink(b.Host, other, vnet.Link{Latency: 2 * time.Millisecond})
			}
		}
		for _, topic := range []string{kafka.TransactionsTopic, "a"} {
			for step := range 4 {
				victim, value := f.Leader(f.Admin, topic, 0), fmt.Sprint(topic, step)
				steps := []func() error{
					func() error { return errors.Join(p.BeginTransaction(), p.Send(value, "a")) },
					func() error { return p.Send(value, "b") },
					func() error { return p.End(kgo.TryCommit) },
				}
				cut := func() error {
					victim.PowerCut(uint64(step))
					return nil
				}
				for _, do := range slices.Insert(steps, step, cut) {
					err := do()
					// franz-go fails permanently if its coordinator disappears from the metadata just before it
					// sends AddPartitionsToTxn.
					if version == 1 && err != nil && err.Error() == "unknown broker" {
						p = f.Producer("shop", kgo.TransactionTimeout(time.Minute))
						p.Commit(value, "a", "b")
						break
					}
					if err != nil {
						t.Fatalf("%s: %v", value, err)
					}
				}
				want = append(want, value)
				f.StartAll()
				for _, topic := range []string{kafka.TransactionsTopic, "a", "b"} {
					f.AwaitISR(f.Admin, topic, 0, 3)
				}
			}
		}
		f.WantCommitted(want, "a", "b")
	})
}

// When the coordinator dies, one partition has its commit marker and the other partition has no leader. The
// transaction must be committed in both, and must not block other transactions.
func TestTransactions_ADecisionOutlivesItsCoordinator(t *testing.T) {
	fixture.InVersion(t, 2, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version)
		p := f.Producer("shop")
		p.Commit("1", "a")
		coordinator := txnCoordinator(f)
		away := f.Brokers[int(coordinator.ID)%3]
		f.CreateOn(f.Admin, "alone", 1, "1", int32(away.ID))
		p.Open("2", "a", "alone")
		away.Kill(1)
		p.MustEnd(kgo.TryCommit)
		f.Producer("other").Commit("3", "a")
		f.WantCommitted([]string{"1", "2", "3"}, "a")
		d := f.Describe("shop")
		if d.State != "PrepareCommit" || !slices.Equal(d.Topics.Topics(), []string{"alone"}) {
			t.Errorf("with one marker outstanding it is described as %+v", d)
		}
		wantRefusal(f, operatorEnds(f, coordinator, d, "alone", false), "commit is decided; markers are outstanding for alone-0")
		coordinator.PowerCut(2)
		f.StartAll()
		f.WantCommitted([]string{"2"}, "alone")
	})
}

// A topic is deleted and recreated during a transaction. Markers are addressed by topic id, so the new topic must
// get none, and the transaction must still end.
func TestTransactions_ATopicIsRecreated(t *testing.T) {
	fixture.InVersion(t, 2, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version)
		p := f.Producer("shop")
		p.Open("1", "a", "b")
		if _, err := kadm.NewClient(f.Admin).DeleteTopic(t.Context(), "b"); err != nil {
			t.Fatal(err)
		}
		f.CreateOn(f.Admin, "b", 1, "2", 2, 3, 1)
		p.MustEnd(kgo.TryCommit)
		polling.Within(5*time.Second).Until(f.T, "the transaction completes", func() bool {
			return f.Describe("shop").State == "CompleteCommit"
		})
		f.WantCommitted([]string{"1"}, "a")
		if _, high := f.Ends("b"); high != 0 {
			t.Errorf("the new topic ends at %d", high)
		}
	})
}

// A transaction that is open when every disk fills up must still be able to commit.
func TestTransactions_EndOnAFullDisk(t *testing.T) {
	fixture.InVersion(t, 2, func(t *testing.T, version int) {
		f := fixture.NewTxnCluster(t, version, 3)
		for _, b := range f.Brokers {
			b.Env.Disk.SetCapacity(1 << 30)
		}
		f.Start()
		f.CreateOn(f.Admin, "a", 1, "2", 1, 2, 3)
		p := f.Producer("shop")
		p.Open("1", "a")
		for _, b := range f.Brokers {
			free, total, err := b.Env.Disk.Space(brokertest.DataDir)
			if err != nil {
				t.Fatal(err)
			}
			used := total - free
			b.Env.Disk.SetCapacity(used + min(30<<20, used/7*15/16)) // slightly less than the reserve is free
		}
		<-time.After(2 * time.Second) // brokers check the free space once per second
		late := f.Client(kgo.RecordDeliveryTimeout(time.Second), kgo.DisableIdempotentWrite())
		defer late.Close()
		if late.ProduceSync(t.Context(), &kgo.Record{Topic: "a"}).FirstErr() == nil {
			t.Fatal("the disks are not full")
		}
		p.MustEnd(kgo.TryCommit)
		f.WantCommitted([]string{"1"}, "a")
	})
}

// A round is the duration of one acknowledged write when only disk flushes take time. A transaction must take four
// rounds: for adding partitions, the data, the decision and the markers. Offsets add two more, and no step may
// sleep.
func TestTransactions_TakeFourRounds(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version)
		p := f.Producer("shop")
		plain := func() { p.Commit("x", "a") }
		withOffsets := func() {
			p.Open("x", "a")
			p.CommitOffset(version, "workers", 1)
			p.MustEnd(kgo.TryCommit)
		}
		withOffsets()
		for _, b := range f.Brokers {
			b.Env.Disk.SetLatency(b.Env.Clock, flushesTake(7*time.Millisecond))
		}
		// Use the median, because a round sometimes waits for a flush that the broker started for something else.
		each := func(do func()) time.Duration {
			took := make([]time.Duration, 9)
			for i := range took {
				began := time.Now()
				do()
				took[i] = time.Since(began)
			}
			slices.Sort(took)
			return took[len(took)/2]
		}
		round := each(func() { f.Produce(f.Admin, "b", 0, 0, 1) })
		for want, do := range map[int]func(){4: plain, 6: withOffsets} {
			if got := float64(each(do)) / float64(round); got < float64(want)-0.5 || got > float64(want)+0.5 {
				t.Errorf("%.2f rounds of %v, want %d", got, round, want)
			}
		}
	})
}

func flushesTake(d time.Duration) func(vfs.Op, string, int) time.Duration {
	return func(op vfs.Op, name string, _ int) time.Duration {
		if op == vfs.OpWrite && name == brokertest.DataDir+"/holdfast.journal" {
			return d
		}
		return 0
	}
}

// A follower's disk takes seconds to store one transaction's marker. Other transactions with the same coordinator
// and leader may wait for it only once, for the 100 ms within which a leader replies.
func TestTransactions_ASlowMarkerHoldsUpNoOther(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 4)
		f.Start()
		stuck, other := f.Producer("stuck"), f.Producer("other")
		if _, _, err := other.ProducerID(t.Context()); err != nil {
			t.Fatal(err)
		}
		moveCoordinator(f, 1, 3)
		f.CreateOn(f.Admin, "a", 1, "2", 2, 3)
		f.CreateOn(f.Admin, "slow", 1, "2", 2, 4)
		other.Commit("x", "a")
		stuck.Open("1", "slow")
		f.Brokers[3].Env.Disk.SetLatency(f.World.Clock, flushesTake(3*time.Second))
		stuck.MustEnd(kgo.TryCommit)
		began := time.Now()
		for range 5 {
			other.Commit("x", "a")
		}
		if took, state := time.Since(began), f.Describe("stuck").State; took > 150*time.Millisecond || state != "PrepareCommit" {
			t.Errorf("five transactions took %v beside one that is in %s", took, state)
		}
		f.WantCommitted([]string{"1"}, "slow")
	})
}
