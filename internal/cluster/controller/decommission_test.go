package controller_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func mark(stage meta.Stage, brokers ...kafka.BrokerID) controller.MarkBrokers {
	return controller.MarkBrokers{Brokers: brokers, Stage: stage}
}

// mustRefuse checks that the whole command fails with an error that contains `words`.
func (w *world) mustRefuse(command controller.Command, words string) {
	w.t.Helper()
	if _, err := w.do(command); err == nil || !strings.Contains(err.Error(), words) {
		w.t.Errorf("%+v: %v, want a refusal with %q", command, err, words)
	}
}

// placed creates a topic with one partition, whose replicas are on the given brokers.
func (w *world) placed(name string, brokers ...kafka.BrokerID) kafka.TopicID {
	w.t.Helper()
	t := topic(name, controller.Default, controller.Default)
	t.Assignments = []controller.Assignment{{Brokers: brokers}}
	return w.mustDo(create(t)).Topics[0].ID
}

// plan starts a planner-initiated reassignment of a topic's first partition, or cancels it if `to` is empty. It
// returns the rejection message, if any.
func (w *world) plan(topic string, cause meta.ReassignCause, to ...kafka.BrokerID) string {
	w.t.Helper()
	p := w.first(topic)
	m := controller.PlannedReassignment{Of: kafka.TopicIDPartition{TopicID: p.TopicID}, Epoch: p.PartitionEpoch, To: to, Cause: cause}
	return w.mustDo(controller.StartReassignments{Moves: []controller.PlannedReassignment{m}}).Partitions[0].Message
}

func TestMarkBrokers_Refusals(t *testing.T) {
	w := newWorld(t, 4)
	w.placed("a", 1, 2, 3)
	w.mustRefuse(mark(meta.Draining, 1, 9), "no broker 9")
	w.mustRefuse(mark(meta.Draining), "name at least one")
	w.mustRefuse(mark(meta.Leaving, 1, 2, 3, 4), "no broker would stay")
	w.mustRefuse(mark(meta.Draining, 1, 4), "topic a has 3 replicas, and only 2")
	w.mustDo(mark(meta.Draining, 1))
	// broker 4 is empty, but it is the only destination for broker 1's replicas
	w.mustRefuse(mark(meta.Draining, 4), "topic a has 3 replicas")
	w.mustDo(mark(meta.Staying, 1))
	w.mustRefuse(mark(meta.Draining, 1, 4), "topic alter a -r 2")
	w.mustDo(mark(meta.Draining, 4))
	w.mustRefuse(mark(meta.Draining, 1), "drain 4 --cancel")
	w.mustDo(remove("a"))
	w.mustRefuse(mark(meta.Draining, 1), "topic purge a")
	if w.image.DepartureOf(1).Stage != meta.Staying {
		t.Errorf("a refusal has marked a broker:\n%s", w.image)
	}

	w = newWorld(t, 1)
	second := registration(2, 1)
	second.Role = kafka.RoleBroker
	w.join(second)
	w.mustRefuse(mark(meta.Leaving, 1), "no controller would stay")
	w.mustDo(mark(meta.Draining, 1))
}

// No new replica may be assigned to a broker that is being decommissioned. Otherwise a partition's only replica
// could vanish after "safe to stop".
func TestDecommission_NobodyChoosesTheBroker(t *testing.T) {
	w := newWorld(t, 4)
	w.placed("a", 1)
	w.placed("b", 4)
	w.mustDo(mark(meta.Leaving, 4))
	moves := w.mustDo(controller.AlterReassignments{Reassignments: []controller.Reassignment{
		{Topic: "a", Replicas: []kafka.BrokerID{4}}, {Topic: "b", Replicas: []kafka.BrokerID{4, 2}}}}).Partitions
	if !strings.Contains(moves[0].Message, "broker 4 is being decommissioned") || moves[1].Code != kafka.ErrNone {
		t.Errorf("a move to it, and one of what it has: %+v", moves)
	}
	chosen := topic("c", controller.Default, controller.Default)
	chosen.Assignments = []controller.Assignment{{Brokers: []kafka.BrokerID{4}}}
	if r, err := w.do(create(chosen)); err != nil || r.Topics[0].Code != kafka.ErrInvalidReplicaAssignment {
		t.Errorf("a topic on it: %+v, %v", r, err)
	}
}

// With one of three brokers draining, a new topic still gets three replicas by default. Otherwise it would keep
// only two permanently.
func TestDrain_NewTopicsKeepTheirFactor(t *testing.T) {
	w := newWorld(t, 3)
	w.mustDo(mark(meta.Draining, 2))
	w.fence(2)
	w.join(registration(2, 2)) // the draining mark survives a restart
	w.mustDo(create(topic("all", 6, controller.Default), topic("two", 6, 2), topic(kafka.OffsetsTopic, 1, 2, "cleanup.policy", "compact")))
	w.mustDo(controller.EnsureReplication{})
	for _, x := range w.image.Topics() {
		for _, p := range x.Partitions {
			if p.HasReplica(2) != (x.Name == "all") || p.Replicas[0] == 2 {
				t.Errorf("%s: %s", x.Name, p)
			}
		}
	}
}

