package brokers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// workSome writes ten records and has a share consumer accept all but offsets 2 and 5 to 9.
func (y shareRig) workSome() *shareConsumer {
	y.setGroup("share.auto.offset.reset", "earliest")
	y.fill(10)
	a := y.joinConsumer("a")
	a.gets(5, "0-4x1")
	a.accepts(0, 1)
	a.accepts(3, 4)
	return a
}

func TestQueue_AStandbyHasTheStartOffset(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("jobs", 1)
		a := shareRigOf(s.there).workSome()
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "jobs"})
		s.awaitRounds()
		here := shareRigOf(s.here)
		here.wantFigures("start 2, waiting 8")
		a.connect()
		a.gets(1, "2-2x2")
		a.accepts(2, 2)
		s.awaitRounds()
		if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		here.joinConsumer("b").gets(20, "5-9x1")
	})
}

func TestQueue_MovesOnceItsWorkersHaveStopped(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("jobs", 1)
		a := shareRigOf(s.there).workSome()
		s.mirror("jobs")
		if m := s.moveGroup("work"); m.Error == nil || m.Error.Cause != mirrorsource.HasMembers {
			t.Errorf("with a member: %+v", m)
		}
		a.heartbeat(-1)
		if m := s.moveGroup("work"); m.Error != nil || m.Raised != 1 {
			t.Fatalf("%+v", m)
		}
		b := shareRigOf(s.here).joinConsumer("b")
		b.gets(20, "2-9x1") // these records come from a mirror
		b.accepts(2, 9)
	})
}

func TestQueue_IsRestoredWithItsStartOffset(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("jobs", 1)
		shareRigOf(v.txnFlock).workSome()
		shareRigOf(v.txnFlock).addPartition(3)
		v.point()
		v.stopAll()

		w := v.another(1)
		if r := w.awaitRestore(w.beginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}})); r.Groups != 1 {
			t.Fatalf("%+v", r)
		}
		shareRigOf(w.txnFlock).setGroup("share.auto.offset.reset", "latest")
		b := shareRigOf(w.txnFlock).joinConsumer("b")
		b.gets(20, "2-9x1")
		b.partition = 1
		b.gets(20, "0-2x1")
	})
}

// wantSettings checks the settings that are set on the group itself, ignoring defaults.
func (f *txnFlock) wantSettings(group, want string) {
	f.t.Helper()
	q := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceName: group,
		ResourceType: kmsg.ConfigResourceTypeGroupConfig}}}
	var own []string
	for _, c := range request[*kmsg.DescribeConfigsResponse](f.t, f.admin, q).Resources[0].Configs {
		if c.Source == kmsg.ConfigSourceGroupConfig {
			own = append(own, c.Name+"="+*c.Value)
		}
	}
	if slices.Sort(own); strings.Join(own, " ") != want {
		f.t.Errorf("group %s has the settings %q, want %q", group, own, want)
	}
}

func TestQueue_AStandbyKeepsDeadLettersAndPauses(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("jobs", 1)
		s.topic("other", 1)
		there, here := shareRigOf(s.there), shareRigOf(s.here)
		there.createDLQ(1)
		there.setGroup(config.DeadLetterTopicKey, "dlq.work")
		there.setGroup(config.ShareBackoffKey, "1")
		there.workSome()
		here.setGroup(config.ShareDeliveryLimitKey, "2")
		s.there.seek("stranger", "other", 0)
		for _, group := range []string{"stranger", "unborn"} {
			there.alter(kmsg.ConfigResourceTypeGroupConfig, group, config.GroupSessionKey, "50000")
		}
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "jobs"})
		s.awaitRounds()
		if status := s.status(); len(status.SettingsDiffer) != 1 ||
			!strings.Contains(status.SettingsDiffer[0].Text, "dlq.work is not here") ||
			status.Window == mirrorcall.Never {
			t.Errorf("without the dead letter topic: %+v, and the window is %v", status.SettingsDiffer, status.Window)
		}
		there.setGroup(config.ShareBackoffKey, "20000")
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: `jobs|dlq\..*`})
		s.awaitRounds()
		here.wantSettings("work",
			"errors.deadletterqueue.topic.name=dlq.work share.auto.offset.reset=earliest share.retry.backoff.ms=20000")
		here.wantSettings("unborn", "consumer.session.timeout.ms=50000")
		here.wantSettings("stranger", "")
		if notes := s.status().SettingsDiffer; len(notes) > 0 {
			t.Errorf("%+v", notes)
		}
		if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		b := here.joinConsumer("b")
		b.gets(2, "2-3x1")
		b.acks(sharepartition.Reject, 2, 2, kafka.ErrNone)
		b.acks(sharepartition.Release, 3, 3, kafka.ErrNone)
		b.gets(2, "4-5x1")
		here.wantFigures("start 3, waiting 5, in flight 2, letters 1")
	})
}

