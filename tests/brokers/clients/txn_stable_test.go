package clients_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// served is one replica's response to a read_committed fetch from offset 0.
type served struct {
	code              kafka.ErrorCode
	stable, high, end int64 // end is the offset after the last returned batch
	aborted           int
}

// servedBy fetches with read_committed from broker b, a leader or a follower, like a consumer with a rack id.
func servedBy(f *fixture.TxnCluster, b *brokertest.Broker, id kadm.TopicID, topic string) (s served) {
	f.T.Helper()
	q, in := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	in.PartitionMaxBytes = 1 << 20
	q.IsolationLevel, q.Rack, q.MaxBytes, q.SessionEpoch = 1, "here", 1<<20, -1
	q.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{in}}}
	answer, err := f.Admin.Broker(int(b.ID)).Request(f.T.Context(), q)
	if err != nil {
		f.T.Fatalf("fetch from broker %d: %v", b.ID, err)
	}
	p := answer.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	s = served{code: kafka.ErrorCode(p.ErrorCode), stable: p.LastStableOffset, high: p.HighWatermark, aborted: len(p.AbortedTransactions)}
	for rest := p.RecordBatches; len(rest) > 0; {
		h, err := record.ParseHeader(rest)
		if err != nil {
			f.T.Fatal(err)
		}
		s.end, rest = int64(h.End()), rest[h.Size():]
	}
	return s
}

// A follower with a slow disk keeps an abort marker above the high watermark. The leader and the other follower
// have the marker, but must serve nothing of its transaction, even after that other follower becomes leader.
func TestTransactions_AMarkerCountsOnceItIsCommitted(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		f := fixture.NewTxnCluster(t, version, 4)
		f.Start()
		p := f.Producer("shop", kgo.TransactionTimeout(time.Minute))
		if _, _, err := p.ProducerID(t.Context()); err != nil {
			t.Fatal(err)
		}
		m, err := brokertest.Metadata(f.Admin, kafka.TransactionsTopic)
		if err != nil {
			t.Fatal(err)
		}
		ids := m.Topics[kafka.TransactionsTopic].Partitions[0].Replicas
		leader, next := f.Brokers[ids[1]-1], f.Brokers[ids[2]-1]
		slow := f.Brokers[slices.IndexFunc(f.Brokers, func(b *brokertest.Broker) bool { return !slices.Contains(ids, int32(b.ID)) })]
		f.CreateOn(f.Admin, "a", 1, "2", int32(leader.ID), int32(next.ID), int32(slow.ID))
		p.Commit("1", "a")
		p.Open("aborted", "a")
		if m, err = brokertest.Metadata(f.Admin, "a"); err != nil {
			t.Fatal(err)
		}
		wantServed := func(want served, boxes ...*brokertest.Broker) {
			t.Helper()
			<-time.After(100 * time.Millisecond) // until the followers learn the high watermark
			for _, b := range boxes {
				if got := servedBy(f, b, m.Topics["a"].ID, "a"); got != want {
					t.Errorf("broker %d serves %+v, want %+v", b.ID, got, want)
				}
			}
		}
		wantServed(served{stable: 2, high: 3, end: 2}, leader, next, slow)

		slow.Env.Disk.SetLatency(slow.Env.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpWrite && name == brokertest.DataDir+"/holdfast.journal" {
				return 3 * time.Second
			}
			return 0
		})
		p.MustEnd(kgo.TryAbort)
		wantServed(served{stable: 2, high: 3, end: 2}, leader, next, slow)
		leader.Kill(1)
		polling.Within(2*time.Second).Until(f.T, "the follower leads", func() bool { return f.Leader(f.Admin, "a", 0) == next })
		wantServed(served{stable: 2, high: 3, end: 2}, next, slow)

		slow.Env.Disk.SetLatency(slow.Env.Clock, nil)
		polling.Within(20*time.Second).Until(f.T, "the transaction completes", func() bool {
			return f.Describe("shop").State == "CompleteAbort"
		})
		wantServed(served{stable: 5, high: 5, end: 5, aborted: 1}, next, slow) // the old and the new leader each wrote a marker
		f.WantCommitted([]string{"1"}, "a")
	})
}

// After a power cut, the only replica has an aborted record but not its marker. The producer's next transaction
// must not commit that record. Nothing proves the outcome after that, so an operator must decide.
func TestTransactions_APowerCutTakesAMarkerFromThePageCache(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		f := fixture.NewTxnCluster(t, version, 1)
		f.Start()
		mode := "page-cache"
		if _, err := kadm.NewClient(f.Admin).CreateTopic(t.Context(), 1, 1, map[string]*string{"durability": &mode}, "a"); err != nil {
			t.Fatal(err)
		}
		p, b := f.Producer("shop", kgo.TransactionTimeout(5*time.Minute)), f.Brokers[0]
		p.Open("aborted", "a")
		d := f.Describe("shop")
		if err := b.Stop(); err != nil { // a clean stop fsyncs the record
			t.Fatal(err)
		}
		f.StartAll()
		polling.Within(5*time.Second).Until(f.T, "the coordinator has loaded", func() bool {
			all, err := kadm.NewClient(f.Admin).DescribeTransactions(t.Context(), "shop")
			return err == nil && all["shop"].State == "Ongoing"
		})
		p.MustEnd(kgo.TryAbort)
		f.WantCommitted(nil, "a")
		<-time.After(5 * time.Second) // until the coordinator records the transaction as complete
		next := *b.Env
		next.Disk = b.Env.Disk.CrashWith(vfs.CrashOptions{Kind: vfs.CrashDrop})
		next.FS, next.Rand = next.Disk, env.NewSeededRand(1)
		b.End(&next)
		f.StartAll()
		polling.Within(5*time.Second).Until(f.T, "the transaction is open again", func() bool {
			stable, high := f.Ends("a")
			return stable == 0 && high == 1
		})
		if err := p.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		p.Produce(t.Context(), &kgo.Record{Topic: "a", Value: []byte("waits")}, nil)
		polling.Within(5*time.Second).Until(f.T, "the coordinator goes on", func() bool { return f.Describe("shop").State == "Ongoing" })
		<-time.After(100 * time.Millisecond)
		p.Close()
		wantOpen(f, "a")
		wantRefusal(f, operatorEnds(f, b, d, "a", false), "")
		f.Producer("shop").Commit("2", "a")
		f.WantCommitted([]string{"2"}, "a")
	})
}

// A transactional batch must be refused if its request has no transactional id.
func TestTransactions_NoBatchWithoutAnID(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1)
		r.MustStart()
		defer func() { _ = r.Stop() }() // errors of the stop do not matter here
		c := r.Client()
		defer c.Close()
		r.CreateTopic(c, "t", 1)
		m, err := brokertest.Metadata(c, "t")
		if err != nil {
			t.Fatal(err)
		}
		b := record.NewBuilder(record.Options{Transactional: true, Producer: &record.Producer{ID: 1}})
		b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, nil)
		batch, _ := b.Build(nil) // Build cannot fail without compression
		q := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 5000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "t", TopicID: m.Topics["t"].ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
		got := kafka.ErrorCode(brokertest.Request[*kmsg.ProduceResponse](t, c, q).Topics[0].Partitions[0].ErrorCode)
		if want := kafka.ErrTransactionalIDAuthorizationFailed; got != want {
			t.Errorf("%v, want %v", got, want)
		}
		if _, end := brokertest.LogBounds(r.T, c, "t"); end != 0 {
			t.Errorf("the log ends at %d", end)
		}
	})
}
