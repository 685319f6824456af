package group

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/sizetest"
)

// txnDriver holds the state machine operations that the model calls. A mutant replaces one of them.
type txnDriver struct {
	replay func(m *Machine, log []effect.Stored) error
	fetch  func(m *Machine, q wire.OffsetFetchRequestGroup, stable bool) Read[wire.OffsetFetchResponseGroup]
	mark   func(m *Machine, now kafka.Timestamp, c CallID, marker Marker) Effects
	delete func(m *Machine, now kafka.Timestamp, c CallID, name string) Effects
	expire func(m *Machine, now kafka.Timestamp, retention time.Duration) Effects
	topics func(m *Machine, now kafka.Timestamp, gone []TopicRef) Effects
}

func replayAll(m *Machine, log []effect.Stored) error {
	for _, r := range log {
		if err := m.ReplayStored(r); err != nil {
			return err
		}
	}
	return nil
}

func honestTxn() txnDriver {
	return txnDriver{replay: replayAll, fetch: (*Machine).Fetch, mark: (*Machine).EndTransaction, delete: (*Machine).DeleteGroup,
		expire: (*Machine).Expire, topics: (*Machine).DeleteTopics}
}

// ackedCommit is an acknowledged offset commit. It is either in effect or waiting for a producer's transaction
// marker.
type ackedCommit struct {
	offset int64
	waits  kafka.ProducerID // the producer whose marker is awaited, or 0
}

// txnWorld models the group g with two partitions of topic t and two transactional producers. It tracks the
// acknowledged commits independently of the log.
type txnWorld struct {
	txnDriver
	m        *Machine
	now      kafka.Timestamp
	log      []effect.Stored
	topic    kafka.TopicID
	commits  int64
	promises [2][]ackedCommit // by partition, in order of acknowledgment
	random   *rand.Rand
}

func txnCommit(id kafka.ProducerID, partition int32, offset int64) TxnCommitRequest {
	r := TxnCommitRequest{CommitRequest: commitRequest("", -1, offset), Producer: effect.Producer{ID: id, Epoch: 3}}
	r.Version, r.Topics[0].Partitions[0].Partition = 5, partition
	return r
}

func (w *txnWorld) take(e Effects) {
	for _, r := range e.Records {
		stored := effect.Stored{Record: r, Timestamp: w.now}
		if e.Transaction != nil {
			stored.Kind, stored.Producer = effect.Transactional, *e.Transaction
		}
		w.log = append(w.log, stored)
	}
}

func (w *txnWorld) commit(id kafka.ProducerID, partition int32) {
	w.commits++
	r := txnCommit(id, partition, w.commits)
	r.Topics[0].TopicID = w.topic
	if id == 0 {
		w.take(w.m.Commit(w.now, 1, r.CommitRequest))
	} else {
		w.take(w.m.CommitInTransaction(w.now, 1, r))
	}
	w.promises[partition] = append(w.promises[partition], ackedCommit{w.commits, id})
}

func (w *txnWorld) end(id kafka.ProducerID, kind effect.Kind) {
	w.log = append(w.log, effect.Stored{Kind: kind, Producer: effect.Producer{ID: id, Epoch: 4}})
	w.take(w.mark(w.m, w.now, 1, Marker{Producer: id, Commit: kind == effect.CommitMarker, Written: true}))
	for p, list := range w.promises {
		for i := range list {
			if list[i].waits == id && kind == effect.CommitMarker {
				list[i].waits = 0
			}
		}
		w.promises[p] = slices.DeleteFunc(list, func(p ackedCommit) bool { return p.waits == id })
	}
}

// promised returns the last committed offset in effect, and whether a later commit is in an open transaction.
func (w *txnWorld) promised(partition int) (offset int64, open bool) {
	for _, p := range slices.Backward(w.promises[partition]) {
		if p.waits == 0 {
			return p.offset, open
		}
		open = true
	}
	return -1, open
}

