package partition_test

// Goal: for any order of events, a read_committed consumer neither busy-loops nor misses a wake-up, no trim passes
// an open transaction, and a full disk does not keep a transaction open.
//
// Method: two replicas run in one goroutine. A seed chooses client batches, the broker's own batches, markers,
// flushes, fetches, trims, elections, kills, and how full each disk is. At the end both disks are full, and it must
// be possible to end all transactions and delete all records.

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
	"holdfast/internal/storage/producer"
	"holdfast/tests/harness/sizetest"
)

// Free disk space, in sixteenths of the reserve. Writing a transaction marker requires at least eight.
const (
	roomy, full, overfull int64 = 16, 13, 7
)

// The producer ids. The broker itself writes the batches of ownProducer, as it does for transactional offset
// commits.
const (
	clientProducer, ownProducer kafka.ProducerID = 7, 8
)

// txnMutant selects the faults to plant in the replicas or in their callers.
type txnMutant struct {
	partition.Faults
	ownLikeClients bool // check sequences of the broker's own batches, too
}

// modelRecord is the record at one offset. `producer` is 0 for a non-transactional record.
type modelRecord struct {
	producer kafka.ProducerID
	marker   bool
}

// txnProducer models a transactional producer together with its coordinator.
type txnProducer struct {
	txn    producer.Txn
	marker *write // the last marker sent; nil until the transaction is decided
}

// committedReader is a read_committed consumer of one replica.
type committedReader struct {
	from   kafka.Offset
	parked *purgatory.Waiter
}

type txnChaos struct {
	*cluster
	txnMutant
	dice    *rand.Rand
	disks   map[*node]*lowDisk
	readers map[*node]*committedReader
	parties []*txnProducer

	history   []modelRecord // the leader's log, from offset 0
	committed kafka.Offset  // the highest high watermark so far
	electable bool          // the follower's log is a prefix of `history`
	seen      map[string]int
}

func newTxnChaos(t tester, seed uint64, m txnMutant, seen map[string]int) *txnChaos {
	w := &txnChaos{cluster: newCluster(t, "AB", 2), txnMutant: m, dice: rand.New(rand.NewPCG(seed, 8)), seen: seen,
		disks: map[*node]*lowDisk{}, readers: map[*node]*committedReader{}}
	for _, id := range []kafka.ProducerID{clientProducer, ownProducer} {
		w.parties = append(w.parties, &txnProducer{txn: producer.Txn{Producer: id, Number: 1, Version: 1}})
	}
	for _, n := range w.nodes {
		w.equip(n)
	}
	w.elect(w.nodes[0], w.nodes...)
	return w
}

// equip gives a node that has no role yet a new Partition with the test's disk and planted faults.
func (w *txnChaos) equip(n *node) {
	w.disks[n], w.readers[n] = &lowDisk{n.gate, roomy}, &committedReader{}
	n.Partition = partition.New(partition.Options{Topic: "t", ID: topicID, Self: n.id, Log: n.Log(), Storage: w.disks[n], Clock: w.clock,
		Config: &w.settings, HighWatermark: n.dir.HighWatermark(n.Log().Key()), Faults: w.Faults})
}

func (w *txnChaos) follower() *node { return w.nodes[1-slices.Index(w.nodes, w.leader)] }

// stable returns the expected LSO for the high watermark `high`.
func (w *txnChaos) stable(high kafka.Offset) kafka.Offset {
	for i, l := range w.history[:high] {
		if l.producer != 0 && !l.marker && !slices.Contains(w.history[i:high], modelRecord{l.producer, true}) {
			return kafka.Offset(i)
		}
	}
	return high
}

// stored checks that the result of an append matches the leader's free disk space, and adds a successful append to
// the history.
func (w *txnChaos) stored(x *write, l modelRecord) {
	free := w.disks[w.leader].sixteenths
	if x.Code != kafka.ErrNone && free == roomy || x.Code == kafka.ErrNone && x.Receipt.Base != kafka.Offset(len(w.history)) {
		w.t.Fatalf("a batch of producer %d is not stored: %v at %d", l.producer, x.Code, x.Receipt.Base)
	}
	if x.Code == kafka.ErrNone && free != roomy {
		w.t.Fatalf("a batch has used the reserve")
	}
	if x.Code == kafka.ErrNone {
		w.history = append(w.history, l)
	}
}

