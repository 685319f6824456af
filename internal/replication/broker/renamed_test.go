package broker_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

func deleting(id kafka.TopicIDPartition) controller.DeleteTopics {
	return controller.DeleteTopics{Topics: []controller.TopicRef{{ID: id.TopicID}}}
}

func (r *rig) purge(id kafka.TopicIDPartition) {
	r.t.Helper()
	at := r.controller.Image().TopicByID(id.TopicID).Deleted.At
	r.must(controller.PurgeTopics{Topics: []controller.DeletedTopic{{ID: id.TopicID, At: at}}})
}

func (r *rig) wantDirs(want ...string) {
	r.t.Helper()
	dirs, err := r.dir.PartitionDirs()
	var got []string
	for _, x := range dirs {
		got = append(got, x.Dir)
	}
	if err != nil || !slices.Equal(got, want) {
		r.t.Errorf("directories %v, want %v: %v", got, want, err)
	}
}

// wantNamed checks that the topic name resolves to the partition `want`, or to no partition if `want` is zero.
func (r *rig) wantNamed(name string, want kafka.TopicIDPartition) {
	r.t.Helper()
	var got kafka.TopicIDPartition
	if p, _ := r.ByName(name, 0); p != nil {
		got = p.ID()
	}
	if got != want {
		r.t.Errorf("%s is %v, want %v", name, got, want)
	}
}

// The replica of a deleted topic keeps following its leader, and keeps its directory beside that of a new topic
// with the same name. Only a purge removes the directory.
func TestRenamed_KeepsItsDirectory(t *testing.T) {
	inBubble(t, func(r *rig) {
		old := r.create("t", "1", 2, 1)
		r.followers.told()
		r.must(deleting(old))
		if _, follows := r.partition(old).FetchPosition(); !follows || len(r.followers.told()) > 0 {
			t.Error("it does not simply go on following")
		}
		next := r.create("t", "1", 1)
		r.produce(next, 10)
		nextDir := "t~" + next.TopicID.String() + "-0"
		for range 2 {
			r.wantDirs("t-0", nextDir)
			r.wantNamed("t", next)
			r.wantNamed(r.partition(old).Topic(), kafka.TopicIDPartition{})
			if _, code := r.Broker.ServedByID(old.TopicID, 0); code != kafka.ErrUnknownTopicID || r.Strays() > 0 {
				t.Errorf("by its id: %v; %d strays", code, r.Strays())
			}
			r.close()
			r.open()
		}
		r.purge(old)
		r.wantDirs(nextDir)
		r.must(deleting(next))
		r.must(controller.UndeleteTopic{ID: next.TopicID, Name: "u"})
		r.close()
		r.open()
		r.wantNamed("u", next)
		if end := r.partition(next).Offsets().LogEnd; end != 1 || r.Strays() > 0 {
			t.Errorf("%d records, %d strays", end, r.Strays())
		}
		r.must(controller.DeleteTopics{Topics: deleting(next).Topics, Now: true})
		r.wantDirs()
	})
}

// A replica that is reassigned away must remove its own directory, not the directory of a deleted topic with the
// same name.
func TestRenamed_MovedAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := closedRig(t)
		r.logs = func(context.Context, kafka.TopicIDPartition) []controller.StartedLog {
			return []controller.StartedLog{{LogReport: controller.LogReport{Broker: 2}}}
		}
		r.open()
		defer r.close()
		old := r.create("t", "1", 1)
		r.must(deleting(old))
		r.create("t", "1", 2, 1)
		r.must(controller.AlterReassignments{Reassignments: []controller.Reassignment{{Topic: "t", Replicas: []kafka.BrokerID{2}}}})
		synctest.Wait()
		r.wantDirs("t-0")
	})
}

// While the broker is slow to apply metadata, a name passes from one topic to another. Clients must find neither
// topic until the broker has caught up.
func TestRenamed_WhileTheBrokerIsBehind(t *testing.T) {
	inBubble(t, func(r *rig) {
		first := r.create("t", "1", 1)
		r.must(deleting(first))
		second := r.create("t", "1", 1)
		r.ground.Disk.SetLatency(r.ground.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpSyncDir && name == "/data/slow-0" {
				return 2 * time.Second
			}
			return 0
		})
		r.controller.holdBack()
		r.create("slow", "1", 1)
		r.controller.releaseOne()
		synctest.Wait()
		r.must(deleting(second))
		last := r.must(controller.UndeleteTopic{ID: first.TopicID, Name: "t", Force: true})
		r.controller.release()
		synctest.Wait()
		if r.Applied() >= last.Offset {
			t.Fatal("the broker is not behind; the test shows nothing")
		}
		r.wantNamed("t", kafka.TopicIDPartition{})
		if _, code := r.Broker.ServedByID(second.TopicID, 0); code != kafka.ErrUnknownTopicID {
			t.Errorf("the deleted one by its id: %v", code)
		}
		r.applied(last.Offset)
		r.wantNamed("t", first)
	})
}

// A produce request that looked up the partition before the topic was deleted must not append after the deletion.
func TestRenamed_TakesNoRecords(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := r.create("t", "1", 1)
		r.must(deleting(id))
		if result, _ := r.produce(id, 10); result.Code != kafka.ErrNotLeaderOrFollower || r.partition(id).Offsets().LogEnd != 0 {
			t.Errorf("an append: %+v", result)
		}
	})
}

// Deleting a topic pauses its retention. A broker that has not yet seen the deletion must not get confirmation to
// delete segments by retention.
func TestRenamed_NothingIsConfirmedBeforeItIsHeard(t *testing.T) {
	inBubble(t, func(r *rig) {
		id, settings := r.create("t", "1", 1), r.controller.Image().Offset()
		r.controller.holdBack()
		deleted := r.must(deleting(id)).Offset
		r.controller.mu.Lock()
		r.controller.outcome = func(controller.Command, func() (controller.Reply, error)) (controller.Reply, error) {
			return controller.Reply{Confirmed: &controller.Confirmation{Committed: deleted, Settings: settings, ByMajority: true}}, nil
		}
		r.controller.mu.Unlock()
		if _, err := r.Confirmer().Confirm(r.t.Context(), 1000); !errors.Is(err, permit.ErrUnconfirmed) {
			t.Errorf("while it is behind: %v", err)
		}
		r.controller.release()
		if _, err := r.Confirmer().Confirm(r.t.Context(), 1000); err != nil || r.partition(id).Config().RetentionMs != -1 {
			t.Errorf("then: %v, with retention.ms=%d", err, r.partition(id).Config().RetentionMs)
		}
	})
}