// waitAWeek advances time by the offset retention, which expires every offset that no open transaction is about to
// replace.
func (w *txnWorld) waitAWeek() {
	w.now += millis(testSettings().OffsetRetention)
	w.take(w.expire(w.m, w.now, testSettings().OffsetRetention))
	for p := range w.promises {
		if _, open := w.promised(p); !open {
			w.promises[p] = nil
		}
	}
}

// remake deletes and recreates the topic. The state machine learns of the deletion only after a transaction has
// written an offset for the new topic.
func (w *txnWorld) remake() {
	gone := TopicRef{Name: "t", ID: w.topic}
	w.topic[1]++
	w.promises = [2][]ackedCommit{}
	w.commit(1, 0)
	w.take(w.topics(w.m, w.now, []TopicRef{gone}))
}

var txnActions = []struct {
	name string
	do   func(w *txnWorld)
}{
	{"1 writes", func(w *txnWorld) { w.commit(1, 0) }},
	{"2 writes", func(w *txnWorld) { w.commit(2, 0) }},
	{"1 writes the other partition", func(w *txnWorld) { w.commit(1, 1) }},
	{"plain commit", func(w *txnWorld) { w.commit(0, 0) }},
	{"1 commits", func(w *txnWorld) { w.end(1, effect.CommitMarker) }},
	{"2 commits", func(w *txnWorld) { w.end(2, effect.CommitMarker) }},
	{"1 aborts", func(w *txnWorld) { w.end(1, effect.AbortMarker) }},
	{"2 aborts", func(w *txnWorld) { w.end(2, effect.AbortMarker) }},
	{"a late marker of 1", func(w *txnWorld) { w.take(w.mark(w.m, w.now, 1, Marker{Producer: 1, Commit: true})) }},
	{"delete the group", func(w *txnWorld) {
		w.take(w.delete(w.m, w.now, 1, "g"))
		w.promises = [2][]ackedCommit{}
	}},
	{"a week passes", (*txnWorld).waitAWeek},
	{"the topic is made again", (*txnWorld).remake},
}

// compactedWithTransactions simulates a partial compaction of the log before the first open transaction. It
// randomly removes aborted and superseded records, and tombstones and markers whose records are all gone.
func compactedWithTransactions(log []effect.Stored, random *rand.Rand) (kept []effect.Stored) {
	limit, counts := len(log), make([]bool, len(log))
	outcome := map[kafka.ProducerID]effect.Kind{}
	for i, r := range slices.Backward(log) {
		switch result, ended := outcome[r.Producer.ID]; {
		case r.Kind == effect.CommitMarker, r.Kind == effect.AbortMarker:
			outcome[r.Producer.ID] = r.Kind
		case r.Kind == effect.Transactional && !ended:
			limit = i
		default:
			counts[i] = r.Kind == effect.Plain || result == effect.CommitMarker
		}
	}
	last := map[string]int{}
	for i, r := range log[:limit] {
		if counts[i] {
			last[string(r.Key)] = i
		}
	}
	keyLeft, producerLeft := map[string]bool{}, map[kafka.ProducerID]bool{}
	for i, r := range log[:limit] {
		k, marker := string(r.Key), r.Key == nil
		may := !counts[i] || i < last[k] || r.Value == nil && !keyLeft[k]
		if marker {
			may = !producerLeft[r.Producer.ID]
		}
		if may && random.IntN(3) > 0 {
			continue
		}
		keyLeft[k], producerLeft[r.Producer.ID] = keyLeft[k] || counts[i], !marker
		kept = append(kept, r)
	}
	return append(kept, log[limit:]...)
}

