package producer

// Bounds of the model: one partition with two replicas, one producer id with two transactions, and its coordinator.
// Every batch and marker that was ever sent may arrive at any later moment, any number of times. A budget limits
// leader and coordinator changes, and says whether the log is truncated. The coordinator's metadata may be one
// leader epoch ahead. Within these bounds the model visits every interleaving, using the real Decide, Table and LeaderTxns.
//
// Invariants of the current leader's log, by the names under which violations are reported:
//
//	own marker    the first marker after a batch belongs to that batch's transaction
//	nothing open  every batch of a completed transaction is followed by a marker, unless the log was truncated
//	true answer   an acknowledged batch is stored in the transaction for which it was verified
//	no gap        in version 2, a transaction's batches are stored in order, starting with the first
//	no stranger   nothing is stored without the right transactional id
//	not blocked   the current transaction's batches and markers are rejected only after a truncation

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/sizetest"
)

// Plants overrides the method of plant.None, so that planted faults are enabled in this package's tests.
func (p planted) Plants(m mutant) bool { return p.broken == m }

// Mutants of the callers of LeaderTxns, which the model itself implements.
const (
	mutantAnswersEarly mutant = 100 + iota // the leader replies before the marker is committed
	// The coordinator accepts a reply from an earlier leader epoch than that of its latest request.
	mutantTakesOldAnswer
)

const (
	termProducer = 7
	termTxns     = 2
	termLogMax   = 6
)

type loss uint8

const (
	noLoss     loss = iota
	forcedLoss      // the leader knows where the log was truncated
	silentLoss      // the leader does not know of the truncation
)

type termBudget struct {
	version                 int8
	batches                 uint8 // per transaction
	failOvers, coordinators uint8
	loss                    loss
	// `fences` lets version 1 bump the epoch between transactions. `strangers` lets another client use the producer
	// id.
	fences, strangers bool
}

type storedKind uint8

const (
	storedData storedKind = iota
	storedMarker
	storedPlain
)

type stored struct {
	kind             storedKind
	txn, coordinator uint8
	epoch            kafka.ProducerEpoch
	sequence         uint8
}

type replicaLog struct {
	at [termLogMax]stored
	n  uint8
}

// verification is a batch that the coordinator has verified and that waits at a replica to be appended.
type verification struct {
	waits                               bool
	replica, leaderEpoch, sent, b, into uint8
}

type termWorld struct {
	left termBudget

	logs                [2]replicaLog
	leader, leaderEpoch uint8
	high, cutBelow      uint8
	cut                 bool
	known               txnState
	verification        verification
	// `txn` is the current transaction. `asked` is the leader epoch for which its marker was last sent.
	txn, coordinator, asked uint8
	decided                 bool
	epochs, markerEpochs    [termTxns]kafka.ProducerEpoch
	sequences, acked        [termTxns]uint8
	markers                 uint32 // markers in flight; see markerBit
}

func markerBit(txn, coordinator, leaderEpoch uint8) uint32 {
	return 1 << (txn*16 + coordinator*8 + leaderEpoch)
}

func (w *termWorld) name(txn uint8) Txn {
	return Txn{Producer: termProducer, Epoch: w.epochs[txn], Number: int64(txn) + 1, Version: w.left.version}
}

func (s stored) header(at uint8) record.Header {
	h := record.Header{BaseOffset: kafka.Offset(at), ProducerID: termProducer, ProducerEpoch: s.epoch,
		BaseSequence: kafka.Sequence(s.sequence), Count: 1}
	h.Attributes = [...]record.Attributes{storedData: 0x10, storedMarker: 0x30, storedPlain: 0}[s.kind]
	return h
}

// termStep is one step on the leader, with a Table and LeaderTxns rebuilt from the model's state.
type termStep struct {
	termWorld
	table *Table
	term  *LeaderTxns
	fault string
}

func (w termWorld) step(broken mutant) *termStep {
	s := &termStep{termWorld: w, table: New(), term: NewLeaderTxns(kafka.LeaderEpoch(w.leaderEpoch), kafka.Offset(w.cutBelow))}
	s.table.ForgetUnknown()
	s.term.broken, s.term.known[termProducer] = broken, w.known
	log := &s.logs[s.leader]
	for i, x := range log.at[:log.n] {
		s.apply(x, uint8(i))
	}
	return s
}

func (s *termStep) apply(x stored, at uint8) {
	if x.kind == storedMarker {
		s.table.ApplyEndTxn(x.header(at), record.EndTxn{CoordinatorEpoch: int32(x.coordinator)}, 0)
	} else {
		s.table.Apply(x.header(at), 0)
	}
}

func (s *termStep) store(x stored) {
	log := &s.logs[s.leader]
	s.apply(x, log.n)
	log.at[log.n] = x
	log.n++
}

