package group

import (
	"fmt"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// heldRig runs group g with a log that also keeps transactional records and markers.
type heldRig struct {
	t   testing.TB
	m   *Machine
	now kafka.Timestamp
	log []effect.Stored
}

var heldProducer = effect.Producer{ID: 7}

func newHeldRig(t testing.TB) *heldRig {
	r := newMissedRig(t)
	return &heldRig{t: t, m: r.m, now: r.now}
}

func (r *heldRig) take(e Effects) {
	for _, record := range e.Records {
		s := effect.Stored{Record: record, Kind: effect.Plain, Timestamp: r.now}
		if e.Transaction != nil {
			s.Kind, s.Producer = effect.Transactional, *e.Transaction
		}
		r.log = append(r.log, s)
	}
	r.now++
}

func (r *heldRig) commit(partition int32, offset int64) {
	q := commitRequest("", -1, offset)
	q.Topics[0].Partitions[0].Partition = partition
	r.take(r.m.Commit(r.now, 0, q))
}

func (r *heldRig) send(partition int32, offset int64) {
	q := TxnCommitRequest{CommitRequest: commitRequest("", -1, offset), Producer: heldProducer}
	q.Topics[0].Partitions[0].Partition = partition
	r.take(r.m.CommitInTransaction(r.now, 0, q))
}

// end appends a marker. The changed gaps stay unwritten, as if the coordinator might stop before its next tick.
func (r *heldRig) end(kind effect.Kind) {
	r.log = append(r.log, effect.Stored{Kind: kind, Producer: heldProducer})
	r.take(r.m.EndTransaction(r.now, 0, Marker{Producer: heldProducer.ID, Commit: kind == effect.CommitMarker, Written: true}))
}

func (r *heldRig) purge(partition int32, from, to int64) {
	list := []wire.TellRemovalsRequestRemoval{removal(partition, from, to, wire.MissedByTrim)}
	r.take(r.m.NoteRemovals(r.now, 0, NewRemovals(list), 0))
}

func (r *heldRig) reload() {
	r.m = New(r.m.settings)
	if err := replayAll(r.m, r.log); err != nil {
		r.t.Fatal(err)
	}
	r.take(r.m.Loaded(r.now))
}

func (r *heldRig) total() (sum int64) {
	for _, t := range r.m.Missed("g") {
		sum += t.Total
	}
	return sum
}

// heldModel says for each offset whether the group has missed it. An offset that is deleted uncommitted is missed,
// unless it was below a pending offset then, and that offset commits.
type heldModel struct {
	committed, pending, from, start int64 // pending is 0 without an open transaction
	missed                          int64
	excusable                       int64
}

func (w *heldModel) purge() {
	w.from, w.start = w.start, w.start+2
	for offset := max(w.from, w.committed); offset < w.start; offset++ {
		if offset < w.pending {
			w.excusable++
		} else {
			w.missed++
		}
	}
}

func (w *heldModel) end(commits bool) {
	if commits {
		w.committed = max(w.committed, w.pending)
	} else {
		w.missed += w.excusable
	}
	w.pending, w.excusable = 0, 0
}

// heldFault returns a short history after which the total differs from the model's, or "" if there is none. `bend` is
// called before each commit marker.
func heldFault(t *testing.T, bend func(*Machine)) string {
	const actions, depth = 7, 6
	for history := range 117_649 {
		r, w := newHeldRig(t), heldModel{committed: 1}
		r.commit(0, 1)
		var steps []int
		for rest := history; len(steps) < depth; rest /= actions {
			steps = append(steps, rest%actions)
			switch rest % actions {
			case 0:
				if w.pending == 0 {
					w.pending = w.committed + 2
					r.send(0, w.pending)
				}
			case 1:
				w.purge()
				r.purge(0, w.from, w.start)
			case 2: // the leader repeats its last notice
				r.purge(0, w.from, w.start)
			case 3:
				bend(r.m)
				w.end(true)
				r.end(effect.CommitMarker)
			case 4:
				w.end(false)
				r.end(effect.AbortMarker)
			case 5: // a plain commit supersedes the pending offset
				w.end(false)
				w.committed += 3
				r.commit(0, w.committed)
			case 6:
				r.reload()
			}
			// While a gap is held, it also includes the offsets from the pending one on.
			if got := r.total(); got > w.missed || got < w.missed && w.excusable == 0 {
				return fmt.Sprintf("after the actions %v, %d offsets count as missed; want %d", steps, got, w.missed)
			}
		}
	}
	return ""
}

func TestHeld_ModelHoldsAndRefutesMutants(t *testing.T) {
	if fault := heldFault(t, func(*Machine) {}); fault != "" {
		t.Error(fault)
	}
	k := missedKey{"g", missedTopic}
	for name, bend := range map[string]func(*Machine){
		"a commit excuses nothing":   func(m *Machine) { m.missed.release(k, 0, kafka.NoOffset) },
		"a commit excuses every gap": func(m *Machine) { delete(m.missed.held, k) },
	} {
		if heldFault(t, bend) == "" {
			t.Errorf("mutant %q was not refuted", name)
		}
	}
}

func TestHeld_Traces(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(*heldRig)
		want int64
	}{
		"it commits": {func(r *heldRig) { r.end(effect.CommitMarker) }, 0},
		"it aborts":  {func(r *heldRig) { r.end(effect.AbortMarker) }, 60},
		"it jumps and commits": {func(r *heldRig) {
			r.purge(0, 100, 120)
			r.send(0, 150)
			r.end(effect.CommitMarker)
		}, 20},
		"another producer commits beyond it": {func(r *heldRig) {
			r.take(r.m.CommitInTransaction(r.now, 0, txnCommit(8, 0, 150)))
			r.m.EndTransaction(r.now, 0, Marker{Producer: 8, Commit: true, Written: true})
		}, 60},
	} {
		t.Run(name, func(t *testing.T) {
			r := newHeldRig(t)
			r.commit(0, 40)
			r.send(0, 100)
			r.purge(0, 0, 100)
			if shown, counted := r.m.ListMissed().Value, r.m.TakeMissedCount(); len(shown) > 0 || counted > 0 {
				t.Errorf("before the marker, %v have gaps and %d offsets are counted", shown, counted)
			}
			c.do(r)
			if total, counted := r.total(), r.m.TakeMissedCount(); total != c.want || counted != c.want || len(r.m.missed.held) > 0 {
				t.Errorf("the total is %d and the count %d, with %v held; want %d", total, counted, r.m.missed.held, c.want)
			}
		})
	}
}