// A decommissioned broker cannot register again with its old data directory. Otherwise a supervisor would restart
// it and it would receive replicas again.
func TestDecommission_RefusesTheDirectory(t *testing.T) {
	w := newWorld(t, 3)
	w.placed("a", 3)
	w.mustDo(remove("a"))
	w.fence(3)
	w.mustRefuse(controller.UnregisterBroker{Broker: 3}, "1 of them of deleted topics")
	w.mustDo(purgeOf(w.image.DeletedTopics()[0]))
	w.mustRefuse(controller.UnregisterBroker{Broker: 3, IfLeaving: true}, "not being decommissioned")
	w.mustDo(mark(meta.Leaving, 3))
	w.mustDo(mark(meta.Draining, 3)) // does not undo the decommission
	w.mustDo(controller.UnregisterBroker{Broker: 3, IfLeaving: true})
	w.mustRefuse(registration(3, 2), "was decommissioned")
	retired := w.image

	empty := registration(3, 1)
	empty.Directories = []kafka.DirectoryID{directory(33)}
	if w.join(empty); w.image.DepartureOf(3).Stage != meta.Staying {
		t.Errorf("a new broker with the id leaves, too:\n%s", w.image)
	}
	w.image = retired
	w.mustDo(mark(meta.Staying, 3))
	w.join(registration(3, 2))
}

func TestStartMoves_SaysWhoseMoveItIs(t *testing.T) {
	w := newWorld(t, 5)
	w.placed("a", 1, 2, 3)
	if why := w.plan("a", meta.ReassignDrain, 1, 2, 4); why != "" || w.first("a").Move != meta.ReassignDrain {
		t.Fatalf("%s: %s", why, w.first("a"))
	}
	planned := w.image
	if w.mustISR("a", 1, 2, 3, 4); w.first("a").Move != meta.NotPlanned || w.first("a").HasReplica(3) {
		t.Errorf("done: %s", w.first("a"))
	}
	w.image = planned
	w.mustDo(controller.AlterReassignments{Reassignments: []controller.Reassignment{{Topic: "a", Replicas: []kafka.BrokerID{1, 2, 5}}}})
	for _, to := range [][]kafka.BrokerID{nil, {1, 2, 4}} {
		if why := w.plan("a", meta.ReassignDrain, to...); !strings.Contains(why, "an operator") || w.first("a").Move != meta.NotPlanned {
			t.Errorf("to %v during an operator's move: %q, %s", to, why, w.first("a"))
		}
	}
}

func TestStartMoves_Refusals(t *testing.T) {
	w := newWorld(t, 6)
	id := w.placed("a", 1, 2, 3)
	w.placed("alone", 3)
	w.mustDo(mark(meta.Draining, 6))
	w.fence(2)
	w.fence(3)
	before := w.image
	stale := controller.PlannedReassignment{Of: kafka.TopicIDPartition{TopicID: id}, To: []kafka.BrokerID{1, 4, 5},
		Cause: meta.ReassignReplace}
	for want, why := range map[string]string{
		"broker 3 is down":             w.plan("a", meta.ReassignReplace, 1, 4, 3), // the reassignment would never finish
		"broker 6 is down, o":          w.plan("a", meta.ReassignReplace, 1, 4, 6),
		"keeps the replication factor": w.plan("a", meta.ReassignReplace, 1, 4),
		"has a cause":                  w.plan("a", meta.NotPlanned, 1, 4, 5),
		"not being reassigned":         w.plan("a", meta.ReassignReplace),
		"no leader":                    w.plan("alone", meta.ReassignReplace, 4),
		"has changed": w.mustDo(
			controller.StartReassignments{Moves: []controller.PlannedReassignment{stale}}).Partitions[0].Message,
	} {
		if !strings.Contains(why, want) {
			t.Errorf("%q, want %q", why, want)
		}
	}
	if w.image != before {
		t.Errorf("something has moved:\n%s", w.image)
	}
}

// Brokers 1 and 4 hold the acknowledged writes, so changing the reassignment must not remove replica 4, even when
// it is only in the ELR.
func TestStartMoves_KeepsMinISRCopies(t *testing.T) {
	w := newWorld(t, 6)
	w.placed("a", 1, 2, 3)
	w.fence(2)
	w.fence(3)
	w.plan("a", meta.ReassignReplace, 1, 4, 5)
	w.mustISR("a", 1, 4)
	if why := w.plan("a", meta.ReassignReplace); !strings.Contains(why, "would remain") {
		t.Errorf("a cancel: %q", why)
	}
	w.fence(4)
	if why := w.plan("a", meta.ReassignReplace, 1, 6, 5); !strings.Contains(why, "would remain") || !w.first("a").HasReplica(4) {
		t.Errorf("another target: %q", why)
	}
}

// A reassignment after a cluster recovery must keep Regrow, the replication factor to be restored.
func TestStartMoves_KeepsRegrow(t *testing.T) {
	w := newWorld(t, 2)
	recovered := &meta.PartitionChange{Fields: meta.SetRegrow}
	recovered.TopicID, recovered.PartitionEpoch, recovered.Regrow = w.placed("a", 1), 1, 3
	w.apply([]meta.Record{recovered})
	w.plan("a", meta.ReassignDrain, 2)
	w.mustDo(w.propose("a", 1, 2))
	if p := w.first("a"); p.Regrow != 3 || !slices.Equal(p.Replicas, []kafka.BrokerID{2}) {
		t.Errorf("%s", p)
	}
}
