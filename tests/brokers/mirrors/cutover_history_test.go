package mirrors_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/copying/resume"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// startTwenty starts two clusters that both have twenty records of "orders". While the mirroring cluster is down,
// `lose` makes the source lose the last ten, write twenty other records from offset 10, and delete the records
// below `start`.
func startTwenty(t *testing.T) (_ fixture.Sites, lose func(start int64)) {
	s := startOrders(t, 1)
	s.Topic("invoices", 1)
	s.Mirror("invoices")
	older := s.Source.Brokers[0].CopyDisk()
	s.Write("orders", 10, 20)
	s.AwaitEnd("orders", 20)
	return s, func(start int64) {
		s.Target.StopAll()
		rewind(s, older)
		s.Write("orders", 100, 120)
		s.Source.MustTrim("orders", start)
		s.Target.StartAll()
		polling.Within(time.Minute).Until(s.T, "the link has a status", func() bool { return s.MirrorOf("invoices").Name != "" })
	}
}

func wantDiverged(t *testing.T, m cutover.GroupMigration, from, to kafka.Offset) {
	t.Helper()
	if want := []cutover.Change{{Kind: resume.Diverged, Topic: "orders", From: from, To: to}}; !slices.Equal(m.Changes, want) {
		t.Errorf("want a line for %d, which becomes %d: %+v, %v", from, to, m, m.Error)
	}
}

func TestHistory_ADeletedCopyIsComparedBeforeItsOffsetsCount(t *testing.T) {
	for start, want := range map[int64]kafka.Offset{0: 10, 12: 12} {
		brokertest.Bubble(t, func(t *testing.T) {
			s, lose := startTwenty(t)
			s.Target.SeekGroup("billing", "orders", 20)
			s.Target.SeekGroup("early", "orders", 8)
			deleteMirror(s, "orders")
			wantUnverified := func(want ...bool) {
				t.Helper()
				leads, err := s.Link().Leads(t.Context(), cutover.TopicSelector{})
				if err != nil || !slices.EqualFunc(leads, want, func(x cutover.Lead, is bool) bool { return x.Unverified == is }) {
					t.Errorf("want the doubts %v: %+v, %v", want, leads, err)
				}
			}
			wantUnverified(false, false)
			stale, err := s.Link().PlanCopy(t.Context(), cutover.CreateRequest{})
			if err != nil || len(stale.Groups) != 2 || len(stale.Groups[0].Changes) > 0 {
				t.Fatalf("the source is sound: %+v, %v", stale.Groups, err)
			}
			lose(start)
			wantUnverified(true, false)
			if err := s.Link().Create(t.Context(), cutover.CreateRequest{}, &stale); err == nil {
				t.Fatal("a plan from before the loss was carried out")
			}
			plan, err := s.Link().PlanCopy(t.Context(), cutover.CreateRequest{})
			if err == nil {
				err = s.Link().Create(t.Context(), cutover.CreateRequest{}, &plan)
			}
			if err != nil || len(plan.Groups) != 2 {
				t.Fatalf("%+v, %v", plan.Groups, err)
			}
			wantDiverged(t, plan.Groups[0], 20, want)
			s.WantPosition("billing", "orders", int64(want))
			s.WantPosition("early", "orders", max(8, start)) // below the log start, "latest" would skip everything
		})
	}
}

// The source deletes records while the operator confirms the plan. The new mirror would start beyond the planned offset.
func TestHistory_NoGroupInheritsAnOffsetThatTheSourceHasJustDeleted(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s, _ := startTwenty(t)
		s.Target.SeekGroup("early", "orders", 8)
		deleteMirror(s, "orders")
		for _, isStale := range []bool{true, false} {
			plan, err := s.Link().PlanCopy(t.Context(), cutover.CreateRequest{})
			if err != nil {
				t.Fatalf("plan the copy: %v", err)
			}
			s.Source.MustTrim("orders", 12)
			err = s.Link().Create(t.Context(), cutover.CreateRequest{}, &plan)
			if (err != nil) != isStale {
				t.Fatalf("planned before the trim = %v: Create returned %v; want an error only for such a plan", isStale, err)
			}
		}
		s.WantPosition("early", "orders", 12)
	})
}

