package mirrors_test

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
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestQueue_AStandbyHasTheStartOffset(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("jobs", 1)
		a := fixture.ShareClusterOf(s.Source).WorkSome()
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "jobs"})
		s.AwaitRounds()
		here := fixture.ShareClusterOf(s.Target)
		here.WantFigures("start 2, waiting 8")
		a.Connect()
		a.Gets(1, "2-2x2")
		a.Accepts(2, 2)
		s.AwaitRounds()
		if err := s.Promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		here.JoinConsumer("b").Gets(20, "5-9x1")
	})
}

func TestQueue_MovesOnceItsWorkersHaveStopped(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("jobs", 1)
		a := fixture.ShareClusterOf(s.Source).WorkSome()
		s.Mirror("jobs")
		if m := moveGroup(s, "work"); m.Error == nil || m.Error.Cause != mirrorsource.HasMembers {
			t.Errorf("with a member: %+v", m)
		}
		a.Heartbeat(-1)
		if m := moveGroup(s, "work"); m.Error != nil || m.Raised != 1 {
			t.Fatalf("%+v", m)
		}
		b := fixture.ShareClusterOf(s.Target).JoinConsumer("b")
		b.Gets(20, "2-9x1") // these records come from a mirror
		b.Accepts(2, 9)
	})
}

func TestQueue_IsRestoredWithItsStartOffset(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("jobs", 1)
		fixture.ShareClusterOf(v.TxnCluster).WorkSome()
		fixture.ShareClusterOf(v.TxnCluster).AddPartition(3)
		v.Point()
		v.StopAll()

		w := v.Another(1)
		if r := w.AwaitRestore(w.BeginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}})); r.Groups != 1 {
			t.Fatalf("%+v", r)
		}
		fixture.ShareClusterOf(w.TxnCluster).SetGroup("share.auto.offset.reset", "latest")
		b := fixture.ShareClusterOf(w.TxnCluster).JoinConsumer("b")
		b.Gets(20, "2-9x1")
		b.Partition = 1
		b.Gets(20, "0-2x1")
	})
}

// wantSettings checks the settings that are set on the group itself, ignoring defaults.
func wantSettings(f *fixture.TxnCluster, group, want string) {
	f.T.Helper()
	q := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceName: group,
		ResourceType: kmsg.ConfigResourceTypeGroupConfig}}}
	var own []string
	for _, c := range brokertest.Request[*kmsg.DescribeConfigsResponse](f.T, f.Admin, q).Resources[0].Configs {
		if c.Source == kmsg.ConfigSourceGroupConfig {
			own = append(own, c.Name+"="+*c.Value)
		}
	}
	if slices.Sort(own); strings.Join(own, " ") != want {
		f.T.Errorf("group %s has the settings %q, want %q", group, own, want)
	}
}

func TestQueue_AStandbyKeepsDeadLettersAndPauses(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("jobs", 1)
		s.Topic("other", 1)
		there, here := fixture.ShareClusterOf(s.Source), fixture.ShareClusterOf(s.Target)
		there.CreateDLQ(1)
		there.SetGroup(config.DeadLetterTopicKey, "dlq.work")
		there.SetGroup(config.ShareBackoffKey, "1")
		there.WorkSome()
		here.SetGroup(config.ShareDeliveryLimitKey, "2")
		s.Source.SeekGroup("stranger", "other", 0)
		for _, group := range []string{"stranger", "unborn"} {
			there.Alter(kmsg.ConfigResourceTypeGroupConfig, group, config.GroupSessionKey, "50000")
		}
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "jobs"})
		s.AwaitRounds()
		if status := s.Status(); len(status.SettingsDiffer) != 1 ||
			!strings.Contains(status.SettingsDiffer[0].Text, "dlq.work is not here") ||
			status.Window == mirrorcall.Never {
			t.Errorf("without the dead letter topic: %+v, and the window is %v", status.SettingsDiffer, status.Window)
		}
		there.SetGroup(config.ShareBackoffKey, "20000")
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: `jobs|dlq\..*`})
		s.AwaitRounds()
		wantSettings(here.TxnCluster, "work",
			"errors.deadletterqueue.topic.name=dlq.work share.auto.offset.reset=earliest share.retry.backoff.ms=20000")
		wantSettings(here.TxnCluster, "unborn", "consumer.session.timeout.ms=50000")
		wantSettings(here.TxnCluster, "stranger", "")
		if notes := s.Status().SettingsDiffer; len(notes) > 0 {
			t.Errorf("%+v", notes)
		}
		if err := s.Promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		b := here.JoinConsumer("b")
		b.Gets(2, "2-3x1")
		b.Acks(sharepartition.Reject, 2, 2, kafka.ErrNone)
		b.Acks(sharepartition.Release, 3, 3, kafka.ErrNone)
		b.Gets(2, "4-5x1")
		here.WantFigures("start 3, waiting 5, in flight 2, letters 1")
	})
}

