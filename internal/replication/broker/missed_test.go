package broker_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
)

// missing creates a topic led by broker 2. The local replica is still electable and has just learned that it lacks
// committed records. Calling `decides` lets the controller process the replica's report, and calling `answers`
// delivers the reply.
func missing(r *rig) (id kafka.TopicIDPartition, decides, answers func()) {
	r.t.Helper()
	id = r.create("t", "1", 1, 2)
	r.produce(id, 10)
	synctest.Wait()
	r.fence(1)
	r.heartbeat(1)
	r.alterISR(id, 1, 2)
	step := make(chan struct{})
	await := func() {
		select {
		case <-step:
		case <-time.After(time.Minute): // the test has failed; let the broker stop
		}
	}
	r.controller.set(func(_ controller.Command, decide func() (controller.Reply, error)) (controller.Reply, error) {
		await()
		defer await()
		return decide()
	})
	reply := partition.Replicated{Response: follower.Response{Epoch: r.state(id).LeaderEpoch, From: 1, HighWatermark: 5,
		Told: compaction.PeerState{SupersedeEnd: 5, Reaped: 4}}}
	if err := r.partition(id).Replicate(reply); !errors.Is(err, follower.ErrStillElectable) {
		r.t.Fatal(err)
	}
	next := func() {
		step <- struct{}{}
		synctest.Wait()
	}
	return id, next, next
}

// A replica that was elected before it reported its loss must not lead, whether the broker sees the election or the
// reply to the report first.
func TestMissed_ElectedBeforeTheReport(t *testing.T) {
	for _, answerFirst := range []bool{false, true} {
		inBubble(t, func(r *rig) {
			id, decides, answers := missing(r)
			if answerFirst {
				r.controller.holdBack()
			}
			r.fence(2)
			if r.state(id).Leader != 1 || r.partition(id).Offsets().Leading {
				t.Errorf("expected that broker 1 is elected and does not lead: %+v", r.partition(id).Offsets())
			}
			if !answerFirst {
				r.controller.holdBack()
			}
			decides()
			answers()
			if answerFirst {
				r.controller.releaseOne()
				synctest.Wait()
			}
			if r.partition(id).Offsets().Leading || len(r.Damaged()) != 1 {
				t.Errorf("it leads, or has forgotten its loss, with metadata from before the report: %v", r.Damaged())
			}
			r.controller.release()
		})
	}
}

// A replica that was elected after it reported its loss must lead, even if the broker sees the election before the
// reply to the report.
func TestMissed_ElectedAfterTheReport(t *testing.T) {
	inBubble(t, func(r *rig) {
		id, decides, answers := missing(r)
		r.fence(2)
		decides()
		r.must(controller.ForceRecovery{TopicID: id.TopicID, Broker: 1, Reason: "test",
			Reports: []controller.LogReport{{TopicID: id.TopicID, Broker: 1, BrokerEpoch: r.controller.epochOf(1),
				Directory: r.controller.Image().Broker(1).Directories[0], LeaderEpoch: r.state(id).LeaderEpoch, End: 1}}})
		answers()
		if o := r.partition(id).Offsets(); !o.Leading || len(r.Damaged()) != 0 {
			t.Errorf("expected that it leads: %+v, damaged %v", o, r.Damaged())
		}
	})
}

// The controller's reply to a report about a log that failed to open must not clear a loss that was found in that
// log later.
func TestTold_OnlyOfWhatWasReported(t *testing.T) {
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}
	damages := broker.DamagedReplicas{}
	damages.NoteOpened(id, meta.Partition{PartitionRecord: &meta.PartitionRecord{}}, &broker.LostError{HighWatermark: 5, End: 1})
	damages.NoteReported(controller.ReportLost{Damaged: []controller.DamagedReplica{{ID: id}}}, 7)
	if report := damages.Report(); len(report.Replicas) != 1 {
		t.Errorf("expected that the loss is still to be reported, got %+v", report)
	}
}