// The source deletes records while the operator confirms the plan. The mirror follows once a second, so the delay decides
// whether it still has them when the group moves.
func TestHistory_NoGroupMovesToAnOffsetThatTheMirrorIsAboutToDelete(t *testing.T) {
	for i := range 11 {
		isPaused, delay := i == 10, time.Duration(i)*time.Second/10
		brokertest.Bubble(t, func(t *testing.T) {
			s, _ := startTwenty(t)
			change := []kadm.AlterConfig{{Name: config.DeletionPausedKey, Value: new(strconv.FormatBool(isPaused))}}
			answers, err := kadm.NewClient(s.Target.Admin).AlterBrokerConfigs(t.Context(), change)
			if err != nil || answers[0].Err != nil {
				t.Fatalf("set deletion.paused: %v, %v", answers, err)
			}
			s.Source.SeekGroup("billing", "orders", 8)
			moves, err := s.Link().PlanGroups(t.Context(), []string{"billing"})
			if err != nil {
				t.Fatalf("plan the migration: %v", err)
			}
			<-time.After(delay)
			s.Source.MustTrim("orders", 12)
			moves, err = s.Link().MigrateGroups(t.Context(), moves)
			if err != nil {
				t.Fatalf("migrate the group: %v", err)
			}
			m := moves[0]
			position, start := int64(12), kafka.Offset(12)
			changes := []cutover.Change{{Kind: resume.Raised, Topic: "orders", From: 8, To: 12}}
			if isPaused {
				position, start, changes = 8, 0, nil
			}
			<-time.After(20 * time.Second)
			if got := s.MirrorOf("orders").Partitions[0].Start; got != start || !slices.Equal(m.Changes, changes) {
				t.Errorf("paused = %v, delay %v: log start = %d, changes = %v; want %d and %v",
					isPaused, delay, got, m.Changes, start, changes)
			}
			s.WantPosition("billing", "orders", position)
		})
	}
}

func TestHistory_AGroupMovesNoFurtherThanBothSidesAgree(t *testing.T) {
	// with log start offset 12, the point of divergence cannot be found
	for start, want := range map[int64]kafka.Offset{0: 10, 12: 0} {
		brokertest.Bubble(t, func(t *testing.T) {
			s, lose := startTwenty(t)
			lose(start)
			s.AwaitProblem("orders", mirrorsource.Diverged)
			s.Source.SeekGroup("billing", "orders", 15)
			s.WantPromoted(fixture.Forced)
			wantDiverged(t, moveGroup(s, "billing"), 15, want)
			s.WantPosition("billing", "orders", int64(want))
		})
	}
}

func TestHistory_AnOldSiteThatReturnsShorterMovesNoGroupPastItsLoss(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s, lose := startTwenty(t)
		s.PromoteOnly("orders")
		s.Source.SeekGroup("sound", "orders", 18)
		if m := moveGroup(s, "sound"); m.Error != nil || len(m.Changes) > 0 {
			t.Errorf("the source is sound: %+v", m)
		}
		lose(0)
		s.Source.SeekGroup("billing", "orders", 15)
		p := s.WantPromoted(only(s, "invoices", "billing"))
		wantDiverged(t, p.Groups[0], 15, 10)

		s.AwaitLosses("orders-0 late 10 to 29 open")
		s.Source.MustTrim("orders", 25) // only the stored loss range still shows the divergence, and it may start too late
		s.Source.SeekGroup("reports", "orders", 27)
		wantDiverged(t, moveGroup(s, "reports"), 27, 0)
	})
}