func (s *termStep) batch(sent, b uint8) stored {
	return stored{kind: storedData, txn: sent, epoch: s.epochs[sent], sequence: s.sequences[sent] + b}
}

// produce delivers batch b of the transaction `sent`. In version 1, the coordinator cannot distinguish it from a
// batch of the next transaction.
func (s *termStep) produce(sent, b uint8) {
	claim, verify := s.term.Begin(s.table, "id", termProducer, s.epochs[sent])
	switch {
	case !verify:
		s.append(claim, sent, b)
	case s.txn < termTxns && !s.decided && s.epochs[sent] == s.epochs[s.txn]:
		s.verification = verification{waits: true, replica: s.leader, leaderEpoch: s.leaderEpoch, sent: sent, b: b, into: s.txn}
	}
}

func (s *termStep) verified() {
	v := s.verification
	s.verification = verification{}
	s.append(Verification{TransactionalID: "id", Guard: VerificationGuard{LeaderEpoch: kafka.LeaderEpoch(v.leaderEpoch)},
		Txn: s.name(v.into)}, v.sent, v.b)
}

func (s *termStep) append(c Verification, sent, b uint8) {
	x, log := s.batch(sent, b), &s.logs[s.leader]
	if c.Txn.isSet() {
		x.txn = uint8(c.Txn.Number - 1)
	}
	present := x.txn == s.txn && !s.decided && c.Guard.LeaderEpoch == s.term.epoch
	d := s.decide(x, &c)
	switch v := d.Original; {
	case d.Action == Refuse:
		if present && !s.cut && !d.IsHeldBack {
			s.fault = "not blocked"
		}
	case v.Exists && log.at[v.Base].txn != x.txn:
		s.fault = "true answer"
	case v.Exists && v.Base < kafka.Offset(s.high) && present && sent == x.txn && s.acked[sent] == b:
		s.acked[sent]++
	case d.Action == Append:
		if s.left.version == 2 && b > 0 && !slices.Contains(log.at[:log.n], s.batch(sent, b-1)) {
			s.fault = "no gap"
		}
		s.store(x)
		s.term.Joined(s.table, c)
	}
}

// decide asks Decide about a batch that has the same records as any other with its numbers. An earlier batch of the client may
// always be in flight.
func (s *termStep) decide(x stored, c *Verification) Decision {
	p := Partition{IsLeader: true, Table: s.table, Txns: s.term, planted: s.term.planted}
	b := Batch{Header: x.header(0), Claim: c, Earlier: Earlier{Unanswered: SomeUnanswered}}
	d := Decide(&p, &b)
	if d.Action == CompareWithLog {
		b.Comparison = Comparison{Base: d.Original.Base, Match: Equal}
		d = Decide(&p, &b)
	}
	if d.IsOvertaken {
		s.term.MarkOvertaken(s.table, termProducer)
	}
	return d
}

// stranger writes with the producer id as another client: a non-transactional batch with the maximum epoch, and a
// batch under another transactional id.
func (s *termStep) stranger() {
	plain := stored{kind: storedPlain, epoch: math.MaxInt16}
	if s.decide(plain, nil).Action == Append {
		s.store(plain)
	}
	if _, verify := s.term.Begin(s.table, "another", termProducer, s.epochs[min(s.txn, termTxns-1)]); !verify {
		s.fault = "no stranger"
	}
}

// mark delivers a marker to the leader, and completes the transaction if the leader can already reply.
func (s *termStep) mark(txn, coordinator, leaderEpoch uint8) {
	k := Marker{Txn: s.name(txn), MarkerEpoch: s.markerEpochs[txn], CoordinatorEpoch: int32(coordinator),
		LeaderEpoch: kafka.LeaderEpoch(leaderEpoch)}
	d := s.term.DecideMarker(s.table, k, s.table.End())
	awaited := txn == s.txn && coordinator == s.coordinator && (leaderEpoch == s.asked || s.term.Plants(mutantTakesOldAnswer))
	if d.Code != kafka.ErrNone {
		if awaited && leaderEpoch == s.leaderEpoch && !s.cut {
			s.fault = "not blocked"
		}
		return
	}
	if d.Write {
		s.store(stored{kind: storedMarker, txn: txn, coordinator: coordinator, epoch: k.MarkerEpoch})
		s.term.Marked(s.table, k, s.table.End())
	}
	if awaited && (d.Await <= kafka.Offset(s.high) || s.term.Plants(mutantAnswersEarly)) {
		s.complete()
	}
}

// complete starts the next transaction. A version 1 client reuses the sequences that were not acknowledged.
func (w *termWorld) complete() {
	last := w.txn
	w.txn, w.decided, w.asked = last+1, false, 0
	if w.txn == termTxns {
		return
	}
	if w.epochs[w.txn] = w.markerEpochs[last]; w.epochs[w.txn] == w.epochs[last] {
		w.sequences[w.txn] = w.sequences[last] + w.acked[last]
	}
}

