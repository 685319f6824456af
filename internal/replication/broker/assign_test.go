package broker_test

import (
	"context"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/partition"
)

// hang blocks the disk operations of the given kinds on paths that contain `part`, until release is called. The
// function release fails the test if nothing was blocked, and waits until the broker is idle.
func (r *rig) hang(kinds vfs.Op, part string) (release func()) {
	var isHit atomic.Bool
	gate := make(chan struct{})
	r.ground.Disk.SetLatency(r.ground.Clock, func(op vfs.Op, name string, _ int) time.Duration {
		if op&kinds != 0 && strings.Contains(name, part) {
			isHit.Store(true)
			<-gate
		}
		return 0
	})
	return sync.OnceFunc(func() {
		if !isHit.Load() {
			r.t.Errorf("no operation on %s has hung", part)
		}
		close(gate)
		r.settle(time.Second)
	})
}

// send is like must, but waits only until the broker has done all that it can do.
func (r *rig) send(c controller.Command) controller.Reply {
	r.t.Helper()
	reply, err := r.controller.decide(c)
	if err != nil {
		r.t.Fatalf("%T: %v", c, err)
	}
	r.settle(100 * time.Millisecond)
	return reply
}

func (r *rig) fencing(id kafka.BrokerID) controller.Command {
	return controller.FenceBroker{Broker: id, Epoch: r.controller.epochOf(id), Reason: "test"}
}

func creating(name string, partitions int, on ...kafka.BrokerID) controller.Command {
	topic := controller.NewTopic{Name: name, Partitions: controller.Default, ReplicationFactor: controller.Default}
	for i := range kafka.PartitionIndex(partitions) {
		topic.Assignments = append(topic.Assignments, controller.Assignment{Partition: i, Brokers: on})
	}
	return controller.CreateTopics{Topics: []controller.NewTopic{topic}}
}

func setting(of meta.Resource, key, value string) controller.Command {
	return controller.AlterConfigs{Resources: []controller.ResourceChange{{Resource: of,
		Changes: []controller.ConfigChange{{Key: key, Value: &value}}}}}
}

func moving(topic string, to ...kafka.BrokerID) controller.Command {
	return controller.AlterReassignments{Reassignments: []controller.Reassignment{{Topic: topic, Replicas: to}}}
}

func deletingNow(id kafka.TopicIDPartition) controller.Command {
	return controller.DeleteTopics{Topics: []controller.TopicRef{{ID: id.TopicID}}, Now: true}
}

// hangInCreation lets the broker wait for the directory of a new topic.
func (r *rig) hangInCreation() (release func()) {
	release = r.hang(vfs.OpCreate, "/new-0")
	r.send(creating("new", 1, 1, 3))
	return release
}

// divergedFollower returns a follower of broker 2 with one record that its leader lacks.
func (r *rig) divergedFollower() *partition.Partition {
	id := r.create("diverged", "1", 1, 2)
	r.produce(id, 10)
	r.fence(self)
	r.heartbeat(self)
	return r.partition(id)
}

// hangInTruncation lets the follower truncate its record behind a checkpoint that hangs.
func (r *rig) hangInTruncation(p *partition.Partition) (release func()) {
	release = r.hang(vfs.OpSync, "/diverged-0/")
	go func() {
		if _, err := p.Log().Checkpoint(); err != nil {
			r.t.Error(err)
		}
	}()
	synctest.Wait()
	at, _ := p.FetchPosition()
	go func() {
		diverging := follower.Response{Epoch: at.Epoch, From: at.From, Diverging: &partition.EpochEnd{}}
		if err := p.Replicate(partition.Replicated{Response: diverging}); err != nil {
			r.t.Error(err)
		}
	}()
	synctest.Wait()
	return release
}

func (r *rig) wantNotApplied(offset kafka.Offset) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
	defer cancel()
	if r.AwaitApplied(ctx, offset) == nil {
		r.t.Errorf("offset %d counts as applied while the disk hangs", offset)
	}
}