func TestHistory_NoGroupPassesUncheckedRecordsUntilTheyAreAccepted(t *testing.T) {
	for _, isStandby := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			s, lose := startTwenty(t)
			lose(25)
			s.Source.SeekGroup("billing", "orders", 27)
			s.AwaitEnd("orders", 30)
			if isStandby {
				s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
				polling.Within(time.Minute).Until(s.T, "a round ends", func() bool { return s.Status().Rounds > 0 })
				if p := s.Plan(fixture.Forced); len(p.Missing) != 1 || p.Missing[0].Resource != "group billing" ||
					p.Window != mirrorcall.Never {
					t.Errorf("want a line for billing, and no window: %v, %s", p.Missing, p.Window)
				}
				s.WantPosition("billing", "orders", 0)
			} else { // After `mirror accept`, the offset 0 would lie below the log start.
				if m := moveGroup(s, "billing"); m.Error == nil || m.Error.Cause != mirrorstatus.UncheckedRecords {
					t.Errorf("migration = %+v, want a refusal for unchecked records", m)
				}
				s.WantPosition("billing", "orders", -1)
			}
			if acceptAll(s); isStandby {
				s.AwaitRounds()
			} else {
				moveGroup(s, "billing")
			}
			s.WantPosition("billing", "orders", 27)
		})
	}
}

// The source leaves the topics that the link's user may not describe out of a group's offsets, without an error.
func TestHistory_NoGroupMovesWhileTheSourceHidesAMirroredTopic(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		s.Target.AdminListeners = true
		s.Source.Brokers[0].Settings = []config.Setting{brokertest.Setting("super.users", "User:ANONYMOUS")}
		s.Source.Start()
		s.Target.Start()
		for _, topic := range []string{"invoices", "orders"} {
			s.Topic(topic, 1)
			s.Write(topic, 0, 10)
			s.Source.SeekGroup("billing", topic, 4)
			s.Mirror(topic)
			s.AwaitEnd(topic, 10)
		}
		allow := func(topic string) {
			s.MustAdmin(kadm.NewClient(s.Source.Admin).CreateACLs(t.Context(), kadm.NewACLs().Allow("User:ANONYMOUS").Topics(topic).
				Groups("*").Clusters().Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral)))
		}
		allow("invoices")
		s.Source.SetSecurityMode(s.Source.Admin, "enforce")
		s.Source.Brokers[0].Kill(1)
		s.Source.Brokers[0].Settings = nil
		s.Source.StartAll()
		<-time.After(time.Minute)

		if m := moveGroup(s, "billing"); m.Error == nil || m.Error.Cause != mirrorsource.Forbidden {
			t.Errorf("migration = %+v, want a refusal for the hidden topic", m)
		}
		invoices, err := cutover.ParseSelector("invoices")
		if err != nil {
			t.Fatal(err)
		}
		wantRefusedFor(s, cutover.Promotion{Topics: invoices}, cutover.NotMigrated)
		s.WantPosition("billing", "invoices", -1)

		allow("orders")
		<-time.After(time.Minute)
		moveGroup(s, "billing")
		s.WantPosition("billing", "orders", 4)
	})
}

func TestHistory_AWayBackRaisesNoOffsetPastWhatTheSourceHasLost(t *testing.T) {
	for _, promoted := range []string{"invoices", "invoices|orders"} {
		brokertest.Bubble(t, func(t *testing.T) {
			s, _ := startTwenty(t)
			older := s.Source.Brokers[0].CopyDisk()
			s.Write("orders", 20, 25)
			s.AwaitEnd("orders", 25)
			s.PromoteOnly(promoted)
			s.Target.SeekGroup("billing", "invoices", 0)
			s.Target.SeekGroup("billing", "orders", 25)
			rewind(s, older)
			s.WantFailback(s.FailbackOf("invoices"))
			if got := s.Source.Position("billing", "orders"); got != 20 {
				t.Errorf("%s: billing is at %d of the source, which gives the offsets from 20 on to other records", promoted, got)
			}
		})
	}
}
