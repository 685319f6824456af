package brokers_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// served is one replica's response to a read_committed fetch from offset 0.
type served struct {
	code              kafka.ErrorCode
	stable, high, end int64 // end is the offset after the last returned batch
	aborted           int
}

// servedBy fetches with read_committed from broker b, a leader or a follower, like a consumer with a rack id.
func (f *txnFlock) servedBy(b *box, id kadm.TopicID, topic string) (s served) {
	f.t.Helper()
	q, in := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	in.PartitionMaxBytes = 1 << 20
	q.IsolationLevel, q.Rack, q.MaxBytes, q.SessionEpoch = 1, "here", 1<<20, -1
	q.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{in}}}
	answer, err := f.admin.Broker(int(b.id)).Request(f.t.Context(), q)
	if err != nil {
		f.t.Fatalf("fetch from broker %d: %v", b.id, err)
	}
	p := answer.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	s = served{code: kafka.ErrorCode(p.ErrorCode), stable: p.LastStableOffset, high: p.HighWatermark, aborted: len(p.AbortedTransactions)}
	for rest := p.RecordBatches; len(rest) > 0; {
		h, err := record.ParseHeader(rest)
		if err != nil {
			f.t.Fatal(err)
		}
		s.end, rest = int64(h.End()), rest[h.Size():]
	}
	return s
}

// A follower with a slow disk keeps an abort marker above the high watermark. The leader and the other follower
// have the marker, but must serve nothing of its transaction, even after that other follower becomes leader.
func TestTransactions_AMarkerCountsOnceItIsCommitted(t *testing.T) {
	inBothVersions(t, func(t *testing.T, version int) {
		f := newTxnFlock(t, version, 4)
		f.begin()
		p := f.producer("shop", kgo.TransactionTimeout(time.Minute))
		if _, _, err := p.ProducerID(t.Context()); err != nil {
			t.Fatal(err)
		}
		m, err := metadata(f.admin, kafka.TransactionsTopic)
		if err != nil {
			t.Fatal(err)
		}
		ids := m.Topics[kafka.TransactionsTopic].Partitions[0].Replicas
		leader, next := f.boxes[ids[1]-1], f.boxes[ids[2]-1]
		slow := f.boxes[slices.IndexFunc(f.boxes, func(b *box) bool { return !slices.Contains(ids, int32(b.id)) })]
		f.createOn(f.admin, "a", 1, "2", int32(leader.id), int32(next.id), int32(slow.id))
		p.commit("1", "a")
		p.open("aborted", "a")
		if m, err = metadata(f.admin, "a"); err != nil {
			t.Fatal(err)
		}
		wantServed := func(want served, boxes ...*box) {
			t.Helper()
			<-time.After(100 * time.Millisecond) // until the followers learn the high watermark
			for _, b := range boxes {
				if got := f.servedBy(b, m.Topics["a"].ID, "a"); got != want {
					t.Errorf("broker %d serves %+v, want %+v", b.id, got, want)
				}
			}
		}
		wantServed(served{stable: 2, high: 3, end: 2}, leader, next, slow)

		slow.ground.Disk.SetLatency(slow.ground.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpWrite && name == dataDir+"/holdfast.journal" {
				return 3 * time.Second
			}
			return 0
		})
		p.mustEnd(kgo.TryAbort)
		wantServed(served{stable: 2, high: 3, end: 2}, leader, next, slow)
		leader.kill(1)
		f.within(2*time.Second, "the follower leads", func() bool { return f.leader(f.admin, "a", 0) == next })
		wantServed(served{stable: 2, high: 3, end: 2}, next, slow)

		slow.ground.Disk.SetLatency(slow.ground.Clock, nil)
		f.within(20*time.Second, "the transaction completes", func() bool { return f.describe("shop").State == "CompleteAbort" })
		wantServed(served{stable: 5, high: 5, end: 5, aborted: 1}, next, slow) // the old and the new leader each wrote a marker
		f.wantCommitted([]string{"1"}, "a")
	})
}