// keepsPromises checks that OffsetFetch returns the acknowledged commits, both for a named topic and for all
// topics.
func (w *txnWorld) keepsPromises(m *Machine) error {
	named := wire.OffsetFetchRequestGroup{Group: "g", MemberEpoch: -1,
		Topics: []wire.OffsetFetchRequestGroupTopic{{Topic: "t", TopicID: w.topic, Partitions: []int32{0, 1}}}}
	for _, q := range []wire.OffsetFetchRequestGroup{named, {Group: "g", MemberEpoch: -1}} {
		for _, stable := range []bool{false, true} {
			type told struct {
				offset int64
				code   kafka.ErrorCode
			}
			got := [2]told{{offset: -1}, {offset: -1}}
			for _, t := range w.fetch(m, q, stable).Value.Topics {
				for _, p := range t.Partitions {
					if t.TopicID == w.topic {
						got[p.Partition] = told{p.Offset, kafka.ErrorCode(p.ErrorCode)}
					}
				}
			}
			for p := range got {
				offset, open := w.promised(p)
				want := told{offset: offset}
				if open && stable {
					want = told{-1, kafka.ErrUnstableOffsetCommit}
				}
				if got[p] != want {
					return fmt.Errorf("partition %d, stable %v, all %v: %v, want %v", p, stable, q.Topics == nil, got[p], want)
				}
			}
		}
	}
	return nil
}

// dumpPending is like dump, but adds the pending transactional offsets and the memory weight.
func dumpPending(m *Machine) string {
	text := fmt.Sprint(dump(m), m.weight, m.transactions)
	for _, name := range m.names() {
		for _, topic := range slices.Sorted(maps.Keys(m.groups[name].offsets)) {
			text += fmt.Sprint(m.groups[name].offsets[topic].pending)
		}
	}
	return text
}

// check compares the state machine with the acknowledged commits and with a replay of the compacted log. Sometimes
// the model continues with the replayed machine.
func (w *txnWorld) check() error {
	if err := w.keepsPromises(w.m); err != nil {
		return err
	}
	w.log = compactedWithTransactions(w.log, w.random)
	m := New(testSettings())
	if err := w.replay(m, w.log); err != nil {
		return err
	}
	w.take(m.Loaded(w.now))
	if err := w.keepsPromises(m); err != nil {
		return fmt.Errorf("after a replay: %w", err)
	}
	if live, replayed := dumpPending(w.m), dumpPending(m); live != replayed {
		return fmt.Errorf("the machine has\n%s\nand its log gives\n%s", live, replayed)
	}
	if w.random.IntN(4) == 0 {
		w.m = m
	}
	return nil
}

// runTxnHistory runs the actions, and checks the model after each one from index `first` on.
func runTxnHistory(d txnDriver, seed uint64, actions []int, first int) error {
	w := &txnWorld{txnDriver: d, m: New(testSettings()), now: 1_000_000, topic: kafka.TopicID{1}, random: rand.New(rand.NewPCG(seed, 6))}
	w.take(w.m.Loaded(w.now))
	var names []string
	for i, a := range actions {
		names = append(names, txnActions[a].name)
		txnActions[a].do(w)
		if i < first {
			continue
		}
		if err := w.check(); err != nil {
			return fmt.Errorf("%q: %w", names, err)
		}
	}
	w.end(1, effect.AbortMarker)
	w.end(2, effect.AbortMarker)
	w.m.DeleteGroup(w.now, 1, "g")
	if len(w.m.groups)+len(w.m.transactions) > 0 || w.m.weight != (Weight{}) {
		return fmt.Errorf("%q: in the end there is %s", names, dumpPending(w.m))
	}
	return nil
}

// exploreTransactions runs every short history of actions, and some random long ones.
func exploreTransactions(d txnDriver) error {
	var seed uint64
	var extend func(actions []int) error
	extend = func(actions []int) (err error) {
		seed++
		err = runTxnHistory(d, seed, actions, len(actions)-1)
		for a := 0; a < len(txnActions) && len(actions) < sizetest.Pick(2, 4) && err == nil; a++ {
			err = extend(append(actions, a))
		}
		return err
	}
	err := extend(nil)
	for seed := uint64(0); seed < sizetest.Pick[uint64](60, 2000) && err == nil; seed++ {
		random, actions := rand.New(rand.NewPCG(seed, 7)), make([]int, 40)
		for i := range actions {
			// biased toward writes over deletions
			actions[i] = min(random.IntN(len(txnActions)), random.IntN(2*len(txnActions)))
		}
		err = runTxnHistory(d, seed, actions, random.IntN(len(actions))/2)
	}
	return err
}

