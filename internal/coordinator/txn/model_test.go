package txn

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// The model has one transactional ID with a few producer instances, two partitions, and a coordinator whose log
// commits with a delay. Messages are reordered or lost, and requests are retried. A seed determines the events. In
// some runs logs are truncated, the coordinator's disk fills up, or topics are deleted and recreated.

const (
	theID        = "id"
	modelTimeout = 10 * minute
)

// work is one transaction as the application intends it: one record in each partition.
type work struct {
	number   int
	wanted   bool      // the producer has requested a commit
	told     step      // the outcome reported to the producer
	answer   *Producer // the first response to the transaction's EndTxn
	promised bool      // a coordinator has revealed a commit decision, in a response or a marker
	results  [2]step   // the outcome in each partition
	deleted  bool      // a topic was deleted while the transaction was open in it
}

// modelPartition is a partition that always behaves correctly, so that any failure is the coordinator's.
type modelPartition struct {
	index     int
	topic     kafka.TopicID
	producers map[kafka.ProducerID]*producerState
	stored    map[*work]bool
	epoch     kafka.LeaderEpoch // incremented by each forced recovery
}

func (s *modelPartition) partition() Partition {
	p := part(s.index)
	p.ID, p.LeaderEpoch = s.topic, s.epoch
	return p
}

type producerState struct {
	epoch       kafka.ProducerEpoch
	open, ended Transaction // Number is 0 if the partition does not know the transaction's number
	works       []*work     // the records of the open transaction
}

type model struct {
	mutant
	r        *rand.Rand
	now      kafka.Timestamp
	skew     kafka.Timestamp
	room     effect.Room
	settings Settings

	m        *Machine
	loadedAt kafka.Timestamp
	log      []effect.Stored
	pending  []Effects // effects whose records are not committed yet
	done     effect.Seq
	held     []held
	waiting  map[effect.CallID]func(any)
	calls    effect.CallID
	sending  []*Marker // markers that are resent until they are done

	network     []func()
	partitions  [2]*modelPartition
	clients     []*client
	works       []*work
	carried     map[Transaction][]*work
	began       map[Transaction]kafka.Timestamp
	granted     map[Producer]*client
	highest     map[kafka.ProducerID]kafka.ProducerEpoch
	connections uint64
	fresh       kafka.ProducerID
	changes     int // counts events that may legitimately change the response to a retried EndTxn
	losses      bool
	fills       bool
	remakes     bool
	stats       *stats
}

type stats struct{ commits, aborts, newIDs, timeouts, inDoubt, endsOnFullDisk, remakes int }

type held struct {
	after effect.Seq
	run   func()
}

type violation string

func fail(format string, args ...any) { panic(violation(fmt.Sprintf(format, args...))) }

func (w *model) send(f func()) { w.network = append(w.network, f) }

func (w *model) at() *Machine {
	moment := effect.Moment{Now: w.now, Wall: w.now + wallAhead + w.skew, Room: w.room}
	if w.moment != nil {
		w.moment(&moment)
	}
	w.m.At(moment)
	return w.m
}

// load simulates a coordinator failover. A random prefix of the uncommitted records survives.
func (w *model) load() {
	for n := w.r.IntN(len(w.pending) + 1); n > 0; n-- {
		w.store()
	}
	w.pending, w.held, w.sending, w.done = nil, nil, nil, 0
	w.waiting = map[effect.CallID]func(any){}
	w.settings.Epoch++
	w.settings.FirstConnection = w.connections + 1
	w.skew = kafka.Timestamp(w.r.IntN(3)-1) * 9 * minute
	w.m, w.loadedAt = New(w.settings), w.now
	if w.replaying != nil {
		w.replaying(w.m)
	}
	for _, r := range w.log {
		if err := w.m.Replay(r); err != nil {
			fail("%v", err)
		}
	}
	if e := w.m.entries[theID]; e != nil && w.replayed != nil {
		w.replayed(e)
	}
	effects := w.at().Loaded(w.now)
	if e := w.m.entries[theID]; e != nil && w.loaded != nil {
		w.loaded(w, e)
	}
	w.take(effects)
}

