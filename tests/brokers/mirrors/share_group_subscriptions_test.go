package mirrors_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// subscribeAndLeave has a member of the share group "work" subscribe to the topics and leave again.
func subscribeAndLeave(f *fixture.TxnCluster, topics ...string) {
	f.T.Helper()
	for _, epoch := range []int32{0, -1} {
		polling.Within(20*time.Second).Until(f.T, "a heartbeat succeeds", func() bool {
			q := &kmsg.ShareGroupHeartbeatRequest{GroupID: "work", MemberID: "visitor", MemberEpoch: epoch, SubscribedTopicNames: topics}
			out, err := q.RequestWith(f.T.Context(), f.Admin)
			return err == nil && out.ErrorCode == 0
		})
	}
}

// wantsWholeQueue checks that both records of "jobs" count as waiting before a consumer of that topic joins, even
// though a consumer of another topic joined first.
func wantsWholeQueue(f *fixture.TxnCluster) {
	f.T.Helper()
	subscribeAndLeave(f, "other")
	<-time.After(5 * time.Second)
	fixture.ShareClusterOf(f).WantFigures("start 0, waiting 2")
	fixture.ShareClusterOf(f).JoinConsumer("a").Gets(10, "0-1x1")
}

func TestQueue_AStandbyKeepsSubscriptionsWithoutOffsets(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		subscribeAndLeave(s.Source, "jobs", "secret")
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "jobs|other"})
		s.AwaitRounds()
		s.Topic("jobs", 1)
		s.Source.Produce(s.Source.Admin, "jobs", 0, 0, 2)
		s.Source.CreateTopic(s.Source.Admin, "other", 1, 1)
		s.Source.Producer("stuck").Open("x", "other") // blocks the standby's rounds, so that no offset is copied
		s.AwaitEnd("jobs", 2)
		if err := s.Promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		wantsWholeQueue(s.Target)
	})
}

func TestQueue_MovesWithSubscriptionsWithoutOffsets(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Mirror("orders")
		subscribeAndLeave(s.Source, "jobs")
		if m := moveGroup(s, "work"); m.Error != nil || m.Settings == nil || !slices.Equal(m.Settings.Subscribed, []string{"jobs"}) {
			t.Fatalf("%+v: %+v", m, m.Settings)
		}
		s.Target.CreateTopic(s.Target.Admin, "jobs", 1, 1)
		s.Target.Produce(s.Target.Admin, "jobs", 0, 0, 2)
		wantsWholeQueue(s.Target)
	})
}

func TestQueue_IsRestoredWithSubscriptionsWithoutOffsets(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		subscribeAndLeave(v.TxnCluster, "jobs")
		v.Point()
		v.StopAll()

		w := v.Another(1)
		w.AwaitRestore(w.BeginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}))
		w.CreateTopic(w.Admin, "jobs", 1, 1)
		w.Produce(w.Admin, "jobs", 0, 0, 2)
		wantsWholeQueue(w.TxnCluster)
	})
}

// Before a share group's offsets reach the standby, records that the source has deleted must not count as expired,
// because the group may already have been past them.
func TestQueue_AStandbyCountsNoLossBeforeItsOffsetsCome(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("jobs", 1)
		s.Topic("other", 1)
		s.Source.Produce(s.Source.Admin, "jobs", 0, 0, 10)
		seekShare(s.Source, "work", "jobs", 8)
		stuck := s.Source.Producer("stuck")
		stuck.Open("x", "other")
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "jobs|other"})
		s.AwaitEnd("jobs", 10)
		<-time.After(10 * time.Second)
		told, err := fixture.ShareClusterOf(s.Target).Kadm.DescribeShareGroupOffsets(t.Context(), "work")
		if err != nil || len(told["work"].Offsets) > 0 {
			t.Errorf("before its offset has come, the group has %+v (%v)", told, err)
		}
		stuck.MustEnd(true)
		s.AwaitRounds()
		fixture.ShareClusterOf(s.Target).WantFigures("start 8, waiting 2")
	})
}