// Clients read back their acknowledged commits, both from the live state machine and after a replay of any
// compaction of its log.
func TestPending_ModelAndAnyCompaction(t *testing.T) {
	if err := exploreTransactions(honestTxn()); err != nil {
		t.Fatal(err)
	}
}

// hidingPending runs `do` with the pending offsets of group g temporarily removed from the state machine.
func hidingPending(m *Machine, do func() Effects) Effects {
	g := m.groups["g"]
	if g == nil {
		return do()
	}
	hidden := map[kafka.TopicPartition][]pendingOffset{}
	for _, tp := range g.keys() {
		hidden[tp] = g.offsets[tp.Topic].pendingAt(tp.Partition)
		m.supersede(g, tp)
	}
	e := do()
	for tp, list := range hidden {
		for _, p := range list {
			m.transactions.add(m.make("g"), tp, p)
		}
	}
	return e
}

var txnMutants = map[string]func(d *txnDriver){
	"a replay skips markers and takes every record": func(d *txnDriver) {
		d.replay = func(m *Machine, log []effect.Stored) error {
			plain := slices.DeleteFunc(slices.Clone(log), func(r effect.Stored) bool { return r.Key == nil })
			for i := range plain {
				plain[i].Kind = effect.Plain
			}
			return replayAll(m, plain)
		}
	},
	"a replay stops at the last stable offset": func(d *txnDriver) {
		d.replay = func(m *Machine, log []effect.Stored) error {
			err := replayAll(m, log)
			m.applyMarker(1, false)
			m.applyMarker(2, false)
			return err
		}
	},
	"the marker that came last wins": func(d *txnDriver) {
		d.replay = func(m *Machine, log []effect.Stored) error {
			var moved []effect.Stored
			open := map[kafka.ProducerID][]effect.Stored{}
			for _, r := range log {
				if id := r.Producer.ID; r.Key == nil {
					moved, open[id] = append(moved, open[id]...), nil // repeat the transaction's records just before its marker
				} else if r.Kind == effect.Transactional {
					open[id] = append(open[id], r)
				}
				moved = append(moved, r)
			}
			return replayAll(m, moved)
		}
	},
	"stable offsets are not waited for": func(d *txnDriver) {
		d.fetch = func(m *Machine, q wire.OffsetFetchRequestGroup, _ bool) Read[wire.OffsetFetchResponseGroup] {
			return m.Fetch(q, false)
		}
	},
	"a marker counts that was not written": func(d *txnDriver) {
		d.mark = func(m *Machine, now kafka.Timestamp, c CallID, marker Marker) Effects {
			marker.Written = true
			return m.EndTransaction(now, c, marker)
		}
	},
	"pending offsets get no tombstones": func(d *txnDriver) {
		d.delete = func(m *Machine, now kafka.Timestamp, c CallID, name string) Effects {
			return hidingPending(m, func() Effects { return m.DeleteGroup(now, c, name) })
		}
	},
	"the offset before a pending one expires": func(d *txnDriver) {
		d.expire = func(m *Machine, now kafka.Timestamp, retention time.Duration) Effects {
			return hidingPending(m, func() Effects { return m.Expire(now, retention) })
		}
	},
	"the tombstone for a deleted topic does not wait for the next topic's transaction": func(d *txnDriver) {
		d.topics = func(m *Machine, now kafka.Timestamp, gone []TopicRef) Effects {
			return hidingPending(m, func() Effects { return m.DeleteTopics(now, gone) })
		}
	},
}

func TestPending_MutantsAreRefuted(t *testing.T) {
	for name, mutate := range txnMutants {
		d := honestTxn()
		mutate(&d)
		if err := exploreTransactions(d); err == nil {
			t.Errorf("mutant %q was not refuted", name)
		} else {
			t.Logf("mutant %q: %.300s", name, err)
		}
	}
}
