package partition_test

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
	"holdfast/internal/storage/producer"
)

// txnOf returns transaction number n of producer 7, with transaction version 1.
func txnOf(n int64) producer.Txn { return producer.Txn{Producer: 7, Number: n, Version: 1} }

func (n *node) txns() partition.Transactions { return n.Partition.Transactions() }

// claim returns the verification for a batch of transaction x, completed if the partition requires one.
func (n *node) claim(x producer.Txn) *producer.Verification {
	n.c.t.Helper()
	claim, verify, code := n.txns().Begin("id", x.Producer, x.Epoch)
	if code != kafka.ErrNone {
		n.c.t.Fatalf("%s begins no verification: %v", n.name, code)
	}
	if verify {
		claim.Txn = x
	}
	return &claim
}

// request returns an append request with one transactional record. It has acks=0, but waits for the ISR like every
// transactional write.
func (n *node) request(claim *producer.Verification, sequence kafka.Sequence, value string) partition.AppendRequest {
	n.c.t.Helper()
	b := record.NewBuilder(record.Options{Transactional: true,
		Producer: &record.Producer{ID: claim.Txn.Producer, Epoch: claim.Txn.Epoch, BaseSequence: sequence}})
	b.Append(kafka.Timestamp(1000), nil, []byte(value))
	data, err := b.Build(nil)
	n.c.must(err)
	return partition.AppendRequest{Records: data, Claim: claim, Waiter: purgatory.New(1, func() {})}
}

func (n *node) offer(r partition.AppendRequest) *write {
	return &write{AppendResult: n.Append(r), n: n, waiter: r.Waiter}
}

func (n *node) produceIn(x producer.Txn, sequence kafka.Sequence, value string) *write {
	n.c.t.Helper()
	return n.offer(n.request(n.claim(x), sequence, value))
}

// end writes the marker of transaction x in the current leader epoch.
func (n *node) end(x producer.Txn, commit bool) *write {
	w := &write{n: n, waiter: purgatory.New(1, func() {})}
	e := n.txns().End(producer.Marker{Txn: x, MarkerEpoch: x.Epoch, Commit: commit, LeaderEpoch: n.c.epoch}, w.waiter)
	w.Code, w.Receipt, w.Waiting = e.Code, e.Receipt, e.Waiting
	return w
}

func (n *node) wantStable(want kafka.Offset) {
	n.c.t.Helper()
	if o := n.Offsets(); o.LastStable != want {
		n.c.t.Errorf("%s has the last stable offset %d below the high watermark %d, want %d", n.name, o.LastStable, o.HighWatermark, want)
	}
}

// wantCommitted reads from offset 0 with read_committed, and checks the end offset and the aborted transactions.
func (n *node) wantCommitted(end kafka.Offset, aborted ...log.Aborted) {
	n.c.t.Helper()
	r := n.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{MaxBytes: 1 << 20,
		CurrentEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}, Committed: true, FromFollower: true})
	if r.Range.Source != nil {
		r.Range.Source.Release()
	}
	if r.Code != kafka.ErrNone || r.Range.End != end || !slices.Equal(r.Aborted, aborted) {
		n.c.t.Errorf("%s serves up to %d with the aborted %v (%v), want %d and %v", n.name, r.Range.End, r.Aborted, r.Code, end, aborted)
	}
}

// remake replaces the Partition of a node that has no role yet, keeping its log.
func (n *node) remake(storage partition.Storage, faults partition.Faults) {
	n.Partition = partition.New(partition.Options{Topic: "t", ID: topicID, Self: n.id, Log: n.Log(), Storage: storage,
		Clock: n.c.clock, Config: &n.c.settings, Faults: faults, FullFollowers: &n.c.fullFollowers})
}

// verdict is a tester that keeps the first finding and ends the world with it.
type verdict struct {
	*testing.T
	found    string
	cleanups []func()
}

// Cleanup implements tester. A world's disks are in memory and go with it.
func (v *verdict) Cleanup(f func()) { v.cleanups = append(v.cleanups, f) }

type ended struct{}

func (v *verdict) Errorf(format string, args ...any) { v.end(fmt.Sprintf(format, args...)) }
func (v *verdict) Fatalf(format string, args ...any) { v.end(fmt.Sprintf(format, args...)) }
func (v *verdict) Fatal(args ...any)                 { v.end(fmt.Sprint(args...)) }
func (v *verdict) end(what string) {
	v.found = what
	panic(ended{})
}

// findingOf runs `world` until its first failure, and returns the failure message, or "" if there is none.
func findingOf(t *testing.T, world func(tester)) (found string) {
	v := &verdict{T: t}
	defer func() {
		if x := recover(); x != nil && x != (ended{}) {
			panic(x)
		}
		for _, cleanup := range v.cleanups {
			cleanup()
		}
		found = v.found
	}()
	world(v)
	return ""
}

// refuting checks that a scenario passes without planted faults, and fails with each of `faults`.
func refuting(t *testing.T, scenario func(tester, partition.Faults), faults ...partition.Faults) {
	scenario(t, partition.Faults{})
	for _, f := range faults {
		if findingOf(t, func(v tester) { scenario(v, f) }) == "" {
			t.Errorf("the scenario passes with %+v", f)
		}
	}
}