// An elected replica leads, and the coordinators hear of it, whatever other log waits for the disk. AwaitApplied waits
// for that log too.
func TestAssign_NoRoleWaitsForOtherLogs(t *testing.T) {
	for name, hang := range map[string]func(*rig, *partition.Partition) func(){
		"creation":   func(r *rig, _ *partition.Partition) func() { return r.hangInCreation() },
		"truncation": (*rig).hangInTruncation,
		"deletion": func(r *rig, other *partition.Partition) func() {
			defer r.send(deletingNow(other.ID()))
			return r.hang(vfs.OpRename, "/diverged-0")
		},
		"list of logs in page-cache mode": func(r *rig, _ *partition.Partition) func() {
			defer r.send(setting(meta.TopicResource("t"), "durability", "page-cache"))
			return r.hang(vfs.OpSync, "holdfast.cached")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(r *rig) {
				other := r.divergedFollower()
				id := r.create("t", "1", 2, 1)
				release := hang(r, other)
				defer release()
				var isHeard atomic.Bool
				p := r.partition(id)
				r.reconciled.Store(new(func() { isHeard.Store(p.Offsets().Leading) }))
				elected := r.send(r.fencing(2)).Offset
				if !p.Offsets().Leading || !isHeard.Load() {
					t.Errorf("%+v; Reconciled has heard of the leadership: %v", p.Offsets(), isHeard.Load())
				}
				r.send(r.fencing(self))
				if p.Offsets().Leading {
					t.Error("the next change of role waits")
				}
				r.wantNotApplied(elected)
				release()
				r.applied(r.controller.Image().Offset())
			})
		})
	}
}

// The retry of a log that has failed to open does not delay the other partitions of its topic.
func TestAssign_BesideAFailedLog(t *testing.T) {
	inBubble(t, func(r *rig) {
		heal := r.ground.Disk.Inject(vfs.Fault{Op: vfs.OpCreate, Path: "t-1", Err: fs.ErrPermission})
		id := kafka.TopicIDPartition{TopicID: r.must(creating("t", 2, 2, 1)).Topics[0].ID}
		if len(r.Failed()) != 1 {
			t.Fatalf("failed logs: %v", r.Failed())
		}
		release := r.hang(vfs.OpCreate, "/t-1")
		defer release()
		r.settle(2 * time.Second)
		r.send(r.fencing(2))
		if !r.partition(id).Offsets().Leading {
			t.Error("partition 0 waits for the log of partition 1")
		}
		heal()
		release()
		if _, code := r.ByID(id.TopicID, 1); code != kafka.ErrNone {
			t.Errorf("partition 1: %v", code)
		}
	})
}

// A new leader has the settings of its topic and of the cluster before it leads.
func TestAssign_SettingsComeBeforeTheRole(t *testing.T) {
	for of, key := range map[meta.Resource]string{meta.TopicResource("t"): "max.message.bytes",
		meta.ClusterResource(): "message.max.bytes"} {
		inBubble(t, func(r *rig) {
			p := r.partition(r.create("t", "1", 2, 1))
			defer r.hangInCreation()()
			r.controller.holdBack()
			r.send(setting(of, key, "4321"))
			r.send(r.fencing(2))
			var limit atomic.Int64
			r.followers.mu.Lock()
			r.followers.during = func() { limit.Store(int64(p.Config().MaxMessageBytes)) }
			r.followers.mu.Unlock()
			r.controller.release()
			synctest.Wait()
			if !p.Offsets().Leading || limit.Load() != 4321 {
				t.Errorf("%s was %d before the role; %+v", key, limit.Load(), p.Offsets())
			}
		})
	}
}

// A partition that waits for its own truncation gets the newest role afterwards, and counts for AwaitApplied until then.
func TestAssign_APartitionThatWaitsEndsWithTheNewestImage(t *testing.T) {
	inBubble(t, func(r *rig) {
		p := r.divergedFollower()
		release := r.hangInTruncation(p)
		defer release()
		r.send(r.fencing(2))
		r.send(setting(meta.TopicResource("diverged"), "retention.ms", "4321"))
		last := r.send(controller.Heartbeat{Broker: 2, Epoch: r.controller.epochOf(2), Applied: r.controller.Image().Offset()})
		r.wantNotApplied(last.Offset)
		release()
		r.applied(last.Offset)
		if o := p.Offsets(); !o.Following || o.Epoch != r.state(p.ID()).LeaderEpoch || p.Config().RetentionMs != 4321 {
			t.Errorf("%+v with retention.ms=%d", o, p.Config().RetentionMs)
		}
	})
}

