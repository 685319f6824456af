package brokers_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/protocol/kafka"
)

// txnFlock is a cluster with one transaction coordinator, and clients of one transaction version.
type txnFlock struct {
	*flock
	admin   *kgo.Client
	version int
}

// inBothVersions runs a test for each transaction version.
func inBothVersions(t *testing.T, test func(t *testing.T, version int)) {
	for _, version := range []int{1, 2} {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			bubble(t, func(t *testing.T) { test(t, version) })
		})
	}
}

// newTxnFlock makes one that is not started yet.
func newTxnFlock(t *testing.T, version, brokers int, settings ...string) *txnFlock {
	settings = append(settings, "transaction.state.log.num.partitions", "1", "offsets.topic.num.partitions", "1")
	return &txnFlock{flock: newFlock(t, uint64(3200+version), brokers, settings...), version: version}
}

// startTxnFlock starts three brokers with the topics a and b, which brokers 1 and 2 lead.
func startTxnFlock(t *testing.T, version int, settings ...string) *txnFlock {
	f := newTxnFlock(t, version, 3, settings...)
	f.begin()
	f.createOn(f.admin, "a", 1, "2", 1, 2, 3)
	f.createOn(f.admin, "b", 1, "2", 2, 3, 1)
	return f
}

// begin starts the brokers, until the end of the test.
func (f *txnFlock) begin() {
	f.startAll()
	f.t.Cleanup(f.stopAll)
	f.admin = f.client()
	f.t.Cleanup(f.admin.Close)
}

// txnProducer is a real client with a transactional id.
type txnProducer struct {
	*kgo.Client
	t  *testing.T
	id string
}

func (f *txnFlock) producer(id string, opts ...kgo.Opt) *txnProducer {
	if f.version == 1 {
		opts = append(opts, kgo.MaxVersions(kversion.V3_6_0()))
	}
	p := &txnProducer{Client: f.client(append(opts, kgo.TransactionalID(id), kgo.ProducerLinger(0))...), t: f.t, id: id}
	f.t.Cleanup(p.Close)
	return p
}

// send writes a value to each of the topics.
func (p *txnProducer) send(value string, topics ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var records []*kgo.Record
	for _, topic := range topics {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(value)})
	}
	return p.ProduceSync(ctx, records...).FirstErr()
}

// open begins a transaction with a value in each of the topics.
func (p *txnProducer) open(value string, topics ...string) {
	p.t.Helper()
	if err := errors.Join(p.BeginTransaction(), p.send(value, topics...)); err != nil {
		p.t.Fatalf("%s writes %s: %v", p.id, value, err)
	}
}

func (p *txnProducer) end(result kgo.TransactionEndTry) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return p.EndTransaction(ctx, result)
}

func (p *txnProducer) mustEnd(result kgo.TransactionEndTry) {
	p.t.Helper()
	if err := p.end(result); err != nil {
		p.t.Fatalf("%s ends its transaction (commit: %v): %v", p.id, result, err)
	}
}

// commit is one whole transaction.
func (p *txnProducer) commit(value string, topics ...string) {
	p.t.Helper()
	p.open(value, topics...)
	p.mustEnd(kgo.TryCommit)
}

// ends are the last stable offset and the high watermark of a topic's partition, -1 while it has no leader.
func (f *txnFlock) ends(topic string) (stable, high int64) {
	at := func(list kadm.ListedOffsets, err error) int64 {
		if o, ok := list.Lookup(topic, 0); ok && err == nil && o.Err == nil {
			return o.Offset
		}
		return -1
	}
	adm := kadm.NewClient(f.admin)
	return at(adm.ListCommittedOffsets(f.t.Context(), topic)), at(adm.ListEndOffsets(f.t.Context(), topic))
}

// within demands that something becomes true in time.
func (f *txnFlock) within(limit time.Duration, what string, done func() bool) {
	f.t.Helper()
	for began := time.Now(); !done(); <-time.After(limit / 100) {
		if time.Since(began) > limit {
			f.t.Fatalf("not within %v: %s", limit, what)
		}
	}
}

// wantCommitted waits until no transaction is open in the topics, and compares what a read_committed consumer gets of each.
func (f *txnFlock) wantCommitted(want []string, topics ...string) {
	f.t.Helper()
	for _, topic := range topics {
		var stable, high int64
		f.within(20*time.Second, "every transaction in "+topic+" ends", func() bool {
			stable, high = f.ends(topic)
			return stable == high && high >= 0
		})
		if got := f.committedBelow(topic, high); !slices.Equal(got, want) {
			f.t.Fatalf("%s has committed %q, want %q", topic, got, want)
		}
	}
}

func (f *txnFlock) committedBelow(topic string, end int64) (got []string) {
	f.t.Helper()
	c := f.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for next := int64(0); next < end; {
		fetches := c.PollFetches(ctx)
		if ctx.Err() != nil {
			f.t.Fatalf("%s is read up to %d of %d: %q", topic, next, end, got)
		}
		for r := range fetches.RecordsAll() {
			if next = r.Offset + 1; !r.Attrs.IsControl() {
				got = append(got, string(r.Value))
			}
		}
	}
	return got
}

func (f *txnFlock) describe(id string) kadm.DescribedTransaction {
	f.t.Helper()
	all, err := kadm.NewClient(f.admin).DescribeTransactions(f.t.Context(), id)
	if err != nil || all[id].Err != nil {
		f.t.Fatalf("describe %s: %v, %v", id, err, all[id].Err)
	}
	return all[id]
}

func (f *txnFlock) coordinator() *box { return f.leader(f.admin, kafka.TransactionsTopic, 0) }

// TestTransactions_CommitAndAbort: readers get the committed records of both topics, and stop at an open transaction.
func TestTransactions_CommitAndAbort(t *testing.T) {
	inBothVersions(t, func(t *testing.T, version int) {
		f := startTxnFlock(t, version)
		p := f.producer("shop")
		p.commit("1", "a", "b")
		first := f.describe("shop").ProducerEpoch
		p.open("2", "a", "b")
		if stable, high := f.ends("a"); stable != 2 || high != 3 {
			t.Errorf("with an open transaction at 2 the last stable offset is %d, and the high watermark %d", stable, high)
		}
		if d := f.describe("shop"); d.State != "Ongoing" || len(d.Topics) != 2 {
			t.Errorf("the open transaction is described as %+v", d)
		}
		p.mustEnd(kgo.TryAbort)
		p.commit("3", "a", "b")
		f.wantCommitted([]string{"1", "3"}, "a", "b")
		if last := f.describe("shop").ProducerEpoch; (last > first) != (version == 2) {
			t.Errorf("the epoch went from %d to %d", first, last)
		}
		listed, err := kadm.NewClient(f.admin).ListTransactions(t.Context(), nil, []string{"CompleteCommit"})
		if err != nil || !slices.Equal(listed.TransactionalIDs(), []string{"shop"}) {
			t.Errorf("listed: %v, %v", listed, err)
		}
		m, err := metadata(f.admin, kafka.TransactionsTopic)
		if err != nil || len(m.Topics[kafka.TransactionsTopic].Partitions[0].Replicas) != 3 {
			t.Errorf("the internal topic: %+v, %v", m.Topics, err)
		}
	})
}