func (w *txnChaos) write(p *txnProducer) {
	l, sequence := modelRecord{producer: p.txn.Producer}, kafka.Sequence(0)
	for _, earlier := range w.history {
		if earlier == l && l.producer == clientProducer {
			sequence++
		}
	}
	r := w.leader.request(w.leader.claim(p.txn), sequence, "in")
	if l.producer == ownProducer && !w.ownLikeClients {
		r.Internal = &producer.Internal{Epoch: w.epoch}
	}
	w.stored(w.leader.offer(r), l)
}

// end sends the producer's marker. If the previous marker is already committed, it starts the next transaction
// instead.
func (w *txnChaos) end(p *txnProducer) {
	if m := p.marker; m != nil && m.Code == kafka.ErrNone && m.n.Outcome(m.Receipt, partition.WaitISR) == kafka.ErrNone {
		p.txn.Number, p.marker = p.txn.Number+1, nil
		return
	}
	p.marker = w.leader.end(p.txn, p.txn.Number%2 == 0)
	if w.leader.Log().End() == kafka.Offset(len(w.history)) {
		return
	}
	w.history = append(w.history, modelRecord{p.txn.Producer, true})
	switch w.disks[w.leader].sixteenths {
	case overfull:
		w.t.Fatalf("a marker has used more than half of the reserve")
	case full:
		w.seen["markers on a full disk"]++
	}
}

func (w *txnChaos) copy() {
	n := w.follower()
	before, free := n.Log().End(), w.disks[n].sixteenths
	f := n.ask()
	if err := f.arrive(); !errors.Is(err, log.ErrNoSpace) || free == roomy {
		w.must(err)
	}
	if free == overfull && len(f.answer.Records) > 0 && n.Log().End() > before {
		w.t.Fatalf("a follower has used more than half of the reserve")
	}
	if _, matched := n.Progress(); matched {
		w.electable = true
	}
}

func (w *txnChaos) acknowledge() {
	w.leader.flush()
	w.follower().flush()
	_ = w.follower().report() // a rejected report is not a failure here
}

func (w *txnChaos) trim() {
	o := w.leader.Offsets()
	before := kafka.Offset(w.dice.Int64N(int64(o.HighWatermark)+2) - 1)
	switch _, code := w.leader.Trim(before, permit.Released{}); {
	case code == kafka.ErrNone:
	case code == kafka.ErrRequestTimedOut && before > w.stable(o.HighWatermark):
		w.seen["trims held back"]++
	default:
		w.t.Fatalf("a trim to %d is refused with %v: %+v", before, code, o)
	}
}

// read performs a sessionless read_committed fetch, which waits if it returns no records.
func (w *txnChaos) read(n *node) {
	reader := w.readers[n]
	if reader.parked != nil && !reader.parked.Done() {
		return
	}
	r := n.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: reader.from, MaxBytes: 1 << 20,
		CurrentEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}, Committed: true, FromFollower: true})
	reader.parked = nil
	switch {
	case r.Code == kafka.ErrOffsetOutOfRange, r.Code == kafka.ErrNotLeaderOrFollower && reader.from < r.Offsets.LocalStart:
		reader.from = r.Offsets.LogStart
	case r.Code == kafka.ErrOffsetNotAvailable:
	case r.Code != kafka.ErrNone:
		w.t.Fatalf("a reader at %d gets %v", reader.from, r.Code)
	case r.Range.Source != nil:
		r.Range.Source.Release()
		reader.from = r.Range.End
	default:
		reader.parked = purgatory.New(1, func() {})
		if !n.Await(partition.Await{From: reader.from, Replica: kafka.NoBroker, FromFollower: true, Committed: true}, reader.parked) {
			w.t.Fatalf("a reader spins at %d: %+v", reader.from, r.Offsets)
		}
		if reader.from < r.Offsets.HighWatermark {
			w.seen["waits below the high watermark"]++
		}
	}
}

func (w *txnChaos) failOver() {
	next := w.follower()
	w.history, w.electable = w.history[:next.Log().End()], false
	w.elect(next)
}

func (w *txnChaos) restartFollower() {
	n := w.follower()
	n.kill()
	n.open()
	w.equip(n)
	w.elect(w.leader)
}