func TestQueue_AStandbyNamesSettingsThatItMayNotRead(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSites(t, 1, 1)
		s.there.boxes[0].extra = []config.Setting{setting("super.users", "User:ANONYMOUS")}
		s.there.begin()
		s.here.begin()
		s.topic("jobs", 1)
		// the group never had a member, so it is not listed as a share group
		shareRigOf(s.there).setGroup(config.ShareBackoffKey, "1000")
		rights := kadm.NewACLs().Allow("User:ANONYMOUS").Topics("*").Clusters().Operations(kadm.OpAll).
			ResourcePatternType(kadm.ACLPatternLiteral)
		s.mustAdmin(kadm.NewClient(s.there.admin).CreateACLs(t.Context(), rights))
		s.there.setMode(s.there.admin, "enforce")
		s.there.boxes[0].kill(1)
		s.there.boxes[0].extra = nil
		s.there.startAll()
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "jobs"})
		if notes := s.awaitRounds().SettingsDiffer; len(notes) != 1 || notes[0].Group != "work" {
			t.Errorf("%+v", notes)
		}
	})
}

func TestQueue_MovesWithTheSettingsThatItLacks(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSites(t, 1, 1)
		s.there.extra = append(s.there.extra, setting("group.share.min.record.lock.duration.ms", "1000"))
		s.there.begin()
		s.here.begin()
		s.topic("jobs", 1)
		there, here := shareRigOf(s.there), shareRigOf(s.here)
		there.setGroup(config.ShareLockKey, "5000")
		there.setGroup(config.ShareDeliveryLimitKey, "3")
		there.setGroup(config.ShareBackoffKey, "1000")
		there.workSome().heartbeat(-1)
		here.setGroup(config.ShareDeliveryLimitKey, "9")
		s.mirror("jobs")
		m := s.moveGroup("work")
		if said := fmt.Sprint(m.Settings.NotCopied); m.Error != nil || len(m.Settings.Set) != 2 ||
			!strings.Contains(said, "limit stays 9") || !strings.Contains(said, "lock.duration.ms is not copied") {
			t.Errorf("%+v: %+v", m, m.Settings)
		}
		here.wantSettings("work", "share.auto.offset.reset=earliest share.delivery.count.limit=9 share.retry.backoff.ms=1000")
	})
}

// After a share group is migrated, it must read a new topic from the beginning. Its consumers may have subscribed
// to that topic at the source, which does not report that.
func TestQueue_AfterAMoveANewTopicIsReadWhole(t *testing.T) {
	for _, isMirrored := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			s := startSites(t, 1, 1)
			s.topic("other", 1)
			s.mirror("other")
			s.call(mirrorcall.Call{Kind: mirrorcall.MigrateGroups,
				Commits: []mirrorsource.Group{{Name: "work", Commits: []mirrorsource.Commit{{Topic: "other", Share: true}}}}})
			home := map[bool]*txnFlock{false: s.here, true: s.there}[isMirrored]
			home.createTopic(home.admin, "jobs", 1, 1)
			home.produce(home.admin, "jobs", 0, 0, 2)
			if isMirrored {
				s.mirror("jobs")
				// a mirror is read from the beginning even if it is subscribed to later
				request[*kmsg.ShareGroupHeartbeatResponse](t, s.here.admin,
					&kmsg.ShareGroupHeartbeatRequest{GroupID: "work", MemberID: "first", SubscribedTopicNames: []string{"other"}})
			}
			s.wantValues("jobs", numbers(0, 2))
			shareRigOf(s.here).joinConsumer("a").gets(10, "0-1x1")
		})
	}
}

// Retention must wait for a group in retention.groups as soon as the group is migrated, because a forced promotion
// or a restore cannot ask the source for that setting.
func TestMove_RetentionWaitsForANamedGroupFromItsMoveOn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1, config.GroupsKey, "billing,other")
		s.there.produce(s.there.admin, "orders", 0, 0, 10)
		s.there.seek("billing", "orders", 5)
		s.there.seek("unnamed", "orders", 5)
		s.mirror("orders")
		for group, want := range map[string]int{"billing": 1, "unnamed": 0} {
			if m := s.moveGroup(group); m.Error != nil || (m.Settings != nil) != (want > 0) || want > 0 &&
				len(m.Settings.RetentionTopics) != want {
				t.Errorf("%+v: %+v", m, m.Settings)
			}
		}
		if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		if s.here.trim("orders", 8) == nil {
			t.Error("the records that the group has not read can be deleted")
		}
		s.here.mustTrim("orders", 5)
	})
}
