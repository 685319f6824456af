package brokers_test

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/protocol/kafka"
)

// startTwenty starts two clusters that both have twenty records of "orders". While the mirroring cluster is down,
// `lose` makes the source lose the last ten, write twenty other records from offset 10, and delete the records
// below `start`.
func startTwenty(t *testing.T) (_ sites, lose func(start int64)) {
	s := startOrders(t, 1)
	s.topic("invoices", 1)
	s.mirror("invoices")
	older := s.there.boxes[0].copyDisk()
	s.write("orders", 10, 20)
	s.awaitEnd("orders", 20)
	return s, func(start int64) {
		s.here.stopAll()
		s.rewind(older)
		s.write("orders", 100, 120)
		s.there.mustTrim("orders", start)
		s.here.startAll()
		s.here.within(time.Minute, "the link has a status", func() bool { return s.mirrorOf("invoices").Name != "" })
	}
}

func wantDiverged(t *testing.T, m cutover.GroupMigration, from, to kafka.Offset) {
	t.Helper()
	if want := []cutover.Change{{Kind: cutover.Diverged, Topic: "orders", From: from, To: to}}; !slices.Equal(m.Changes, want) {
		t.Errorf("want a line for %d, which becomes %d: %+v, %v", from, to, m, m.Error)
	}
}

func TestHistory_ADeletedCopyIsComparedBeforeItsOffsetsCount(t *testing.T) {
	for start, want := range map[int64]kafka.Offset{0: 10, 12: 12} {
		bubble(t, func(t *testing.T) {
			s, lose := startTwenty(t)
			s.here.seek("billing", "orders", 20)
			s.here.seek("early", "orders", 8)
			s.deleteMirror("orders")
			wantUnverified := func(want ...bool) {
				t.Helper()
				leads, err := s.link().Leads(t.Context(), cutover.TopicSelector{})
				if err != nil || !slices.EqualFunc(leads, want, func(x cutover.Lead, is bool) bool { return x.Unverified == is }) {
					t.Errorf("want the doubts %v: %+v, %v", want, leads, err)
				}
			}
			wantUnverified(false, false)
			stale, err := s.link().PlanCopy(t.Context(), cutover.CreateRequest{})
			if err != nil || len(stale.Groups) != 2 || len(stale.Groups[0].Changes) > 0 {
				t.Fatalf("the source is sound: %+v, %v", stale.Groups, err)
			}
			lose(start)
			wantUnverified(true, false)
			if err := s.link().Create(t.Context(), cutover.CreateRequest{}, &stale); err == nil {
				t.Fatal("a plan from before the loss was carried out")
			}
			plan, err := s.link().PlanCopy(t.Context(), cutover.CreateRequest{})
			if err == nil {
				err = s.link().Create(t.Context(), cutover.CreateRequest{}, &plan)
			}
			if err != nil || len(plan.Groups) != 2 {
				t.Fatalf("%+v, %v", plan.Groups, err)
			}
			wantDiverged(t, plan.Groups[0], 20, want)
			s.wantPosition("billing", "orders", int64(want))
			s.wantPosition("early", "orders", 8)
		})
	}
}

func TestHistory_AGroupMovesNoFurtherThanBothSidesAgree(t *testing.T) {
	// with log start offset 12, the point of divergence cannot be found
	for start, want := range map[int64]kafka.Offset{0: 10, 12: 0} {
		bubble(t, func(t *testing.T) {
			s, lose := startTwenty(t)
			lose(start)
			s.awaitTrouble("orders", mirrorsource.Diverged)
			s.there.seek("billing", "orders", 15)
			s.wantPromoted(forced)
			wantDiverged(t, s.moveGroup("billing"), 15, want)
			s.wantPosition("billing", "orders", int64(want))
		})
	}
}

func TestHistory_AnOldSiteThatReturnsShorterMovesNoGroupPastItsLoss(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s, lose := startTwenty(t)
		s.promoteOnly("orders")
		s.there.seek("sound", "orders", 18)
		if m := s.moveGroup("sound"); m.Error != nil || len(m.Changes) > 0 {
			t.Errorf("the source is sound: %+v", m)
		}
		lose(0)
		s.there.seek("billing", "orders", 15)
		p := s.wantPromoted(s.only("invoices", "billing"))
		wantDiverged(t, p.Groups[0], 15, 10)

		s.awaitLosses("orders-0 late 10 to 29 open")
		s.there.mustTrim("orders", 25) // only the stored loss range still shows the divergence, and it may start too late
		s.there.seek("reports", "orders", 27)
		wantDiverged(t, s.moveGroup("reports"), 27, 0)
	})
}

func TestHistory_NoGroupPassesUncheckedRecordsUntilTheyAreAccepted(t *testing.T) {
	for _, isStandby := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			s, lose := startTwenty(t)
			lose(25)
			s.there.seek("billing", "orders", 27)
			s.awaitEnd("orders", 30)
			if isStandby {
				s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
				s.here.within(time.Minute, "a round ends", func() bool { return s.status().Rounds > 0 })
				if p := s.plan(forced); len(p.Missing) != 1 || p.Missing[0].Resource != "group billing" || p.Window != mirrorcall.Never {
					t.Errorf("want a line for billing, and no window: %v, %s", p.Missing, p.Window)
				}
			} else {
				wantDiverged(t, s.moveGroup("billing"), 27, 0)
			}
			s.wantPosition("billing", "orders", 0)
			if s.acceptAll(); isStandby {
				s.awaitRounds()
			} else {
				s.moveGroup("billing")
			}
			s.wantPosition("billing", "orders", 27)
		})
	}
}

func TestHistory_AWayBackRaisesNoOffsetPastWhatTheSourceHasLost(t *testing.T) {
	for _, promoted := range []string{"invoices", "invoices|orders"} {
		bubble(t, func(t *testing.T) {
			s, _ := startTwenty(t)
			older := s.there.boxes[0].copyDisk()
			s.write("orders", 20, 25)
			s.awaitEnd("orders", 25)
			s.promoteOnly(promoted)
			s.here.seek("billing", "invoices", 0)
			s.here.seek("billing", "orders", 25)
			s.rewind(older)
			s.wantFailback(s.failbackOf("invoices"))
			if got := s.there.position("billing", "orders"); got != 20 {
				t.Errorf("%s: billing is at %d of the source, which gives the offsets from 20 on to other records", promoted, got)
			}
		})
	}
}