func (w *model) store() {
	for _, r := range w.pending[0].Records {
		w.log = append(w.log, effect.Stored{Record: r, LeaderEpoch: w.settings.Epoch})
	}
	w.done, w.pending = w.pending[0].Seq, w.pending[1:]
}

func (w *model) take(e Effects) {
	if w.effects != nil {
		w.effects(&e)
	}
	if len(e.Records) > 0 && (w.room == effect.NoRoom || w.room == effect.ReserveOnly && !e.Reserve) {
		fail("the log refuses a record, which unloads the coordinator")
	}
	if w.room == effect.ReserveOnly && len(e.Records) > 0 {
		w.stats.endsOnFullDisk += len(e.Actions)
	}
	if e.Seq != 0 {
		w.pending = append(w.pending, e)
	}
	for _, r := range e.Replies {
		answer := w.waiting[r.Call]
		if answer == nil {
			fail("a call is answered twice")
		}
		delete(w.waiting, r.Call)
		w.held = append(w.held, held{r.After, func() { answer(r.Response) }})
	}
	for _, a := range e.Actions {
		w.checkMarker(a.Value)
		w.held = append(w.held, held{a.After, func() { w.dispatch(a.Value) }})
	}
	if owed := w.m.ParkedCalls(); len(owed) != len(w.waiting) {
		fail("%d calls have no answer, and %d are owed", len(w.waiting), len(owed))
	}
	w.release()
}

func (w *model) release() {
	for {
		i := slices.IndexFunc(w.held, func(h held) bool { return h.after <= w.done })
		if i < 0 {
			return
		}
		h := w.held[i]
		w.held = slices.Delete(w.held, i, i+1)
		h.run()
	}
}

func (w *model) call(ask func(m *Machine, id effect.CallID) Effects, answer func(any)) {
	w.calls++
	w.waiting[w.calls] = answer
	w.take(ask(w.at(), w.calls))
}

// serve handles a client request as the service around the Machine would, allocating a producer ID if needed.
func (w *model) serve(from Client, ask func(*Machine, effect.CallID, Client) Effects, answer func(Producer, kafka.ErrorCode)) {
	from.Truncated = func(p Partition) bool { return p.LeaderEpoch < w.partitions[p.Index].epoch }
	if w.request != nil {
		w.request(&from, w.m.entries[theID])
	}
	w.call(func(m *Machine, id effect.CallID) Effects { return ask(m, id, from) }, func(response any) {
		p, code := outcomeOf(response)
		if code != ErrNeedsProducerID {
			answer(p, code)
			return
		}
		w.fresh++
		w.stats.newIDs++
		fresh := w.fresh
		from.Fresh = &fresh
		w.serve(from, ask, answer)
	})
}

func (w *model) checkMarker(k Marker) {
	if k.Version == 2 && k.MarkerEpoch != k.Epoch+1 {
		fail("a transaction of version 2 ends in its own epoch")
	}
	if k.Cause != ByTimeout || k.IsResend {
		return
	}
	w.changes++
	w.stats.timeouts++
	if since := max(w.began[k.Transaction], w.loadedAt); w.now-since < modelTimeout {
		fail("a timeout after %d ms", w.now-since)
	}
}

func (w *model) dispatch(k Marker) {
	for _, each := range w.carried[k.Transaction] {
		each.promised = each.promised || k.Commit && each.wanted
	}
	w.sending = append(w.sending, &k)
	w.repeat(&k)
}

func (w *model) repeat(k *Marker) {
	m, cut := w.m, w.settings.TruncatedAt
	for _, p := range k.Partitions {
		w.send(func() {
			if cut != w.settings.TruncatedAt {
				return // no message survives a forced recovery
			}
			if s := w.partitions[p.Index]; s.topic == p.ID {
				s.mark(*k, w.numberless)
			}
			w.send(func() {
				if m == w.m {
					w.markerDone(k, p)
				}
			})
		})
	}
}