func TestQueue_AStandbyNamesSettingsThatItMayNotRead(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		s.Source.Brokers[0].Settings = []config.Setting{brokertest.Setting("super.users", "User:ANONYMOUS")}
		s.Source.Start()
		s.Target.Start()
		s.Topic("jobs", 1)
		// the group never had a member, so it is not listed as a share group
		fixture.ShareClusterOf(s.Source).SetGroup(config.ShareBackoffKey, "1000")
		rights := kadm.NewACLs().Allow("User:ANONYMOUS").Topics("*").Clusters().Operations(kadm.OpAll).
			ResourcePatternType(kadm.ACLPatternLiteral)
		s.MustAdmin(kadm.NewClient(s.Source.Admin).CreateACLs(t.Context(), rights))
		s.Source.SetSecurityMode(s.Source.Admin, "enforce")
		s.Source.Brokers[0].Kill(1)
		s.Source.Brokers[0].Settings = nil
		s.Source.StartAll()
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "jobs"})
		if notes := s.AwaitRounds().SettingsDiffer; len(notes) != 1 || notes[0].Group != "work" {
			t.Errorf("%+v", notes)
		}
	})
}

func TestQueue_MovesWithTheSettingsThatItLacks(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		s.Source.Settings = append(s.Source.Settings, brokertest.Setting("group.share.min.record.lock.duration.ms", "1000"))
		s.Source.Start()
		s.Target.Start()
		s.Topic("jobs", 1)
		there, here := fixture.ShareClusterOf(s.Source), fixture.ShareClusterOf(s.Target)
		there.SetGroup(config.ShareLockKey, "5000")
		there.SetGroup(config.ShareDeliveryLimitKey, "3")
		there.SetGroup(config.ShareBackoffKey, "1000")
		there.WorkSome().Heartbeat(-1)
		here.SetGroup(config.ShareDeliveryLimitKey, "9")
		s.Mirror("jobs")
		m := moveGroup(s, "work")
		if said := fmt.Sprint(m.Settings.NotCopied); m.Error != nil || len(m.Settings.Set) != 2 ||
			!strings.Contains(said, "limit stays 9") || !strings.Contains(said, "lock.duration.ms is not copied") {
			t.Errorf("%+v: %+v", m, m.Settings)
		}
		wantSettings(here.TxnCluster, "work", "share.auto.offset.reset=earliest share.delivery.count.limit=9 share.retry.backoff.ms=1000")
	})
}

// After a share group is migrated, it must read a new topic from the beginning. Its consumers may have subscribed
// to that topic at the source, which does not report that.
func TestQueue_AfterAMoveANewTopicIsReadWhole(t *testing.T) {
	for _, isMirrored := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			s := fixture.StartSites(t, 1, 1)
			s.Topic("other", 1)
			s.Mirror("other")
			s.Call(mirrorcall.Call{Kind: mirrorcall.MigrateGroups,
				Commits: []mirrorsource.Group{{Name: "work", Commits: []mirrorsource.Commit{{Topic: "other", Share: true}}}}})
			home := map[bool]*fixture.TxnCluster{false: s.Target, true: s.Source}[isMirrored]
			home.CreateTopic(home.Admin, "jobs", 1, 1)
			home.Produce(home.Admin, "jobs", 0, 0, 2)
			if isMirrored {
				s.Mirror("jobs")
				// a mirror is read from the beginning even if it is subscribed to later
				brokertest.Request[*kmsg.ShareGroupHeartbeatResponse](t, s.Target.Admin,
					&kmsg.ShareGroupHeartbeatRequest{GroupID: "work", MemberID: "first", SubscribedTopicNames: []string{"other"}})
			}
			s.WantValues("jobs", brokertest.Numbers(0, 2))
			fixture.ShareClusterOf(s.Target).JoinConsumer("a").Gets(10, "0-1x1")
		})
	}
}

// Retention must wait for a group in retention.groups as soon as the group is migrated, because a forced promotion
// or a restore cannot ask the source for that setting.
func TestMove_RetentionWaitsForANamedGroupFromItsMoveOn(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1, config.GroupsKey, "billing,other")
		s.Source.Produce(s.Source.Admin, "orders", 0, 0, 10)
		s.Source.SeekGroup("billing", "orders", 5)
		s.Source.SeekGroup("unnamed", "orders", 5)
		s.Mirror("orders")
		for group, want := range map[string]int{"billing": 1, "unnamed": 0} {
			if m := moveGroup(s, group); m.Error != nil || (m.Settings != nil) != (want > 0) || want > 0 &&
				len(m.Settings.RetentionTopics) != want {
				t.Errorf("%+v: %+v", m, m.Settings)
			}
		}
		if err := s.Promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		if s.Target.Trim("orders", 8) == nil {
			t.Error("the records that the group has not read can be deleted")
		}
		s.Target.MustTrim("orders", 5)
	})
}
