package brokers_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// txnFlock is a test cluster with one transaction coordinator, whose clients all use one transaction version.
type txnFlock struct {
	*flock
	admin   *kgo.Client
	version int
}

// inBothVersions runs a test for each transaction version.
func inBothVersions(t *testing.T, test func(t *testing.T, version int)) {
	inVersions(t, []int{1, 2}, test)
}

// inVersion runs a test with the given transaction version, or with both versions in a full-size run.
func inVersion(t *testing.T, version int, test func(t *testing.T, version int)) {
	inVersions(t, sizetest.Pick([]int{version}, []int{1, 2}), test)
}

func inVersions(t *testing.T, versions []int, test func(t *testing.T, version int)) {
	for _, version := range versions {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			bubble(t, func(t *testing.T) { test(t, version) })
		})
	}
}

// newTxnFlock creates a txnFlock without starting it.
func newTxnFlock(t *testing.T, version, brokers int, settings ...string) *txnFlock {
	settings = append(settings, "transaction.state.log.num.partitions", "1", "offsets.topic.num.partitions", "1")
	return &txnFlock{flock: newFlock(t, uint64(3200+version), brokers, settings...), version: version}
}

// startTxnFlock starts three brokers with the topics "a" and "b", led by brokers 1 and 2.
func startTxnFlock(t *testing.T, version int, settings ...string) *txnFlock {
	f := newTxnFlock(t, version, 3, settings...)
	f.begin()
	f.createOn(f.admin, "a", 1, "2", 1, 2, 3)
	f.createOn(f.admin, "b", 1, "2", 2, 3, 1)
	return f
}

// begin starts the brokers and the admin client, which run until the test ends.
func (f *txnFlock) begin() {
	f.startAll()
	f.t.Cleanup(f.stopAll)
	f.admin = f.client()
	f.t.Cleanup(f.admin.Close)
}

// txnProducer is a franz-go client with a transactional id.
type txnProducer struct {
	*kgo.Client
	t  *testing.T
	id string
	// adds records whether the client has sent AddPartitionsToTxn, which it must do exactly if wantsAdds is true
	// (transaction version 1).
	adds      *addsSent
	wantsAdds bool
}

// addsSent notes whether a client has sent AddPartitionsToTxn.
type addsSent struct{ atomic.Bool }

func (a *addsSent) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == kmsg.AddPartitionsToTxn {
		a.Store(true)
	}
}