func (w *model) markerDone(k *Marker, p Partition) {
	k.Partitions = slices.DeleteFunc(slices.Clone(k.Partitions), func(q Partition) bool { return q == p })
	t, partitions := k.Transaction, []Partition{p}
	if e := w.m.entries[theID]; w.reported != nil {
		t, partitions = w.reported(e, t, partitions)
	}
	w.take(w.at().MarkerDone(w.now, theID, t, partitions))
}

func (s *modelPartition) of(id kafka.ProducerID) *producerState {
	if s.producers[id] == nil {
		s.producers[id] = &producerState{}
	}
	return s.producers[id]
}

func (s *modelPartition) mark(k Marker, numberless bool) {
	p := s.of(k.ID)
	later := p.open.Epoch > k.Epoch || p.open.Number > k.Number && !numberless
	if len(p.works) > 0 && later || p.epoch > k.MarkerEpoch {
		return
	}
	s.settle(p, func(*work) bool { return k.Commit })
	if p.epoch = k.MarkerEpoch; k.Number > p.ended.Number {
		p.ended = k.Transaction
	}
}

func (s *modelPartition) settle(p *producerState, commits func(*work) bool) {
	for _, each := range p.works {
		each.results[s.index] = aborted
		if commits(each) {
			each.results[s.index] = committed
		}
	}
	p.works, p.open = nil, Transaction{}
}

// produce simulates a partition leader that handles a Produce request: it verifies the transaction and then
// appends.
func (w *model) produce(s *modelPartition, from Producer, each *work, version int8, answer func(kafka.ErrorCode)) {
	partition := s.partition()
	q := VerifyRequest{AddRequest{theID, from, []Partition{partition}}, version == 2, 100 * time.Millisecond}
	w.send(func() {
		if w.verifying != nil {
			w.verifying(w.m.entries[theID], &q.Partitions[0])
		}
		w.call(func(m *Machine, id effect.CallID) Effects { return w.noteBegin(m.Verify(w.now, id, q)) }, func(response any) {
			w.send(func() {
				if a, _ := response.(*Admission); a.Code != ok {
					answer(a.Code)
				} else if s.epoch == partition.LeaderEpoch && (s.topic == partition.ID || w.appendsByName) {
					answer(w.append(s, a.Transaction, each))
				}
			})
		})
	})
}

// noteBegin records a lower bound for the start time of the open transaction.
func (w *model) noteBegin(effects Effects) Effects {
	if e := w.m.entries[theID]; e != nil && e.state == Ongoing {
		if _, known := w.began[e.txn]; !known {
			w.began[e.txn] = e.deadline - modelTimeout
		}
	}
	return effects
}

func (w *model) append(s *modelPartition, t Transaction, each *work) kafka.ErrorCode {
	p := s.of(t.ID)
	switch {
	case t.Epoch > 32765:
		fail("a transaction has begun in epoch %d", t.Epoch)
	case t.Epoch < p.epoch:
		return kafka.ErrInvalidProducerEpoch
	case t.Number <= p.ended.Number:
		return kafka.ErrInvalidTxnState
	case slices.Contains(p.works, each):
		return ok
	case s.stored[each]:
		return kafka.ErrOutOfOrderSequenceNumber
	case len(p.works) > 0 && p.open.Number > t.Number:
		return kafka.ErrInvalidTxnState
	case len(p.works) > 0 && p.open != t && w.settings.TruncatedAt == 0:
		fail("%v begins while %v is open in a partition", t, p.open)
	case len(p.works) > 0 && p.open != t:
		return kafka.ErrConcurrentTransactions
	}
	p.epoch, p.open, p.works = t.Epoch, t, append(p.works, each)
	s.stored[each] = true
	w.carried[t] = append(w.carried[t], each)
	return ok
}

// truncateCoordinator simulates a forced recovery of the coordinator's log. The partition leaders change too, and
// forget the transaction numbers.
func (w *model) truncateCoordinator() {
	w.log = w.log[:max(len(w.log)-w.r.IntN(6), 1)]
	w.pending, w.network = nil, nil
	w.settings.TruncatedAt = w.settings.Epoch + 1
	w.changes++
	for _, s := range w.partitions {
		for _, p := range s.producers {
			p.open.Number = 0
		}
	}
	w.load()
}

