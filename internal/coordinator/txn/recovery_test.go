package txn

import (
	"testing"

	"holdfast/internal/protocol/kafka"
)

func (d *fixture) recoverWhole() {
	d.settings.RecoveredAt = d.settings.Epoch + 1
	d.load()
	d.pass(0)
}

func (d *fixture) recoverCut() {
	d.settings.TruncatedAt = d.settings.Epoch + 1
	d.recoverWhole()
}

func TestRecovery_AStoredDecisionIsNeverContradicted(t *testing.T) {
	for _, commit := range []bool{true, false} {
		d := newFixture(t)
		p := d.start("a")
		d.must(d.add("a", p, part(0)))
		d.must(second(d.end(3, "a", p, commit)))
		d.recoverCut()
		if f := d.m.Inquire(p).Value; f.Outcome != InDoubt || f.Decision == Unknown || (f.Decision == Committed) != commit {
			t.Errorf("finding %+v", f)
		}
		d.want("the opposite", d.resolve("a", !commit), kafka.ErrInvalidTxnState)
		d.want("the same", d.resolve("a", commit), ok)
		d.want("a commit that may mean a lost transaction", second(d.end(4, "a", p, true)), kafka.ErrProducerFenced)
		d.want("one of a lost id", second(d.end(4, "b", p, true)), kafka.ErrProducerFenced)
	}
}

func TestRecovery_TheCommitBeforeTheNewestTransactionIsKnown(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	d.must(d.verify("a", p, true, part(0)))
	next, _ := d.end(5, "a", p, true)
	d.deliver()
	d.must(d.verify("a", next, true, part(1)))
	d.recoverCut()
	if f := d.m.Inquire(p).Value; f.Decision != Committed {
		t.Errorf("finding %+v", f)
	}
}

func TestRecovery_EndTxnLearnsWhatWasResolved(t *testing.T) {
	for _, version := range []int16{4, 5} {
		for _, commit := range []bool{true, false} {
			d := newFixture(t)
			p := d.start("a")
			d.must(d.verify("a", p, true, part(0)))
			d.recoverCut()
			d.must(d.resolve("a", commit))
			for range 2 {
				d.want("the opposite", second(d.end(version, "a", p, !commit)), kafka.ErrInvalidTxnState)
				next, code := d.end(version, "a", p, commit)
				if code != ok || version == 5 && next.ID == p.ID {
					t.Fatalf("version %d: %v, goes on as %v", version, code, next)
				}
				d.load()
			}
		}
	}
}

func TestRecovery_AWholeLogPutsNothingInDoubt(t *testing.T) {
	d := newFixture(t)
	by := map[string]Producer{}
	for _, id := range []string{"second", "decided", "open", "left", "replaced"} {
		by[id] = d.start(id)
		d.must(d.add(id, by[id], part(0)))
	}
	d.must(second(d.end(3, "second", by["second"], true)))
	d.deliver()
	d.must(d.add("second", by["second"], part(0)))
	d.must(second(d.end(3, "decided", by["decided"], true)))
	d.recoverWhole()
	d.want("another batch", d.verify("open", by["open"], false, part(0)), kafka.ErrInvalidProducerIDMapping)
	d.want("one of several of its epoch", second(d.end(4, "second", by["second"], true)), kafka.ErrTransactionAbortable)
	d.want("a new instance", second(d.initWith(5, initOf("replaced", noProducer, minute))), parked)
	for range 2 {
		d.want("a repeated commit", second(d.end(4, "decided", by["decided"], true)), ok)
		d.want("the commit", second(d.end(4, "open", by["open"], true)), ok)
		d.load()
	}
	d.pass(minute)
	d.deliver()
	d.want("after its timeout", second(d.end(4, "left", by["left"], true)), kafka.ErrInvalidTxnState)
	for id, want := range map[string]State{"decided": CompleteCommit, "open": CompleteCommit, "left": CompleteAbort} {
		d.wantState(id, want)
		if next := d.start(id); next.ID == by[id].ID {
			t.Errorf("%v is used again", next)
		}
	}
}
