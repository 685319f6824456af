package brokers_test

import (
	"testing"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
)

// workSome leaves the jobs 2 and 5 to 9 unfinished.
func (y yard) workSome() *hand {
	y.setGroup("share.auto.offset.reset", "earliest")
	y.fill(10)
	a := y.hire("a")
	a.gets(5, "0-4x1")
	a.accepts(0, 1)
	a.accepts(3, 4)
	return a
}

func TestQueue_AStandbyHasTheStartOffset(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("jobs", 1)
		a := yardOf(s.there).workSome()
		s.call(mirrorcall.Call{Kind: mirrorcall.Stand, Pattern: "jobs"})
		s.awaitRounds()
		here := yardOf(s.here)
		here.wantFigures("start 2, waiting 8")
		a.connect()
		a.gets(1, "2-2x2")
		a.accepts(2, 2)
		s.awaitRounds()
		if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		here.hire("b").gets(20, "5-9x1")
	})
}

func TestQueue_MovesOnceItsWorkersHaveStopped(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("jobs", 1)
		a := yardOf(s.there).workSome()
		s.mirror("jobs")
		if m := s.moveGroup("work"); m.Error == nil || m.Error.Cause != source.HasMembers {
			t.Errorf("with a member: %+v", m)
		}
		a.beat(-1)
		if m := s.moveGroup("work"); m.Error != nil || m.Raised != 1 {
			t.Fatalf("%+v", m)
		}
		b := yardOf(s.here).hire("b")
		b.gets(20, "2-9x1") // of a mirror
		b.accepts(2, 9)
	})
}

func TestQueue_IsRestoredWithItsStartOffset(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		v := startVault(t, 1)
		v.topic("jobs", 1)
		yardOf(v.txnFlock).workSome()
		yardOf(v.txnFlock).addPartition(3)
		v.point()
		v.stopAll()

		w := v.another(1)
		if r := w.awaitRestore(w.beginRestore(archivecall.Call{Restore: archivecall.Wish{All: true}})); r.Groups != 1 {
			t.Fatalf("%+v", r)
		}
		yardOf(w.txnFlock).setGroup("share.auto.offset.reset", "latest")
		b := yardOf(w.txnFlock).hire("b")
		b.gets(20, "2-9x1")
		b.partition = 1
		b.gets(20, "0-2x1")
	})
}
