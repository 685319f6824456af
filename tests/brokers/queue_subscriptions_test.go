package brokers_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorcall"
)

// subscribeAndLeave has a member of the share group "work" subscribe to the topics and leave again.
func (f *txnFlock) subscribeAndLeave(topics ...string) {
	f.t.Helper()
	for _, epoch := range []int32{0, -1} {
		f.within(20*time.Second, "a heartbeat succeeds", func() bool {
			q := &kmsg.ShareGroupHeartbeatRequest{GroupID: "work", MemberID: "visitor", MemberEpoch: epoch, SubscribedTopicNames: topics}
			out, err := q.RequestWith(f.t.Context(), f.admin)
			return err == nil && out.ErrorCode == 0
		})
	}
}

// wantsWholeQueue checks that both records of "jobs" count as waiting before a consumer of that topic joins, even
// though a consumer of another topic joined first.
func (f *txnFlock) wantsWholeQueue() {
	f.t.Helper()
	f.subscribeAndLeave("other")
	<-time.After(5 * time.Second)
	shareRigOf(f).wantFigures("start 0, waiting 2")
	shareRigOf(f).joinConsumer("a").gets(10, "0-1x1")
}

func TestQueue_AStandbyKeepsSubscriptionsWithoutOffsets(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.there.subscribeAndLeave("jobs", "secret")
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "jobs|other"})
		s.awaitRounds()
		s.topic("jobs", 1)
		s.there.produce(s.there.admin, "jobs", 0, 0, 2)
		s.there.createTopic(s.there.admin, "other", 1, 1)
		s.there.producer("stuck").open("x", "other") // blocks the standby's rounds, so that no offset is copied
		s.awaitEnd("jobs", 2)
		if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		s.here.wantsWholeQueue()
	})
}

func TestQueue_MovesWithSubscriptionsWithoutOffsets(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.mirror("orders")
		s.there.subscribeAndLeave("jobs")
		if m := s.moveGroup("work"); m.Error != nil || m.Settings == nil || !slices.Equal(m.Settings.Subscribed, []string{"jobs"}) {
			t.Fatalf("%+v: %+v", m, m.Settings)
		}
		s.here.createTopic(s.here.admin, "jobs", 1, 1)
		s.here.produce(s.here.admin, "jobs", 0, 0, 2)
		s.here.wantsWholeQueue()
	})
}

func TestQueue_IsRestoredWithSubscriptionsWithoutOffsets(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.subscribeAndLeave("jobs")
		v.point()
		v.stopAll()

		w := v.another(1)
		w.awaitRestore(w.beginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}))
		w.createTopic(w.admin, "jobs", 1, 1)
		w.produce(w.admin, "jobs", 0, 0, 2)
		w.wantsWholeQueue()
	})
}

// Before a share group's offsets reach the standby, records that the source has deleted must not count as expired,
// because the group may already have been past them.
func TestQueue_AStandbyCountsNoLossBeforeItsOffsetsCome(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("jobs", 1)
		s.topic("other", 1)
		s.there.produce(s.there.admin, "jobs", 0, 0, 10)
		s.there.seekShare("work", "jobs", 8)
		stuck := s.there.producer("stuck")
		stuck.open("x", "other")
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "jobs|other"})
		s.awaitEnd("jobs", 10)
		<-time.After(10 * time.Second)
		told, err := shareRigOf(s.here).adm.DescribeShareGroupOffsets(t.Context(), "work")
		if err != nil || len(told["work"].Offsets) > 0 {
			t.Errorf("before its offset has come, the group has %+v (%v)", told, err)
		}
		stuck.mustEnd(true)
		s.awaitRounds()
		shareRigOf(s.here).wantFigures("start 8, waiting 2")
	})
}

// A share group must keep its subscription to a topic that is not copied to the new cluster, and is later created
// there.
func TestQueue_KeepsItsSubscriptionToATopicThatIsNotCopied(t *testing.T) {
	subscribe := func(f *txnFlock) {
		f.seekShare("work", "orders", 0)
		f.seekShare("work", "jobs", 0)
	}
	linked := func(t *testing.T, carry func(s sites)) *txnFlock {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.topic("jobs", 1)
		subscribe(s.there)
		carry(s)
		return s.here
	}
	for name, copyTo := range map[string]func(*testing.T) *txnFlock{
		"standby": func(t *testing.T) *txnFlock {
			return linked(t, func(s sites) {
				s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "orders"})
				s.awaitRounds()
				if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
					t.Fatal(err)
				}
			})
		},
		"move": func(t *testing.T) *txnFlock {
			return linked(t, func(s sites) {
				s.mirror("orders")
				s.moveGroup("work")
			})
		},
		"restore": func(t *testing.T) *txnFlock {
			v := startArchiveRig(t, 1)
			v.topic("orders", 1)
			v.topic("jobs", 1, "archive.enable", "false")
			subscribe(v.txnFlock)
			v.point()
			v.stopAll()
			w := v.another(1)
			w.awaitRestore(w.beginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}))
			return w.txnFlock
		},
	} {
		t.Run(name, func(t *testing.T) {
			busyBubble(t, func(t *testing.T) {
				here := copyTo(t)
				here.subscribeAndLeave("orders")
				here.createTopic(here.admin, "jobs", 1, 1)
				here.produce(here.admin, "jobs", 0, 0, 2)
				here.wantsWholeQueue()
			})
		})
	}
}

func TestQueue_GetsTheOffsetsOfASecondRestoreWhileOtherWorkersRun(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.topic("jobs", 1)
		v.produce(v.admin, "jobs", 0, 0, 5)
		v.seekShare("work", "orders", 0)
		v.seekShare("work", "jobs", 3)
		v.point()
		v.stopAll()

		w := v.another(1)
		w.awaitRestore(w.beginRestore(restoreOrders))
		first := &kmsg.ShareGroupHeartbeatRequest{GroupID: "work", MemberID: "first", SubscribedTopicNames: []string{"orders"}}
		if answer := request[*kmsg.ShareGroupHeartbeatResponse](t, w.admin, first); answer.ErrorCode != 0 {
			t.Fatal(answer)
		}
		w.awaitRestore(w.beginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true, SkipExisting: true}}))
		shareRigOf(w.txnFlock).joinConsumer("a").gets(10, "3-4x1")
	})
}

func TestQueue_MovesBackWithItsSubscriptions(t *testing.T) {
	for _, topics := range [][]string{{"orders", "jobs"}, {"jobs"}} {
		bubble(t, func(t *testing.T) {
			s := startPromoted(t, 1)
			s.here.subscribeAndLeave(topics...)
			<-time.After(5 * time.Second)
			w := s.failbackOf("orders")
			w.Groups = []string{"work"}
			s.wantFailback(w)
			s.topic("jobs", 1)
			s.there.produce(s.there.admin, "jobs", 0, 0, 2)
			s.there.wantsWholeQueue()
		})
	}
}

func TestQueue_MovesBackToTheStartOfWhatOnlyTheSourceHas(t *testing.T) {
	for name, isMirrored := range map[string]bool{"a topic": false, "a partition": true} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				s := startPromoted(t, 1)
				s.topic("jobs", 1)
				if isMirrored {
					s.mirror("jobs")
				}
				s.here.subscribeAndLeave("orders", "jobs")
				<-time.After(5 * time.Second)
				shareRigOf(s.there).addPartition(3)
				s.wantFailback(s.failbackOf("orders"))
				worker := shareRigOf(s.there).joinConsumer("a")
				worker.partition = 1
				worker.gets(10, "0-2x1")
			})
		})
	}
}