// openTxn returns replicas A and B with an open transaction at offset 1, between two plain records. All three
// records are below the high watermark.
func openTxn(t tester, faults partition.Faults) (c *cluster, a, b *node) {
	c = newCluster(t, "AB", 1)
	a, b = c.nodes[0], c.nodes[1]
	a.remake(a.gate, faults)
	c.elect(a, a, b)
	a.produce("before")
	w := a.produceIn(txnOf(1), 0, "in")
	w.want(waits)
	a.produce("after")
	c.catchUp(b)
	w.want(kafka.ErrNone)
	return c, a, b
}

func TestTransaction_IsReadOnlyBehindItsCommittedMarker(t *testing.T) {
	refuting(t, readBehindMarker, partition.Faults{AwaitsHighWatermark: true})
}

func readBehindMarker(t tester, faults partition.Faults) {
	c, a, b := openTxn(t, faults)
	reader := purgatory.New(1, func() {})
	if !a.Await(partition.Await{From: 1, Replica: kafka.NoBroker, Committed: true}, reader) {
		t.Errorf("a reader at the last stable offset cannot wait")
	}
	marker := a.end(txnOf(1), false)
	b.fetch()
	for _, n := range c.nodes {
		n.wantStable(1)
		n.wantCommitted(1)
	}
	marker.want(waits)
	again := a.end(txnOf(1), false)
	again.want(waits)
	c.catchUp(b)
	marker.want(kafka.ErrNone)
	again.want(kafka.ErrNone)
	for _, n := range c.nodes {
		n.wantHigh(4)
		n.wantCommitted(4, log.Aborted{Producer: 7, First: 1})
	}
	if !reader.Done() {
		t.Errorf("the reader still waits")
	}
}

func TestTransaction_ANewLeaderDoesNotTrustAMarkerAboveItsHighWatermark(t *testing.T) {
	c, a, b := openTxn(t, partition.Faults{})
	marker := a.end(txnOf(1), true)
	b.fetch()
	b.flush()
	b.kill()
	b.start()
	c.elect(b)
	marker.want(kafka.ErrNotLeaderOrFollower)
	if o := b.Offsets(); o.LastStable > 1 || o.LogEnd != 4 {
		t.Errorf("the new leader has %+v", o)
	}
	old := producer.Marker{Txn: txnOf(1), Commit: true, LeaderEpoch: c.epoch - 1}
	if e := b.txns().End(old, nil); e.Code != kafka.ErrFencedLeaderEpoch {
		t.Errorf("a marker for the last leader epoch: %+v", e)
	}
	marker = b.end(txnOf(1), true)
	marker.want(waits)
	c.catchUp(a)
	marker.want(kafka.ErrNone)
	b.wantCommitted(5)
}

func TestTransaction_AClaimEndsWithAMarkerAndWithTheLeaderEpoch(t *testing.T) {
	c, a, _ := openTxn(t, partition.Faults{})
	if _, verify, _ := a.txns().Begin("id", 7, 0); verify {
		t.Errorf("the second batch of a transaction is verified")
	}
	late := a.request(a.claim(txnOf(1)), 1, "late")
	a.end(txnOf(1), false)
	a.offer(late).want(kafka.ErrInvalidTxnState)
	a.produceIn(txnOf(2), 0, "in").want(kafka.ErrOutOfOrderSequenceNumber) // this sequence is already stored, as aborted
	a.produceIn(txnOf(2), 1, "next").want(waits)
	retry := a.request(a.claim(txnOf(2)), 1, "next")
	c.elect(a)
	a.offer(retry).want(kafka.ErrConcurrentTransactions)
	if w := a.produceIn(txnOf(2), 1, "next"); w.Code != kafka.ErrNone || w.Receipt.Base != 4 {
		t.Errorf("the retry, verified again: %+v", w.AppendResult)
	}
	bare := a.request(a.claim(txnOf(2)), 2, "without a claim")
	bare.Claim = nil
	a.offer(bare).want(kafka.ErrTransactionalIDAuthorizationFailed)
}

func TestTransaction_TheBrokersOwnBatchesHaveNoSequences(t *testing.T) {
	c, a, _ := openTxn(t, partition.Faults{})
	for want := range kafka.Offset(2) {
		r := a.request(a.claim(txnOf(1)), 0, "in")
		r.Internal = &producer.Internal{Epoch: c.epoch}
		if w := a.offer(r); w.Code != kafka.ErrNone || w.Receipt.Base != 3+want {
			t.Errorf("batch %d: %+v", want, w.AppendResult)
		}
	}
}

func TestTransaction_HoldsATrimBack(t *testing.T) {
	refuting(t, trimIntoTransaction, partition.Faults{TrimsOpen: true})
}