// truncatePartition simulates a forced recovery of a partition that loses the batches of an ongoing transaction.
func (w *model) truncatePartition(s *modelPartition) {
	if e := w.m.entries[theID]; e.state == Ongoing && e.trust == intact && s.of(e.txn.ID).open == e.txn {
		s.epoch++
		s.settle(s.of(e.txn.ID), func(*work) bool { return false })
	}
}

// remake deletes a partition's topic and recreates it under the same name.
func (w *model) remake(s *modelPartition) {
	for _, p := range s.producers {
		for _, each := range p.works {
			each.deleted = true
		}
	}
	w.stats.remakes++
	s.topic[1]++
	clear(s.producers)
}

// resolve simulates an operator who knows the true outcomes, and ends transactions that are in doubt or unknown to
// the coordinator.
func (w *model) resolve() {
	if w.settings.TruncatedAt == 0 {
		return
	}
	for _, s := range w.partitions {
		for _, p := range s.producers {
			switch outcome := w.m.Inquire(p.open.Producer).Value.Outcome; {
			case len(p.works) == 0 || p.open.Number != 0:
			case outcome == Unknown || outcome == InDoubt:
				s.settle(p, func(each *work) bool { return each.promised })
			case outcome == Committed || outcome == Aborted:
				s.settle(p, func(*work) bool { return outcome == Committed })
			}
		}
	}
	if d := w.m.Describe(theID).Value; d.InDoubt {
		w.stats.inDoubt++
		commit := d.State == PrepareCommit || slices.ContainsFunc(w.carried[d.Transaction], func(each *work) bool { return each.promised })
		w.call(func(m *Machine, id effect.CallID) Effects { return m.Resolve(w.now, id, theID, commit) }, func(any) {})
	}
}

func (w *model) abort() {
	w.changes++
	if e := w.m.entries[theID]; w.aborting != nil {
		w.aborting(e)
	}
	w.call(func(m *Machine, id effect.CallID) Effects { return m.Abort(w.now, id, theID, nil) }, func(any) {})
}

func (w *model) pass(ms kafka.Timestamp) {
	w.now += ms
	if at, due := w.m.Next(); due && at <= w.now {
		w.take(w.at().Tick(w.now))
	}
}

// deliver delivers one message, usually the newest, so that older messages are delayed.
func (w *model) deliver() {
	i := len(w.network) - 1
	if w.r.IntN(4) == 0 {
		i = w.r.IntN(len(w.network))
	}
	f := w.network[i]
	w.network = slices.Delete(w.network, i, i+1)
	f()
}

// delay holds a random message back for a long time. Some delayed messages never arrive.
func (w *model) delay(late *[]func()) {
	i := w.r.IntN(len(w.network))
	*late = append(*late, w.network[i])
	w.network = slices.Delete(w.network, i, i+1)
}

func (w *model) step(late *[]func()) {
	switch n := w.r.IntN(1000); {
	case n%100 == 0 && w.fills:
		w.room = []effect.Room{effect.HasRoom, effect.HasRoom, effect.ReserveOnly, effect.NoRoom}[w.r.IntN(4)]
	case n%200 == 1 && w.remakes:
		w.remake(w.partitions[w.r.IntN(len(w.partitions))])
	case n < 500 && len(w.network) > 0:
		w.deliver()
	case n < 650 && len(w.pending) > 0:
		w.store()
		w.release()
	case n < 830:
		w.clients[max(len(w.clients)-1-w.r.IntN(8)/7, 0)].act(len(w.network)+len(w.pending) == 0)
	case n < 880 && len(w.network) > 0:
		w.delay(late)
	case n < 900 && len(*late) > 0:
		i := w.r.IntN(len(*late))
		w.send((*late)[i])
		*late = slices.Delete(*late, i, i+1)
	case n < 940:
		w.repeatAll()
	case n < 970:
		w.pass(300)
	case n < 974:
		w.pass(4 * minute)
	case n < 986:
		w.load()
	case n < 988:
		w.addClient()
	case n < 990:
		w.abort()
	case n < 993 && w.losses:
		*late = nil
		w.truncateCoordinator()
	case n < 993 && w.remakes: // a recovery from a copy that has every record
		w.settings.RecoveredAt = w.settings.Epoch + 1
		w.changes++
		w.load()
	case n < 996 && w.losses:
		w.truncatePartition(w.partitions[n%2])
	default:
		w.resolve()
	}
}

