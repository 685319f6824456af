package quorum

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// slowSnapshots makes the fsync of a snapshot take a minute, and then runs `begin` on the member's loop to start a
// snapshot.
func (m *mate) slowSnapshots(begin func(*core)) {
	m.ground.Disk.SetLatency(m.clock, func(op vfs.Op, name string, _ int) time.Duration {
		if op == vfs.OpSync && strings.Contains(name, snapshotSuffix) {
			return time.Minute
		}
		return 0
	})
	must(m.team.t, m.call(m.team.t.Context(), begin))
}

// Commands are processed while a snapshot is written in the background, and a power loss at any point loses none of
// them.
func TestCheckpoint_IsWrittenBesideTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTeam(t, 1).open(1, func(o *Options) { o.DirectoryID = testDirectory })
		m.must(register(1))
		for n := range entriesKept + 10 {
			m.must(create(fmt.Sprint("t", n), 1))
		}
		at := m.Image().Offset()
		m.slowSnapshots(func(c *core) { c.remember = true })
		for n := range 10 {
			m.must(create(fmt.Sprint("meanwhile", n), 1))
			if isDone := m.Describe().Snapshot == at; isDone != (n > 6) {
				t.Fatalf("after %d s the snapshot is at %d, and was begun at %d", 9*n, m.Describe().Snapshot, at)
			}
			after := env.NewTest(2)
			after.Disk = m.ground.Disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashDrop})
			after.FS = after.Disk
			after.Disk.SetLatency(after.Clock, nil)
			r, err := openRig(t, after)
			must(t, err)
			if got, want := r.image.TopicCount(), m.Image().TopicCount(); got != want {
				t.Fatalf("%d of %d topics after a power cut", got, want)
			}
			must(t, r.close(false))
			m.clock.Sleep(9 * time.Second)
		}
	})
}

// A voter receives a newer snapshot from the leader while still writing its own, and must end up with the leader's.
func TestCheckpoint_EndsBeforeAnotherSnapshotIsTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTeam(t, 1)
		w.found(1, 2, 3)
		leader := w.leader(time.Minute)
		leader.must(register(1))
		w.agree(1, 2, 3)
		slow := w.seats[leader.id%3+1]
		w.isolate(slow.id)
		slow.slowSnapshots(func(c *core) { c.remember = true })
		leader.outrun()
		w.heal()
		slow.clock.Sleep(3 * time.Minute)
		w.agree(1, 2, 3)
		if got, want := slow.Describe().Snapshot, leader.Describe().Snapshot; got != want || slow.Err() != nil {
			t.Errorf("its snapshot is at %d, and the leader's at %d: %v", got, want, slow.Err())
		}
	})
}

// A lagging voter catches up while the leader is writing a snapshot, which a busy leader may be doing constantly.
func TestCheckpoint_KeepsNoVoterWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTeam(t, 1)
		w.found(1, 2, 3)
		leader := w.leader(time.Minute)
		leader.must(register(1))
		w.agree(1, 2, 3)
		away := leader.id%3 + 1
		w.kill(away)
		leader.outrun()
		leader.must(create("later", 1))
		leader.slowSnapshots(func(c *core) { must(t, c.beginSnapshot()) })
		w.open(away, func(o *Options) { o.Puller = nil })
		w.until(30*time.Second, "the voter is behind", func(m *mate) bool { return m.Image().TopicCount() == 1 }, away)
	})
}

// outrun writes many entries and takes a snapshot, so that absent members can catch up only from the snapshot.
func (m *mate) outrun(last ...controller.Command) {
	t := m.team.t
	for range entriesKept + 10 {
		m.must(controller.AllocateProducerIDs{Broker: 1, Epoch: m.Image().Broker(1).Epoch})
	}
	for _, command := range last {
		m.must(command)
	}
	must(t, m.call(t.Context(), func(c *core) { must(t, c.takeSnapshot()) }))
}

// A backlog of slow commands, which together take longer than the election timeout, must not cost the leader its
// term.
func TestLoop_SlowDecisionsDeposeNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTeam(t, 1)
		slowly := func(i *meta.Image, in controller.Inputs, c controller.Command) ([]meta.Record, controller.Reply, error) {
			if _, is := c.(controller.CreateTopics); is {
				<-time.After(200 * time.Millisecond)
			}
			return controller.Decide(i, in, c)
		}
		for id := range kafka.BrokerID(3) {
			w.open(id+1, func(o *Options) { o.Voters, o.decide = w.voters(1, 2, 3), slowly })
		}
		leader := w.leader(time.Minute)
		leader.must(register(1))
		term := leader.Describe().Term
		var all sync.WaitGroup
		for n := range 34 {
			all.Go(func() {
				if _, err := leader.ask(time.Minute, create(fmt.Sprint("t", n), 1)); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if now := leader.Describe().Term; now != term {
			t.Errorf("the term has gone from %d to %d", term, now)
		}
	})
}

// The leader dies partway through applying a new default min ISR to all partitions, and the next leader finishes
// the change.
func TestFollowUp_IsFinishedByTheNextLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTeam(t, 1)
		w.found(1, 2, 3)
		leader := w.leader(time.Minute)
		leader.must(register(1))
		second := register(1)
		second.ID, second.Directories = 2, []kafka.DirectoryID{{2}}
		leader.must(second)
		for n := range 3 {
			wide := create(fmt.Sprint("t", n), controller.MinISRStep*3/4)
			wide.Topics[0].ReplicationFactor = 2
			leader.must(wide)
		}
		leader.must(controller.AlterConfigs{Resources: []controller.ResourceChange{{Resource: meta.ClusterResource(),
			Changes: []controller.ConfigChange{{Key: meta.MinISRKey, Op: controller.ConfigSet, Value: new("1")}}}}})
		isDone := func(m *mate) bool {
			last := m.Image().TopicByName("t2").Partitions
			return last[len(last)-1].MinISR == 1
		}
		if isDone(leader) {
			t.Fatal("one entry has changed all partitions")
		}
		w.kill(leader.id)
		w.until(time.Minute, "partitions lack the new min ISR", isDone, 1, 2, 3)
	})
}
