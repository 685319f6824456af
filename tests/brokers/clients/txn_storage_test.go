package clients_test

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/storage/logcheck"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// startStored starts three brokers with the topic "orders". `settings` alternates the keys and values of its
// settings.
func startStored(t *testing.T, version int, settings ...string) *fixture.TxnCluster {
	f := fixture.NewTxnCluster(t, version, 3, "log.cleaner.backoff.ms", "500", "log.retention.check.interval.ms", "5000",
		"scrub.interval.ms", "5000")
	f.Start()
	own := map[string]*string{}
	for pair := range slices.Chunk(settings, 2) {
		own[pair[0]] = &pair[1]
	}
	if _, err := kadm.NewClient(f.Admin).CreateTopic(t.Context(), 1, 3, own, "orders"); err != nil {
		t.Fatal(err)
	}
	return f
}

// wantStored checks the records of "orders" on each broker's disk, with "|" for a transaction marker, and that each
// log passes logcheck.
func wantStored(f *fixture.TxnCluster, want string) {
	f.T.Helper()
	<-time.After(brokertest.Checkpointed)
	for _, b := range f.Brokers {
		got := b.Pairs("orders-0")
		for i := range got {
			if got[i][0] == 0 {
				got[i] = "|"
			}
		}
		if text := strings.Join(got, " "); text != want {
			f.T.Fatalf("broker %d holds %q, expected %q", b.ID, text, want)
		}
		if err := logcheck.Check(b.Env.Disk, path.Join(brokertest.DataDir, "orders-0"), func(x logcheck.Finding) {
			if x.Severity == logcheck.Fault {
				f.T.Errorf("broker %d: %v", b.ID, x)
			}
		}); err != nil {
			f.T.Fatal(err)
		}
	}
}

// On every replica, aborted values and tombstones must not replace committed values, nothing may be removed at or
// after an open transaction, and a marker is removed once its records are gone.
func TestTransactions_Compaction(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startStored(t, 1, "cleanup.policy", "compact", "max.compaction.lag.ms", "1000", "delete.retention.ms", "2000")
		p := f.Producer("shop", kgo.TransactionTimeout(10*time.Minute))
		p.Put("a=1", "b=1", "c=1")
		p.MustEnd(kgo.TryCommit)
		p.Put("a=2", "b")
		p.MustEnd(kgo.TryAbort)
		<-time.After(5 * time.Second)
		p.Put("a=3", "a=4", "b=2", "c")
		wantStored(f, "a=1 b=1 c=1 | | a=3 a=4 b=2 c")
		p.MustEnd(kgo.TryCommit)
		wantStored(f, "| a=4 b=2 |") // the abort marker stays while the headers of the producer's last five batches are kept
		f.WantCommitted([]string{"4", "2"}, "orders")
	})
}

// After many transactions with offsets, compaction must leave only a few records in both internal topics. The
// coordinators must still load the committed and the pending offsets from them.
func TestTransactions_InternalTopicsAreCompacted(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		f := fixture.NewTxnCluster(t, version, 1, "log.cleaner.backoff.ms", "100", "log.cleaner.delete.retention.ms", "100")
		f.Start()
		f.CreateTopic(f.Admin, "a", 1, 1)
		w := newOffsetWriter(f)
		for at := range int64(30) {
			w.write(at)
			w.end(at%2 == 0)
		}
		for range 2 { // markers are removed only in the second compaction
			for _, topic := range []string{kafka.OffsetsTopic, kafka.TransactionsTopic} {
				if _, code := brokertest.AskCompaction(t, f.Admin, topic, wire.OffsetCompact, 1<<62); code != kafka.ErrNone {
					t.Fatal(code)
				}
			}
			<-time.After(5 * time.Second)
		}
		w.write(99)
		f.StopAll()
		for _, topic := range []string{kafka.OffsetsTopic, kafka.TransactionsTopic} {
			if n := len(f.Brokers[0].Pairs(topic + "-0")); n > 8 {
				t.Errorf("%s has %d records", topic, n)
			}
		}
		f.StartAll()
		wantOffset(f, false, 28, kafka.ErrNone)
		wantOffset(f, true, -1, kafka.ErrUnstableOffsetCommit)
		w.end(true)
		wantOffset(f, true, 99, kafka.ErrNone)
	})
}

// Retention must not delete expired records at or after the first record of an open transaction.
func TestTransactions_Retention(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startStored(t, 1, "retention.ms", "10000", "segment.ms", "5000", "file.delete.delay.ms", "0")
		p, other := f.Producer("slow", kgo.TransactionTimeout(10*time.Minute)), f.Producer("fast")
		other.Put("a=1")
		other.MustEnd(kgo.TryCommit)
		<-time.After(15 * time.Second)
		p.Put("b=1")
		other.Put("c=1")
		other.MustEnd(kgo.TryCommit)
		wantStored(f, "b=1 c=1 |")
		p.MustEnd(kgo.TryCommit)
		polling.Within(time.Minute).Until(f.T, "retention deletes everything", func() bool {
			starts, err := kadm.NewClient(f.Admin).ListStartOffsets(t.Context(), "orders")
			return err == nil && starts["orders"][0].Offset == 6
		})
	})
}