// After a power cut, the only replica has an aborted record but not its marker. The producer's next transaction
// must not commit that record. Nothing proves the outcome after that, so an operator must decide.
func TestTransactions_APowerCutTakesAMarkerFromThePageCache(t *testing.T) {
	inBothVersions(t, func(t *testing.T, version int) {
		f := newTxnFlock(t, version, 1)
		f.begin()
		mode := "page-cache"
		if _, err := kadm.NewClient(f.admin).CreateTopic(t.Context(), 1, 1, map[string]*string{"durability": &mode}, "a"); err != nil {
			t.Fatal(err)
		}
		p, b := f.producer("shop", kgo.TransactionTimeout(5*time.Minute)), f.boxes[0]
		p.open("aborted", "a")
		d := f.describe("shop")
		if err := b.stop(); err != nil { // a clean stop fsyncs the record
			t.Fatal(err)
		}
		f.startAll()
		f.within(5*time.Second, "the coordinator has loaded", func() bool {
			all, err := kadm.NewClient(f.admin).DescribeTransactions(t.Context(), "shop")
			return err == nil && all["shop"].State == "Ongoing"
		})
		p.mustEnd(kgo.TryAbort)
		f.wantCommitted(nil, "a")
		<-time.After(5 * time.Second) // until the coordinator records the transaction as complete
		next := *b.ground
		next.Disk = b.ground.Disk.CrashWith(vfs.CrashOptions{Kind: vfs.CrashDrop})
		next.FS, next.Rand = next.Disk, env.NewSeededRand(1)
		b.end(&next)
		f.startAll()
		f.within(5*time.Second, "the transaction is open again", func() bool {
			stable, high := f.ends("a")
			return stable == 0 && high == 1
		})
		if err := p.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		p.Produce(t.Context(), &kgo.Record{Topic: "a", Value: []byte("waits")}, nil)
		f.within(5*time.Second, "the coordinator goes on", func() bool { return f.describe("shop").State == "Ongoing" })
		<-time.After(100 * time.Millisecond)
		p.Close()
		f.wantOpen("a")
		f.wantRefusal(f.operatorEnds(b, d, "a", false), "")
		f.producer("shop").commit("2", "a")
		f.wantCommitted([]string{"2"}, "a")
	})
}

// A transactional batch must be refused below the feature level for transactions. The previous release would serve
// it to all consumers, and never end its transaction.
func TestTransactions_NoBatchBelowTheirLevel(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1)
		r.level = meta.LevelTransactions - 1
		r.mustStart()
		defer func() { _ = r.stop() }() // errors of the stop do not matter here
		c := r.client()
		defer c.Close()
		r.createTopic(c, "t", 1)
		m, err := metadata(c, "t")
		if err != nil {
			t.Fatal(err)
		}
		b := record.NewBuilder(record.Options{Transactional: true, Producer: &record.Producer{ID: 1}})
		b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, nil)
		batch, _ := b.Build(nil) // Build cannot fail without compression
		for id, want := range map[*string]kafka.ErrorCode{
			kmsg.StringPtr("shop"): kafka.ErrUnsupportedVersion, nil: kafka.ErrTransactionalIDAuthorizationFailed} {
			q := &kmsg.ProduceRequest{TransactionID: id, Acks: -1, TimeoutMillis: 5000, Topics: []kmsg.ProduceRequestTopic{
				{Topic: "t", TopicID: m.Topics["t"].ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
			if got := kafka.ErrorCode(request[*kmsg.ProduceResponse](t, c, q).Topics[0].Partitions[0].ErrorCode); got != want {
				t.Errorf("%v, want %v", got, want)
			}
		}
		if _, end := r.marks(c, "t"); end != 0 {
			t.Errorf("the log ends at %d", end)
		}
	})
}