func (w *txnChaos) step() {
	n, p := w.nodes[w.dice.IntN(len(w.nodes))], w.parties[w.dice.IntN(len(w.parties))]
	switch d := w.dice.IntN(100); {
	case d < 6:
		w.stored(w.leader.produce("plain"), modelRecord{})
	case d < 24 && p.marker == nil:
		w.write(p)
	case d < 32:
		w.end(p)
	case d < 52:
		w.copy()
	case d < 66:
		w.acknowledge()
	case d < 84:
		w.read(n)
	case d < 90:
		w.trim()
	case d < 96:
		w.disks[n].sixteenths = []int64{roomy, roomy, roomy, roomy, full, overfull}[w.dice.IntN(6)]
	case d < 99 && w.electable:
		w.failOver()
	case d == 99:
		w.restartFollower()
	}
	w.look()
}

func (w *txnChaos) look() {
	w.committed = max(w.committed, w.leader.Offsets().HighWatermark)
	most := w.stable(w.committed)
	for _, n := range w.nodes {
		switch o, reader := n.Offsets(), w.readers[n]; {
		case o.LogStart > most:
			w.t.Fatalf("%s starts at %d, behind the open transaction at %d", n.name, o.LogStart, most)
		case max(o.LastStable, reader.from) > most:
			w.t.Fatalf("%s serves the open transaction at %d: %+v", n.name, most, o)
		case reader.parked != nil && !reader.parked.Done() && reader.from < o.LastStable:
			w.t.Fatalf("a reader oversleeps at %d: %s has %+v", reader.from, n.name, o)
		}
	}
}

// drain fills both disks, ends every transaction, and checks that all records can be deleted.
func (w *txnChaos) drain() {
	for _, disk := range w.disks {
		disk.sixteenths = full
	}
	for range 6 {
		for _, p := range w.parties {
			w.end(p)
		}
		w.copy()
		w.acknowledge()
		w.look()
	}
	lastBatch := len(w.history)
	for lastBatch > 0 && w.history[lastBatch-1].marker {
		lastBatch--
	}
	if start, code := w.leader.DeleteRecords(kafka.NoOffset); start < kafka.Offset(lastBatch) {
		w.t.Fatalf("the disk stays full: a trim of everything gets to %d of %d (%v)", start, lastBatch, code)
	}
}

// liveTxnWorlds runs seeded simulations and returns the first violation, or "" if there is none.
func liveTxnWorlds(t *testing.T, m txnMutant, seen map[string]int) string {
	for seed := range sizetest.Pick[uint64](12, 2000) {
		found := findingOf(t, func(v tester) {
			w := newTxnChaos(v, seed, m, seen)
			for range 250 {
				w.step()
			}
			w.drain()
		})
		if found != "" {
			return fmt.Sprintf("seed %d: %s", seed, found)
		}
	}
	return ""
}

func TestTransactionWorld(t *testing.T) {
	seen := map[string]int{}
	if found := liveTxnWorlds(t, txnMutant{}, seen); found != "" {
		t.Fatal(found)
	}
	if min(seen["markers on a full disk"], seen["trims held back"], seen["waits below the high watermark"]) < 5 {
		t.Errorf("too little has happened: %v", seen)
	}
}

func TestTransactionWorld_RefutesMutants(t *testing.T) {
	sizetest.SkipSweep(t)
	for _, c := range []struct {
		mutant txnMutant
		shows  string
	}{
		{txnMutant{Faults: partition.Faults{MarkersNeedSpace: true}}, "the disk stays full"},
		{txnMutant{Faults: partition.Faults{CopiesNeedSpace: true}}, "the disk stays full"},
		{txnMutant{Faults: partition.Faults{AwaitsHighWatermark: true}}, "a reader spins"},
		{txnMutant{Faults: partition.Faults{TrimsOpen: true}}, "behind the open transaction"},
		{txnMutant{ownLikeClients: true}, "a batch of producer 8 is not stored"},
	} {
		found := liveTxnWorlds(t, c.mutant, map[string]int{})
		if !strings.Contains(found, c.shows) {
			t.Errorf("%+v must show as %q: %q", c.mutant, c.shows, found)
		}
		t.Log(found)
	}
}