func (f *txnFlock) producer(id string, opts ...kgo.Opt) *txnProducer {
	if f.version == 1 {
		opts = append(opts, kgo.MaxVersions(kversion.V3_6_0()))
	}
	p := &txnProducer{t: f.t, id: id, adds: new(addsSent), wantsAdds: f.version == 1}
	p.Client = f.client(append(opts, kgo.TransactionalID(id), kgo.ProducerLinger(0), kgo.WithHooks(p.adds))...)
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
	if p.adds.Load() != p.wantsAdds {
		p.t.Fatalf("%s uses the other transaction version", p.id)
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

// commit writes a value to each of the topics in a new transaction, and commits it.
func (p *txnProducer) commit(value string, topics ...string) {
	p.t.Helper()
	p.open(value, topics...)
	p.mustEnd(kgo.TryCommit)
}

// ends returns the last stable offset and the high watermark of the topic's partition 0, or -1 while it has no
// leader.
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

// within polls `done`, and fails the test unless it returns true within `limit`.
func (f *txnFlock) within(limit time.Duration, what string, done func() bool) {
	f.t.Helper()
	for began := time.Now(); !done(); <-time.After(limit / 100) {
		if time.Since(began) > limit {
			f.t.Fatalf("not within %v: %s", limit, what)
		}
	}
}

// wantCommitted waits until no transaction is open in the topics, and checks the values that a read_committed
// consumer gets from each.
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

func (f *txnFlock) moveCoordinator(to ...int32) {
	f.t.Helper()
	adm := kadm.NewClient(f.admin)
	f.move(adm, kafka.TransactionsTopic, to...)
	f.within(10*time.Second, "the coordinator moves", func() bool { return slices.Equal(f.replicas(adm, kafka.TransactionsTopic), to) })
}

// read_committed consumers must get only the committed records of both topics, and must stop at an open
// transaction.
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

// A new producer with the same transactional id must abort the old producer's open transaction, and so must the
// transaction timeout.
func TestTransactions_FencingAndTimeout(t *testing.T) {
	inBothVersions(t, func(t *testing.T, version int) {
		f := startTxnFlock(t, version)
		old := f.producer("shop")
		old.open("fenced", "a", "b")
		f.producer("shop").commit("1", "a", "b")
		if err := old.send("late", "a"); !isFenced(err) {
			t.Errorf("the old producer writes: %v", err)
		}
		if err := old.end(kgo.TryCommit); err == nil {
			t.Error("the old producer commits")
		}
		slow := f.producer("slow", kgo.TransactionTimeout(3*time.Second))
		slow.open("timed out", "a", "b")
		f.wantCommitted([]string{"1"}, "a", "b")
		if err := slow.end(kgo.TryCommit); !isFenced(err) {
			t.Errorf("a commit after the timeout: %v", err)
		}
		_, _, err := f.producer("greedy", kgo.TransactionTimeout(time.Hour)).ProducerID(t.Context())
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
	inVersion(t, 1, func(t *testing.T, version int) {
		f := startTxnFlock(t, version)
		p := f.producer("shop", kgo.TransactionTimeout(time.Minute))
		p.commit("first", "a", "b")
		want := []string{"first"}
		for _, b := range f.boxes {
			for _, other := range f.others(b) { // add latency, so that a commit's response arrives before its markers
				f.world.Network.SetLink(b.host, other, vnet.Link{Latency: 2 * time.Millisecond})
			}
		}
		for _, topic := range []string{kafka.TransactionsTopic, "a"} {
			for step := range 4 {
				victim, value := f.leader(f.admin, topic, 0), fmt.Sprint(topic, step)
				steps := []func() error{
					func() error { return errors.Join(p.BeginTransaction(), p.send(value, "a")) },
					func() error { return p.send(value, "b") },
					func() error { return p.end(kgo.TryCommit) },
				}
				cut := func() error {
					victim.powerCut(uint64(step))
					return nil
				}
				for _, do := range slices.Insert(steps, step, cut) {
					err := do()
					// franz-go fails permanently if its coordinator disappears from the metadata just before it
					// sends AddPartitionsToTxn.
					if version == 1 && err != nil && err.Error() == "unknown broker" {
						p = f.producer("shop", kgo.TransactionTimeout(time.Minute))
						p.commit(value, "a", "b")
						break
					}
					if err != nil {
						t.Fatalf("%s: %v", value, err)
					}
				}
				want = append(want, value)
				f.startAll()
				for _, topic := range []string{kafka.TransactionsTopic, "a", "b"} {
					f.awaitISR(f.admin, topic, 0, 3)
				}
			}
		}
		f.wantCommitted(want, "a", "b")
	})
}

// When the coordinator dies, one partition has its commit marker and the other partition has no leader. The
// transaction must be committed in both, and must not block other transactions.
func TestTransactions_ADecisionOutlivesItsCoordinator(t *testing.T) {
	inVersion(t, 2, func(t *testing.T, version int) {
		f := startTxnFlock(t, version)
		p := f.producer("shop")
		p.commit("1", "a")
		coordinator := f.coordinator()
		away := f.boxes[int(coordinator.id)%3]
		f.createOn(f.admin, "alone", 1, "1", int32(away.id))
		p.open("2", "a", "alone")
		away.kill(1)
		p.mustEnd(kgo.TryCommit)
		f.producer("other").commit("3", "a")
		f.wantCommitted([]string{"1", "2", "3"}, "a")
		d := f.describe("shop")
		if d.State != "PrepareCommit" || !slices.Equal(d.Topics.Topics(), []string{"alone"}) {
			t.Errorf("with one marker outstanding it is described as %+v", d)
		}
		f.wantRefusal(f.operatorEnds(coordinator, d, "alone", false), "commit is decided; markers are outstanding for alone-0")
		coordinator.powerCut(2)
		f.startAll()
		f.wantCommitted([]string{"2"}, "alone")
	})
}

// A topic is deleted and recreated during a transaction. Markers are addressed by topic id, so the new topic must
// get none, and the transaction must still end.
func TestTransactions_ATopicIsRecreated(t *testing.T) {
	inVersion(t, 2, func(t *testing.T, version int) {
		f := startTxnFlock(t, version)
		p := f.producer("shop")
		p.open("1", "a", "b")
		if _, err := kadm.NewClient(f.admin).DeleteTopic(t.Context(), "b"); err != nil {
			t.Fatal(err)
		}
		f.createOn(f.admin, "b", 1, "2", 2, 3, 1)
		p.mustEnd(kgo.TryCommit)
		f.within(5*time.Second, "the transaction completes", func() bool { return f.describe("shop").State == "CompleteCommit" })
		f.wantCommitted([]string{"1"}, "a")
		if _, high := f.ends("b"); high != 0 {
			t.Errorf("the new topic ends at %d", high)
		}
	})
}

// A transaction that is open when every disk fills up must still be able to commit.
func TestTransactions_EndOnAFullDisk(t *testing.T) {
	inVersion(t, 2, func(t *testing.T, version int) {
		f := newTxnFlock(t, version, 3)
		for _, b := range f.boxes {
			b.ground.Disk.SetCapacity(1 << 30)
		}
		f.begin()
		f.createOn(f.admin, "a", 1, "2", 1, 2, 3)
		p := f.producer("shop")
		p.open("1", "a")
		for _, b := range f.boxes {
			free, total, err := b.ground.Disk.Space(dataDir)
			if err != nil {
				t.Fatal(err)
			}
			used := total - free
			b.ground.Disk.SetCapacity(used + min(30<<20, used/7*15/16)) // slightly less than the reserve is free
		}
		<-time.After(2 * time.Second) // brokers check the free space once per second
		late := f.client(kgo.RecordDeliveryTimeout(time.Second), kgo.DisableIdempotentWrite())
		defer late.Close()
		if late.ProduceSync(t.Context(), &kgo.Record{Topic: "a"}).FirstErr() == nil {
			t.Fatal("the disks are not full")
		}
		p.mustEnd(kgo.TryCommit)
		f.wantCommitted([]string{"1"}, "a")
	})
}

// commitOffset adds a group's offset in topic "a" to the open transaction, as a client of the given transaction
// version does.
func (p *txnProducer) commitOffset(version int, group string, at int64) {
	p.t.Helper()
	id, epoch, err := p.ProducerID(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	if version == 1 {
		add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: p.id, ProducerID: id, ProducerEpoch: epoch, Group: group}
		if code := request[*kmsg.AddOffsetsToTxnResponse](p.t, p.Client, add).ErrorCode; code != 0 {
			p.t.Fatalf("add offsets: %v", kafka.ErrorCode(code))
		}
	}
	q := &kmsg.TxnOffsetCommitRequest{TransactionalID: p.id, ProducerID: id, ProducerEpoch: epoch, Group: group, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "a", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: at}}}}}
	if code := request[*kmsg.TxnOffsetCommitResponse](p.t, p.Client, q).Topics[0].Partitions[0].ErrorCode; code != 0 {
		p.t.Fatalf("commit offsets: %v", kafka.ErrorCode(code))
	}
}