// A share group must keep its subscription to a topic that is not copied to the new cluster, and is later created
// there.
func TestQueue_KeepsItsSubscriptionToATopicThatIsNotCopied(t *testing.T) {
	subscribe := func(f *fixture.TxnCluster) {
		seekShare(f, "work", "orders", 0)
		seekShare(f, "work", "jobs", 0)
	}
	linked := func(t *testing.T, carry func(s fixture.Sites)) *fixture.TxnCluster {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Topic("jobs", 1)
		subscribe(s.Source)
		carry(s)
		return s.Target
	}
	for name, copyTo := range map[string]func(*testing.T) *fixture.TxnCluster{
		"standby": func(t *testing.T) *fixture.TxnCluster {
			return linked(t, func(s fixture.Sites) {
				s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "orders"})
				s.AwaitRounds()
				if err := s.Promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
					t.Fatal(err)
				}
			})
		},
		"move": func(t *testing.T) *fixture.TxnCluster {
			return linked(t, func(s fixture.Sites) {
				s.Mirror("orders")
				moveGroup(s, "work")
			})
		},
		"restore": func(t *testing.T) *fixture.TxnCluster {
			v := fixture.StartArchiveCluster(t, 1)
			v.Topic("orders", 1)
			v.Topic("jobs", 1, "archive.enable", "false")
			subscribe(v.TxnCluster)
			v.Point()
			v.StopAll()
			w := v.Another(1)
			w.AwaitRestore(w.BeginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}))
			return w.TxnCluster
		},
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.BusyBubble(t, func(t *testing.T) {
				here := copyTo(t)
				subscribeAndLeave(here, "orders")
				here.CreateTopic(here.Admin, "jobs", 1, 1)
				here.Produce(here.Admin, "jobs", 0, 0, 2)
				wantsWholeQueue(here)
			})
		})
	}
}

func TestQueue_GetsTheOffsetsOfASecondRestoreWhileOtherWorkersRun(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		v.Topic("jobs", 1)
		v.Produce(v.Admin, "jobs", 0, 0, 5)
		seekShare(v.TxnCluster, "work", "orders", 0)
		seekShare(v.TxnCluster, "work", "jobs", 3)
		v.Point()
		v.StopAll()

		w := v.Another(1)
		w.AwaitRestore(w.BeginRestore(fixture.RestoreOrders))
		first := &kmsg.ShareGroupHeartbeatRequest{GroupID: "work", MemberID: "first", SubscribedTopicNames: []string{"orders"}}
		if answer := brokertest.Request[*kmsg.ShareGroupHeartbeatResponse](t, w.Admin, first); answer.ErrorCode != 0 {
			t.Fatal(answer)
		}
		w.AwaitRestore(w.BeginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true, SkipExisting: true}}))
		fixture.ShareClusterOf(w.TxnCluster).JoinConsumer("a").Gets(10, "3-4x1")
	})
}

func TestQueue_MovesBackWithItsSubscriptions(t *testing.T) {
	for _, topics := range [][]string{{"orders", "jobs"}, {"jobs"}} {
		brokertest.Bubble(t, func(t *testing.T) {
			s := startPromoted(t, 1)
			subscribeAndLeave(s.Target, topics...)
			<-time.After(5 * time.Second)
			w := s.FailbackOf("orders")
			w.Groups = []string{"work"}
			s.WantFailback(w)
			s.Topic("jobs", 1)
			s.Source.Produce(s.Source.Admin, "jobs", 0, 0, 2)
			wantsWholeQueue(s.Source)
		})
	}
}

func TestQueue_MovesBackToTheStartOfWhatOnlyTheSourceHas(t *testing.T) {
	for name, isMirrored := range map[string]bool{"a topic": false, "a partition": true} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				s := startPromoted(t, 1)
				s.Topic("jobs", 1)
				if isMirrored {
					s.Mirror("jobs")
				}
				subscribeAndLeave(s.Target, "orders", "jobs")
				<-time.After(5 * time.Second)
				fixture.ShareClusterOf(s.Source).AddPartition(3)
				s.WantFailback(s.FailbackOf("orders"))
				worker := fixture.ShareClusterOf(s.Source).JoinConsumer("a")
				worker.Partition = 1
				worker.Gets(10, "0-2x1")
			})
		})
	}
}