func (w *termWorld) elect(leader uint8) {
	w.leader, w.leaderEpoch, w.known = leader, w.leaderEpoch+1, txnState{}
}

// check returns the name of an invariant that the leader's log violates, or "".
func (w *termWorld) check() string {
	log := w.logs[w.leader].at[:w.logs[w.leader].n]
	for i, x := range log {
		end := slices.IndexFunc(log[i:], func(y stored) bool { return y.kind == storedMarker })
		switch {
		case x.kind != storedData:
		case end >= 0 && log[i+end].txn != x.txn:
			return "own marker"
		case end < 0 && x.txn < w.txn && !w.cut:
			return "nothing open"
		}
	}
	return ""
}

// termVisit is called for each successor state, with the name and arguments of the step.
type termVisit func(next termWorld, fault, step string, numbers [3]uint8)

// arrivals visits the steps in which a batch, marker or verification reaches the leader.
func (w termWorld) arrivals(broken mutant, visit termVisit) {
	at := func(step string, numbers [3]uint8, do func(*termStep)) {
		s := w.step(broken)
		do(s)
		s.known = s.term.known[termProducer]
		visit(s.termWorld, s.fault, step, numbers)
	}
	for txn := range min(w.txn+1, termTxns) {
		for b := range w.left.batches {
			at("batch", [3]uint8{txn, b}, func(s *termStep) { s.produce(txn, b) })
		}
		for coordinator := range w.coordinator + 1 {
			for epoch := range w.leaderEpoch + 1 {
				if w.markers&markerBit(txn, coordinator, epoch) != 0 {
					at("marker", [3]uint8{txn, coordinator, epoch}, func(s *termStep) { s.mark(txn, coordinator, epoch) })
				}
			}
		}
	}
	if w.verification.waits && w.verification.replica == w.leader {
		at("verified", [3]uint8{}, (*termStep).verified)
	}
	if w.left.strangers {
		at("stranger", [3]uint8{}, (*termStep).stranger)
	}
}

// events visits the coordinator's steps, replication, failovers and truncations.
func (w termWorld) events(visit termVisit) {
	happens := func(possible bool, step string, n uint8, do func(*termWorld)) {
		if next := w; possible {
			do(&next)
			visit(next, "", step, [3]uint8{n})
		}
	}
	open := w.txn < termTxns && !w.decided
	for raise := range uint8(2) {
		fits := w.left.version == 2 && raise == 1 || w.left.version == 1 && (raise == 0 || w.left.fences)
		happens(open && fits, "decide", raise, func(w *termWorld) {
			w.decided, w.markerEpochs[w.txn] = true, w.epochs[w.txn]+kafka.ProducerEpoch(raise)
		})
	}
	for epoch := max(w.asked, w.leaderEpoch); epoch <= w.leaderEpoch+min(w.left.failOvers, 1); epoch++ {
		happens(w.decided, "send", epoch, func(w *termWorld) {
			w.asked, w.markers = epoch, w.markers|markerBit(w.txn, w.coordinator, epoch)
		})
	}
	happens(true, "replicate", 0, func(w *termWorld) { w.logs[1-w.leader], w.high = w.logs[w.leader], w.logs[w.leader].n })
	happens(w.left.failOvers > 0, "fail over", 0, func(w *termWorld) {
		w.left.failOvers--
		w.elect(1 - w.leader)
	})
	happens(w.left.coordinators > 0 && w.decided, "new coordinator", 0, func(w *termWorld) {
		w.left.coordinators, w.coordinator, w.asked = w.left.coordinators-1, w.coordinator+1, 0
	})
	for to := range w.high {
		happens(w.left.loss != noLoss, "cut", to, func(w *termWorld) {
			kept := replicaLog{n: to}
			copy(kept.at[:], w.logs[w.leader].at[:to])
			if w.left.loss == forcedLoss {
				w.cutBelow = to
			}
			w.logs, w.high, w.cut, w.left.loss = [2]replicaLog{kept, kept}, to, true, noLoss
			w.elect(w.leader)
		})
	}
}