func (w *model) repeatAll() {
	w.sending = slices.DeleteFunc(w.sending, func(k *Marker) bool { return len(k.Partitions) == 0 })
	for _, k := range w.sending {
		w.repeat(k)
	}
}

// settleAndCheck delivers all messages, lets transactions time out, and checks the outcome in the partitions. A
// full disk stays full, because retention cannot free space until the transaction ends.
func (w *model) settleAndCheck() {
	if w.fills {
		w.room = effect.ReserveOnly
	}
	for range 4 {
		w.repeatAll()
		for len(w.network)+len(w.pending) > 0 {
			if len(w.pending) == 0 {
				w.deliver()
				continue
			}
			w.store()
			w.release()
		}
		w.resolve()
		w.pass(modelTimeout)
	}
	for _, s := range w.partitions {
		for _, p := range s.producers {
			if len(p.works) > 0 {
				fail("%v stays open", p.open)
			}
		}
	}
	for _, each := range w.works {
		whole := each.results == [2]step{committed, committed}
		switch {
		case each.deleted:
		case !whole && slices.Contains(each.results[:], committed):
			fail("transaction %d is torn", each.number)
		case !whole && each.told == committed:
			fail("transaction %d is lost", each.number)
		case whole && (!each.wanted || each.told == aborted):
			fail("transaction %d is committed against its producer's will", each.number)
		case whole:
			w.stats.commits++
		default:
			w.stats.aborts++
		}
	}
}

func explore(seed uint64, broken mutant, s *stats) (found violation) {
	defer func() {
		what := recover()
		var is bool
		if found, is = what.(violation); what != nil && !is {
			panic(what)
		}
	}()
	w := &model{
		mutant: broken, r: rand.New(rand.NewPCG(seed, 4)), settings: testSettings, losses: seed%3 == 0, stats: s, fresh: 1,
		carried: map[Transaction][]*work{}, began: map[Transaction]kafka.Timestamp{}, granted: map[Producer]*client{},
		highest: map[kafka.ProducerID]kafka.ProducerEpoch{}, fills: seed%5 == 1, remakes: seed%5 == 2,
	}
	first := saved{producer: Producer{ID: 1}, timeout: modelTimeout, updated: wallAhead, last: noLastAction,
		txn: Transaction{Producer: noProducer}}
	if seed%4 == 0 {
		first.producer.Epoch = 32760
	}
	w.log = []effect.Stored{{Record: effect.Record{Key: encodeKey(theID), Value: encodeValue(&first)}}}
	for i := range w.partitions {
		w.partitions[i] = &modelPartition{index: i, topic: part(i).ID, producers: map[kafka.ProducerID]*producerState{},
			stored: map[*work]bool{}}
	}
	w.load()
	w.addClient()
	var late []func()
	for range 1000 {
		w.step(&late)
	}
	w.settleAndCheck()
	return ""
}

func TestModel_KeepsTransactionsWhole(t *testing.T) {
	var s stats
	for seed := range sizetest.Pick[uint64](120, 30_000) {
		if found := explore(seed, mutant{}, &s); found != "" {
			t.Fatalf("seed %d: %s", seed, found)
		}
	}
	t.Logf("%+v", s)
	if min(s.commits, s.aborts, s.newIDs, s.timeouts, s.inDoubt, s.endsOnFullDisk, s.remakes) < 20 {
		t.Fatalf("too little has happened: %+v", s)
	}
}
