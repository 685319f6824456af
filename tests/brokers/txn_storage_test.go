package brokers_test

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
)

// startStored starts three brokers with the topic "orders". `settings` alternates the keys and values of its
// settings.
func startStored(t *testing.T, version int, settings ...string) *txnFlock {
	f := newTxnFlock(t, version, 3, "log.cleaner.backoff.ms", "500", "log.retention.check.interval.ms", "5000", "scrub.interval.ms", "5000")
	f.begin()
	own := map[string]*string{}
	for pair := range slices.Chunk(settings, 2) {
		own[pair[0]] = &pair[1]
	}
	if _, err := kadm.NewClient(f.admin).CreateTopic(t.Context(), 1, 3, own, "orders"); err != nil {
		t.Fatal(err)
	}
	return f
}

// put begins a transaction, and writes each "KEY=VALUE", or a tombstone for a bare "KEY".
func (p *txnProducer) put(pairs ...string) {
	p.t.Helper()
	err := p.BeginTransaction()
	for _, pair := range pairs {
		r := &kgo.Record{Topic: "orders", Key: []byte(pair)}
		if key, value, ok := strings.Cut(pair, "="); ok {
			r.Key, r.Value = []byte(key), []byte(value)
		}
		err = errors.Join(err, p.ProduceSync(p.t.Context(), r).FirstErr())
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

// wantStored checks the records of "orders" on each broker's disk, with "|" for a transaction marker, and that each
// log passes logcheck.
func (f *txnFlock) wantStored(want string) {
	f.t.Helper()
	<-time.After(checkpointed)
	for _, b := range f.boxes {
		got := b.pairs("orders-0")
		for i := range got {
			if got[i][0] == 0 {
				got[i] = "|"
			}
		}
		if text := strings.Join(got, " "); text != want {
			f.t.Fatalf("broker %d holds %q, expected %q", b.id, text, want)
		}
		if err := logcheck.Check(b.ground.Disk, path.Join(dataDir, "orders-0"), func(x logcheck.Finding) {
			if x.Severity == logcheck.Fault {
				f.t.Errorf("broker %d: %v", b.id, x)
			}
		}); err != nil {
			f.t.Fatal(err)
		}
	}
}

// On every replica, aborted values and tombstones must not replace committed values, nothing may be removed at or
// after an open transaction, and a marker is removed once its records are gone.
func TestTransactions_Compaction(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startStored(t, 1, "cleanup.policy", "compact", "max.compaction.lag.ms", "1000", "delete.retention.ms", "2000")
		p := f.producer("shop", kgo.TransactionTimeout(10*time.Minute))
		p.put("a=1", "b=1", "c=1")
		p.mustEnd(kgo.TryCommit)
		p.put("a=2", "b")
		p.mustEnd(kgo.TryAbort)
		<-time.After(5 * time.Second)
		p.put("a=3", "a=4", "b=2", "c")
		f.wantStored("a=1 b=1 c=1 | | a=3 a=4 b=2 c")
		p.mustEnd(kgo.TryCommit)
		f.wantStored("| a=4 b=2 |") // the abort marker stays while the headers of the producer's last five batches are kept
		f.wantCommitted([]string{"4", "2"}, "orders")
	})
}

// After many transactions with offsets, compaction must leave only a few records in both internal topics. The
// coordinators must still load the committed and the pending offsets from them.
func TestTransactions_InternalTopicsAreCompacted(t *testing.T) {
	inBothVersions(t, func(t *testing.T, version int) {
		f := newTxnFlock(t, version, 1, "log.cleaner.backoff.ms", "100", "log.cleaner.delete.retention.ms", "100")
		f.begin()
		f.createTopic(f.admin, "a", 1, 1)
		w := f.offsetWriter()
		for at := range int64(30) {
			w.write(at)
			w.end(at%2 == 0)
		}
		for range 2 { // markers are removed only in the second compaction
			for _, topic := range []string{kafka.OffsetsTopic, kafka.TransactionsTopic} {
				if _, code := askCompaction(t, f.admin, topic, wire.OffsetCompact, 1<<62); code != kafka.ErrNone {
					t.Fatal(code)
				}
			}
			<-time.After(5 * time.Second)
		}
		w.write(99)
		f.stopAll()
		for _, topic := range []string{kafka.OffsetsTopic, kafka.TransactionsTopic} {
			if n := len(f.boxes[0].pairs(topic + "-0")); n > 8 {
				t.Errorf("%s has %d records", topic, n)
			}
		}
		f.startAll()
		f.wantOffset(false, 28, kafka.ErrNone)
		f.wantOffset(true, -1, kafka.ErrUnstableOffsetCommit)
		w.end(true)
		f.wantOffset(true, 99, kafka.ErrNone)
	})
}