// exploreTerms searches breadth-first, and returns the first violation with the shortest trace to it.
func exploreTerms(budget termBudget, broken mutant) (fault, trace string, states int) {
	type node struct {
		world   termWorld
		from    int
		step    string
		numbers [3]uint8
	}
	nodes := []node{{world: termWorld{left: budget}}}
	seen := map[termWorld]struct{}{nodes[0].world: {}}
	for i := 0; i < len(nodes) && fault == ""; i++ {
		w := nodes[i].world
		visit := func(next termWorld, found, step string, numbers [3]uint8) {
			if fault != "" || found == "" && next == w {
				return
			}
			if fault = found; fault == "" {
				fault = next.check()
			}
			if _, old := seen[next]; !old || fault != "" {
				seen[next] = struct{}{}
				nodes = append(nodes, node{next, i, step, numbers})
			}
		}
		if w.logs[w.leader].n < termLogMax {
			w.arrivals(broken, visit)
		}
		w.events(visit)
	}
	var steps []string
	for i := len(nodes) - 1; fault != "" && i > 0; i = nodes[i].from {
		steps = append(steps, fmt.Sprint(nodes[i].step, nodes[i].numbers))
	}
	slices.Reverse(steps)
	return fault, strings.Join(steps, ", "), len(nodes)
}

var termMutants = []struct {
	name   string
	broken mutant
	budget termBudget
	fault  string
}{
	{"a marker's number does not count", mutantIgnoresNumber, termBudget{version: 1, batches: 1}, "own marker"},
	{"a marker counts in a later leader epoch", mutantAnyLeaderEpoch, termBudget{version: 1, batches: 1, failOvers: 1}, "own marker"},
	{"the answer of an earlier leader epoch counts", mutantTakesOldAnswer, termBudget{version: 1, batches: 1, failOvers: 1}, "own marker"},
	{"an old coordinator is obeyed", mutantAnyCoordinator, termBudget{version: 1, batches: 1, failOvers: 1, coordinators: 1}, "own marker"},
	{"a marker is answered before its commit", mutantAnswersEarly, termBudget{version: 2, batches: 1, failOvers: 1}, "nothing open"},
	{"no marker where nothing is open", mutantNoEmptyMarker, termBudget{version: 2, batches: 1, failOvers: 2}, "nothing open"},
	{"any marker ends a transaction in doubt", mutantEndsDoubt, termBudget{version: 1, batches: 1, loss: forcedLoss}, "own marker"},
	{"a batch joins a transaction in doubt", mutantJoinsDoubt, termBudget{version: 1, batches: 1, loss: forcedLoss}, "true answer"},
	{"a copy that comes back short is not marked", 0, termBudget{version: 1, batches: 1, loss: silentLoss}, "true answer"},
	{"a higher epoch joins the open one", mutantHigherEpochJoins, termBudget{version: 2, batches: 1, loss: silentLoss}, "own marker"},
	{"nothing is verified", mutantUnverified, termBudget{version: 1, batches: 1}, "nothing open"},
	{"a verification outlives a marker", mutantVerificationOutlivesMarker, termBudget{version: 1, batches: 1}, "nothing open"},
	{"a claim outlives its leader", mutantVerificationOutlivesLeader, termBudget{version: 1, batches: 1, failOvers: 2}, "nothing open"},
	{"version 2 begins at any sequence", mutantAnyFirstSequence, termBudget{version: 2, batches: 2}, "no gap"},
	{"a retry finds an earlier transaction's batch", mutantRetryOfAnother, termBudget{version: 1, batches: 1}, "true answer"},
	{"plain batches fence a transaction", mutantPlainStateCounts, termBudget{version: 2, batches: 1, strangers: true}, "not blocked"},
	{"any transactional id will do", mutantAnyTransactionalID, termBudget{version: 2, batches: 1, strangers: true}, "no stranger"},
}

func TestTermModel_RefutesEveryMutant(t *testing.T) {
	for _, m := range termMutants {
		fault, trace, states := exploreTerms(m.budget, m.broken)
		if fault != m.fault {
			t.Errorf("%s: breaks %q, want %q: %s", m.name, fault, m.fault, trace)
		}
		t.Logf("%s (%d states): %s", m.name, states, trace)
	}
}

func TestTermModel_Holds(t *testing.T) {
	var budgets []termBudget
	for version := int8(1); version <= 2; version++ {
		small := []termBudget{
			{version: version, batches: 2, fences: true, strangers: true},
			{version: version, batches: 1, failOvers: 1},
			{version: version, batches: 1, loss: forcedLoss},
		}
		large := []termBudget{
			{version: version, batches: 1, failOvers: 2, fences: true},
			{version: version, batches: 1, failOvers: 1, coordinators: 1},
			{version: version, batches: 2, failOvers: 1, loss: forcedLoss, fences: true},
		}
		budgets = append(budgets, sizetest.Pick(small, slices.Concat(small, large))...)
	}
	for _, budget := range append(budgets, termBudget{version: 2, batches: 1, loss: silentLoss}) {
		fault, trace, states := exploreTerms(budget, 0)
		if fault != "" {
			t.Errorf("%+v breaks %q: %s", budget, fault, trace)
		}
		t.Logf("%+v: %d states", budget, states)
	}
}