func TestHeld_MorePartitionsThanAHistoryLists(t *testing.T) {
	const partitions = gapsKept + 4
	for _, c := range []struct {
		marker  effect.Kind
		isMoved bool
		want    int64
	}{{effect.CommitMarker, false, 0}, {effect.AbortMarker, false, 10 * partitions}, {effect.AbortMarker, true, 10 * partitions}} {
		r := newHeldRig(t)
		for p := range int32(partitions) {
			r.commit(p, 10)
			r.send(p, 20)
			r.purge(p, 0, 20)
		}
		if c.isMoved {
			r.reload()
		}
		r.end(c.marker)
		r.take(r.m.Tick(r.now))
		if r.reload(); r.total() != c.want {
			t.Errorf("%+v: the total is %d", c, r.total())
		}
	}
}

func TestCut_AMembersTransactionInARecreatedTopic(t *testing.T) {
	for name, c := range map[string]struct {
		asksBefore, rebalances, asksAfter, isLone bool
		want                                      int64
	}{
		"it rebalances and fetches":         {rebalances: true, asksAfter: true},
		"it only rebalances":                {rebalances: true, want: 95},
		"it only fetches":                   {asksAfter: true, want: 95},
		"it fetches before it rebalances":   {asksBefore: true, rebalances: true, want: 95},
		"the commit does not name a member": {rebalances: true, asksAfter: true, isLone: true, want: 95},
	} {
		t.Run(name, func(t *testing.T) {
			r, generation := newCutRig(t), int32(1)
			r.enter("a")
			r.advance(r.m.settings.InitialDelay)
			r.sync("a", generation, "a", "all")
			old := cutCommit(100)
			old.Topics[0].TopicID, old.MemberID, old.Generation = kafka.TopicID{6}, "a", generation
			r.take(r.m.Commit(r.now, r.call(), old))
			r.advance(time.Second)
			if c.asksBefore {
				r.wantTold("/consumer", 0, kafka.ErrNone)
			}
			if c.rebalances {
				generation++
				r.join(joinRequest("a"))
				r.sync("a", generation, "a", "all")
			}
			if c.asksAfter {
				r.wantTold("/consumer", 0, kafka.ErrNone)
			}
			q := TxnCommitRequest{CommitRequest: cutCommit(95), Producer: heldProducer}
			if !c.isLone {
				q.Generation, q.MemberID = generation, "a"
			}
			e := r.m.CommitInTransaction(r.now, r.call(), q)
			r.want("code", e.Replies[0].Response.(*wire.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode, 0)
			r.want("missed offsets", r.m.TakeMissedCount(), c.want)
		})
	}
}

func TestMissed_AbandonedGroupsLeaveRoomForAGroupWithMembers(t *testing.T) {
	r := newMissedRig(t)
	r.mustCommit("g", 0, 10)
	r.enter("a")
	r.m.missed.weight = missedRoom
	r.retain(0, 20)
	r.want("gaps", r.shown(), "10 retention:10-20")
}

func TestMissed_AbandonedGroupsLeaveRoomForAGroupThatAssigns(t *testing.T) {
	r := newMissedRig(t)
	r.mustCommit("g", 0, 10)
	r.m.missed.weight = missedRoom
	r.retain(0, 20)
	r.want("gaps", r.shown(), "10 retention:10-20")
}