// A round is the duration of one acknowledged write when only disk flushes take time. A transaction must take four
// rounds: for adding partitions, the data, the decision and the markers. Offsets add two more, and no step may
// sleep.
func TestTransactions_TakeFourRounds(t *testing.T) {
	inBothVersions(t, func(t *testing.T, version int) {
		f := startTxnFlock(t, version)
		p := f.producer("shop")
		plain := func() { p.commit("x", "a") }
		withOffsets := func() {
			p.open("x", "a")
			p.commitOffset(version, "workers", 1)
			p.mustEnd(kgo.TryCommit)
		}
		withOffsets()
		for _, b := range f.boxes {
			b.ground.Disk.SetLatency(b.ground.Clock, flushesTake(7*time.Millisecond))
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
		round := each(func() { f.produce(f.admin, "b", 0, 0, 1) })
		for want, do := range map[int]func(){4: plain, 6: withOffsets} {
			if got := float64(each(do)) / float64(round); got < float64(want)-0.5 || got > float64(want)+0.5 {
				t.Errorf("%.2f rounds of %v, want %d", got, round, want)
			}
		}
	})
}

func flushesTake(d time.Duration) func(vfs.Op, string, int) time.Duration {
	return func(op vfs.Op, name string, _ int) time.Duration {
		if op == vfs.OpWrite && name == dataDir+"/holdfast.journal" {
			return d
		}
		return 0
	}
}

// A follower's disk takes seconds to store one transaction's marker. Other transactions with the same coordinator
// and leader may wait for it only once, for the 100 ms within which a leader replies.
func TestTransactions_ASlowMarkerHoldsUpNoOther(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 4)
		f.begin()
		stuck, other := f.producer("stuck"), f.producer("other")
		if _, _, err := other.ProducerID(t.Context()); err != nil {
			t.Fatal(err)
		}
		f.moveCoordinator(1, 3)
		f.createOn(f.admin, "a", 1, "2", 2, 3)
		f.createOn(f.admin, "slow", 1, "2", 2, 4)
		other.commit("x", "a")
		stuck.open("1", "slow")
		f.boxes[3].ground.Disk.SetLatency(f.world.Clock, flushesTake(3*time.Second))
		stuck.mustEnd(kgo.TryCommit)
		began := time.Now()
		for range 5 {
			other.commit("x", "a")
		}
		if took, state := time.Since(began), f.describe("stuck").State; took > 150*time.Millisecond || state != "PrepareCommit" {
			t.Errorf("five transactions took %v beside one that is in %s", took, state)
		}
		f.wantCommitted([]string{"1"}, "slow")
	})
}