// damageMarker writes an aborted and a committed transaction to a closed segment of "orders". It then stops the
// cluster, corrupts the abort marker on the brokers that `damaged` selects, deletes their files with the suffixes
// in `without`, and restarts the cluster.
func damageMarker(t *testing.T, damaged func(f *fixture.TxnCluster) []*brokertest.Broker, without ...string) *fixture.TxnCluster {
	f := startStored(t, 1, "segment.ms", "5000")
	p := f.Producer("shop")
	p.Open("aborted", "orders")
	p.MustEnd(kgo.TryAbort)
	p.Commit("first", "orders")
	<-time.After(15 * time.Second)
	p.Commit("second", "orders")
	<-time.After(10 * time.Second) // otherwise the coordinator resends the last marker after its restart
	boxes := damaged(f)
	f.StopAll()
	for _, b := range boxes {
		segment := path.Join(brokertest.DataDir, b.Files("orders-0", ".log")[0])
		file, err := b.Env.Disk.OpenFile(segment, 0)
		if err != nil {
			t.Fatal(err)
		}
		head := make([]byte, record.HeaderSize)
		_, err = file.ReadAt(head, 0)
		h, parseErr := record.ParseHeader(head)
		err = errors.Join(err, parseErr, file.Close(), b.Env.Disk.FlipBit(segment, int64(h.Size()+70)))
		for _, suffix := range without {
			for _, name := range b.Files("orders-0", suffix) {
				err = errors.Join(err, b.Env.Disk.Remove(path.Join(brokertest.DataDir, name)))
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	f.StartAll()
	<-time.After(30 * time.Second)
	return f
}

// Two replicas have lost their index files, and have a corrupt abort marker. They must repair the marker from the
// third replica, and consumers must continue.
func TestTransactions_MarkerIsRepaired(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := damageMarker(t, func(f *fixture.TxnCluster) []*brokertest.Broker {
			leader := f.Leader(f.Admin, "orders", 0)
			return []*brokertest.Broker{leader, f.Brokers[int(leader.ID)%3]}
		}, ".window", ".transactions")
		f.WantCommitted([]string{"first", "second"}, "orders")
		wantStored(f, "=aborted | =first | =second |")
	})
}

// The abort marker is corrupt on every replica. The leader must write it again, from its transaction index or as
// the operator decides, and the followers must copy it.
func TestTransactions_MarkerIsGivenUp(t *testing.T) {
	for name, without := range map[string][]string{"with the index": nil, "without it": {".window", ".transactions"}} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f := damageMarker(t, func(f *fixture.TxnCluster) []*brokertest.Broker { return f.Brokers }, without...)
				leader := int32(f.Leader(f.Admin, "orders", 0).ID)
				answer := brokertest.RecoverOrders(t, f.Admin, leader, "burnt", true)
				if without != nil {
					code := fmt.Sprint(int16(kafka.ErrInvalidTxnState))
					if !strings.HasPrefix(answer, code) || !strings.Contains(answer, "--undecided abort") {
						t.Fatalf("nobody has decided, and the leader says: %s", answer)
					}
					if stable, high := f.Ends("orders"); stable != 0 {
						t.Errorf("the last stable offset is %d of %d, behind the damaged marker", stable, high)
					}
					answer = goOnAborting(t, f.Admin, leader)
				}
				if answer != "0 offset 1" {
					t.Fatalf("the leader says: %s", answer)
				}
				f.WantCommitted([]string{"first", "second"}, "orders")
				wantStored(f, "=aborted | =first | =second |")
			})
		})
	}
}

// goOnAborting sends the request of `holdfast topic recover orders -p 0 --undecided abort --execute`.
func goOnAborting(t *testing.T, c *kgo.Client, leader int32) string {
	q := kmsg.NewPtrElectLeadersRequest()
	q.ElectionType, q.TimeoutMillis = wire.ElectionGoOn, 10_000
	q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
	q.UnknownTags.Set(wire.ForcedElectionTag, wire.ForcedElection{Broker: leader, Reason: "burnt"}.Append(nil))
	q.UnknownTags.Set(wire.UndecidedTag, []byte{byte(wire.UndecidedAbort)})
	reply, err := c.Broker(int(leader)).Request(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	p := reply.(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0]
	return fmt.Sprintf("%d %s", p.ErrorCode, *p.ErrorMessage)
}