// The old topic stops at once. The new one gets its log after the old log is gone, and then only the newest settings and role.
func TestAssign_ATopicIsDeletedAndCreatedAgain(t *testing.T) {
	inBubble(t, func(r *rig) {
		old := r.partition(r.create("t", "1", 1))
		r.produce(old.ID(), 10)
		release := r.hang(vfs.OpRename, "/t-0")
		defer release()
		r.controller.holdBack()
		r.send(deletingNow(old.ID()))
		id := kafka.TopicIDPartition{TopicID: r.send(creating("t", 1, 2, 1)).Topics[0].ID}
		r.controller.release()
		r.settle(time.Second)
		r.send(setting(meta.TopicResource("t"), "retention.ms", "4321"))
		last := r.send(r.fencing(2))
		r.wantNamed("t", kafka.TopicIDPartition{})
		r.wantNotApplied(last.Offset)
		release()
		r.applied(last.Offset)
		r.wantNamed("t", id)
		p := r.partition(id)
		if o := p.Offsets(); !o.Leading || o.LogEnd != 0 || p.Config().RetentionMs != 4321 || old.Offsets().Leading {
			t.Errorf("%+v with retention.ms=%d; the old topic has %+v", o, p.Config().RetentionMs, old.Offsets())
		}
		if told := r.followers.told(); len(told) > 0 {
			t.Errorf("it got the role of an older image: %v", told)
		}
	})
}

// moveAway replaces this broker's replica of topic t, which broker 2 leads, by one on broker 3.
func (r *rig) moveAway(id kafka.TopicIDPartition) {
	r.controller.holdBack()
	r.must(moving("t", 2, 3))
	r.alterISR(id, 1, 2, 3)
	r.controller.release()
	r.settle(time.Second)
}

// A replica whose log is about to be deleted must not fetch when it is added again: it could join the ISR, and then lose its log.
func TestAssign_ARemovedReplicaWaitsForItsLog(t *testing.T) {
	for name, isDeleted := range map[string]bool{"the deletion has begun": true, "the deletion has not begun": false} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(r *rig) {
				id, other := r.create("t", "1", 2, 1), r.create("other", "1", 1)
				before := r.partition(id)
				resume := func() {}
				if isDeleted { // A third deletion delays reconcile. It then sees both removals at once, and deletes the topic first.
					third := r.create("third", "1", 1)
					resume = r.hang(vfs.OpRename, "/third-0")
					r.send(deletingNow(third))
				}
				release := r.hang(vfs.OpRename, "/other-0")
				defer release()
				r.send(deletingNow(other))
				r.moveAway(id)
				resume()
				r.send(moving("t", 2, 1))
				if told := r.followers.told(); before.Offsets().Following || !slices.Equal(told, []string{"follow 2", "forget"}) {
					t.Errorf("%+v; fetching: %v", before.Offsets(), told)
				}
				release()
				r.applied(r.controller.Image().Offset())
				after := r.partition(id)
				if !after.Offsets().Following || after.Log().Err() != nil || (after != before) != isDeleted {
					t.Errorf("%+v; the log is the old one: %v", after.Offsets(), after == before)
				}
			})
		})
	}
}

// A partition stays in fsync mode until it is on the list of logs in page-cache mode, also while it is being taken off that list.
func TestAssign_PageCacheModeWaitsForTheList(t *testing.T) {
	inBubble(t, func(r *rig) {
		id, topic := r.create("t", "1", 2, 1), meta.TopicResource("t")
		r.setDurability(topic, "page-cache")
		r.setDurability(topic, "fsync")
		release := r.hang(vfs.OpSync, "holdfast.cached")
		defer release()
		r.settle(2 * time.Second)
		r.send(setting(topic, "durability", "page-cache"))
		r.send(r.fencing(2))
		if p := r.partition(id); !p.Offsets().Leading || p.IsPageCached() {
			t.Errorf("%+v; in page-cache mode: %v", p.Offsets(), p.IsPageCached())
		}
		release()
		if !r.partition(id).IsPageCached() || !r.dir.IsCached(id) {
			t.Errorf("in page-cache mode: %v; on the list: %v", r.partition(id).IsPageCached(), r.dir.IsCached(id))
		}
	})
}

// The data directory is closed after Run has returned, so no change of role may be under way then.
func TestAssign_ShutdownWaitsForRoles(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.create("t", "1", 1, 2)
		gate := make(chan struct{})
		r.followers.mu.Lock()
		r.followers.during = func() { <-gate }
		r.followers.mu.Unlock()
		r.Isolate(true)
		synctest.Wait()
		r.stop()
		r.settle(time.Second)
		select {
		case <-r.done:
			t.Error("Run has returned during a change of role")
		default:
		}
		close(gate)
	})
}