// Retention must not delete expired records at or after the first record of an open transaction.
func TestTransactions_Retention(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startStored(t, 1, "retention.ms", "10000", "segment.ms", "5000", "file.delete.delay.ms", "0")
		p, other := f.producer("slow", kgo.TransactionTimeout(10*time.Minute)), f.producer("fast")
		other.put("a=1")
		other.mustEnd(kgo.TryCommit)
		<-time.After(15 * time.Second)
		p.put("b=1")
		other.put("c=1")
		other.mustEnd(kgo.TryCommit)
		f.wantStored("b=1 c=1 |")
		p.mustEnd(kgo.TryCommit)
		f.within(time.Minute, "retention deletes everything", func() bool {
			starts, err := kadm.NewClient(f.admin).ListStartOffsets(t.Context(), "orders")
			return err == nil && starts["orders"][0].Offset == 6
		})
	})
}

// damageMarker writes an aborted and a committed transaction to a closed segment of "orders". It then stops the
// cluster, corrupts the abort marker on the brokers that `damaged` selects, deletes their files with the suffixes
// in `without`, and restarts the cluster.
func damageMarker(t *testing.T, damaged func(f *txnFlock) []*box, without ...string) *txnFlock {
	f := startStored(t, 1, "segment.ms", "5000")
	p := f.producer("shop")
	p.open("aborted", "orders")
	p.mustEnd(kgo.TryAbort)
	p.commit("first", "orders")
	<-time.After(15 * time.Second)
	p.commit("second", "orders")
	<-time.After(10 * time.Second) // otherwise the coordinator resends the last marker after its restart
	boxes := damaged(f)
	f.stopAll()
	for _, b := range boxes {
		segment := path.Join(dataDir, b.files("orders-0", ".log")[0])
		file, err := b.ground.Disk.OpenFile(segment, 0)
		if err != nil {
			t.Fatal(err)
		}
		head := make([]byte, record.HeaderSize)
		_, err = file.ReadAt(head, 0)
		h, parseErr := record.ParseHeader(head)
		err = errors.Join(err, parseErr, file.Close(), b.ground.Disk.FlipBit(segment, int64(h.Size()+70)))
		for _, suffix := range without {
			for _, name := range b.files("orders-0", suffix) {
				err = errors.Join(err, b.ground.Disk.Remove(path.Join(dataDir, name)))
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	f.startAll()
	<-time.After(30 * time.Second)
	return f
}

// Two replicas have lost their index files, and have a corrupt abort marker. They must repair the marker from the
// third replica, and consumers must continue.
func TestTransactions_MarkerIsRepaired(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := damageMarker(t, func(f *txnFlock) []*box {
			leader := f.leader(f.admin, "orders", 0)
			return []*box{leader, f.boxes[int(leader.id)%3]}
		}, ".window", ".transactions")
		f.wantCommitted([]string{"first", "second"}, "orders")
		f.wantStored("=aborted | =first | =second |")
	})
}

// The abort marker is corrupt on every replica. The leader must write it again, from its transaction index or as
// the operator decides, and the followers must copy it.
func TestTransactions_MarkerIsGivenUp(t *testing.T) {
	for name, without := range map[string][]string{"with the index": nil, "without it": {".window", ".transactions"}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				f := damageMarker(t, func(f *txnFlock) []*box { return f.boxes }, without...)
				leader := int32(f.leader(f.admin, "orders", 0).id)
				answer := goOn(t, f.admin, leader, "burnt", true)
				if without != nil {
					code := fmt.Sprint(int16(kafka.ErrInvalidTxnState))
					if !strings.HasPrefix(answer, code) || !strings.Contains(answer, "--undecided abort") {
						t.Fatalf("nobody has decided, and the leader says: %s", answer)
					}
					if stable, high := f.ends("orders"); stable != 0 {
						t.Errorf("the last stable offset is %d of %d, behind the damaged marker", stable, high)
					}
					answer = goOnAborting(t, f.admin, leader)
				}
				if answer != "0 offset 1" {
					t.Fatalf("the leader says: %s", answer)
				}
				f.wantCommitted([]string{"first", "second"}, "orders")
				f.wantStored("=aborted | =first | =second |")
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