func trimIntoTransaction(t tester, faults partition.Faults) {
	c, a, b := openTxn(t, faults)
	if _, code := a.Trim(2, permit.Released{}); code != kafka.ErrRequestTimedOut || a.Log().Start() != 0 {
		t.Errorf("a trim into the transaction: %v, and the log starts at %d", code, a.Log().Start())
	}
	if start, code := a.DeleteRecords(kafka.NoOffset); start != 1 || code != kafka.ErrNone {
		t.Errorf("a trim of everything: to %d, %v", start, code)
	}
	a.end(txnOf(1), true)
	if _, code := a.Trim(2, permit.Released{}); code != kafka.ErrRequestTimedOut {
		t.Errorf("a trim before the marker is committed: %v", code)
	}
	c.catchUp(b)
	if start, code := a.DeleteRecords(2); start != 2 || code != kafka.ErrNone {
		t.Errorf("a trim after the transaction: to %d, %v", start, code)
	}
}

// lowDisk is a data directory whose free space is given in sixteenths of its reserve.
type lowDisk struct {
	*gate
	sixteenths int64
}

func (s *lowDisk) Full() bool { return s.sixteenths < 16 }

func (s *lowDisk) Space() (free, total int64) { return s.Wanted() / 5 * 4 * s.sixteenths / 16, 1 << 40 }

func TestTransaction_EndsOnAFullDisk(t *testing.T) {
	refuting(t, endOnAFullDisk, partition.Faults{MarkersNeedSpace: true}, partition.Faults{CopiesNeedSpace: true})
}

func endOnAFullDisk(t tester, faults partition.Faults) {
	c := newCluster(t, "AB", 2)
	a, b := c.nodes[0], c.nodes[1]
	var disks []*lowDisk
	for _, n := range c.nodes {
		disks = append(disks, &lowDisk{n.gate, 16})
		n.remake(disks[len(disks)-1], faults)
	}
	c.elect(a, a, b)
	a.produce("plain")
	disks[1].sixteenths = 13
	if err := b.ask().arrive(); err == nil {
		t.Errorf("a follower copies a plain topic into its reserve")
	}
	a.produceIn(txnOf(1), 0, "in")
	disks[0].sixteenths = 7
	a.end(txnOf(1), false).want(kafka.ErrNotEnoughReplicas)
	disks[0].sixteenths = 13
	a.produceIn(txnOf(1), 1, "more").want(kafka.ErrNotEnoughReplicas)
	marker := a.end(txnOf(1), false)
	c.catchUp(b)
	marker.want(kafka.ErrNone)
	a.end(txnOf(2), false)
	disks[1].sixteenths = 7
	if err := b.ask().arrive(); err == nil {
		t.Errorf("a follower copies past half of its reserve")
	}
}

func TestTransaction_ThatACutLogShowsAsOpenIsInDoubt(t *testing.T) {
	c, a, b := openTxn(t, partition.Faults{})
	c.elect(a)
	c.forced = c.epoch + 1
	c.elect(a)
	other := producer.Txn{Producer: 8, Number: 1, Version: 1}
	a.produceIn(other, 0, "since")
	c.catchUp(b)
	b.kill()
	b.start()
	c.elect(b)
	open := b.txns().Open()
	if len(open) != 2 || open[0].First != 1 || open[0].Doubt != producer.DoubtTruncated || open[1].Doubt != "" {
		t.Fatalf("the next leader, after a restart, has %+v", open)
	}
	b.txns().MarkInDoubt(7, 1, "")
	b.produceIn(txnOf(2), 1, "joins").want(kafka.ErrConcurrentTransactions)
	b.end(txnOf(2), true).want(kafka.ErrConcurrentTransactions)
	if e := b.txns().Resolve(8, open[1].First, true, nil); e.Code != kafka.ErrInvalidTxnState {
		t.Errorf("resolving a transaction that is not in doubt: %+v", e)
	}
	if e := b.txns().Resolve(7, 1, false, nil); !e.Written {
		t.Fatalf("resolving it: %+v", e)
	}
	b.end(txnOf(2), true)
	c.catchUp(a)
	b.wantCommitted(3, log.Aborted{Producer: 7, First: 1})
}

// A new replica starts at the log start offset, which Kafka Streams advances to the last marker in its repartition
// topics. The producer's sequence must continue on such a replica.
func TestTransaction_ASequenceGoesOnWhereOnlyAMarkerIsLeft(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a)
	a.produceIn(txnOf(1), 0, "one")
	a.end(txnOf(1), true)
	a.flush()
	if _, code := a.DeleteRecords(1); code != kafka.ErrNone {
		t.Fatal(code)
	}
	a.ExpireProducers(1<<60, 0) // The new replica inherits nothing.
	c.catchUp(b)
	c.elect(b, b)
	next := b.request(b.claim(txnOf(2)), 1, "two")
	next.Earlier.Unanswered = producer.SomeUnanswered
	b.offer(next).want(kafka.ErrNotLeaderOrFollower)
	next.Earlier = producer.Earlier{}
	b.offer(next).want(waits)
	gap := b.request(b.claim(txnOf(2)), 3, "four")
	b.offer(gap).want(kafka.ErrOutOfOrderSequenceNumber)
}
