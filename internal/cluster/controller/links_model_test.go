package controller_test

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// This file extends the replication model with broken peer links. The links that the controller records as broken
// need not be: replicas still fetch over every link. A leader always yields when asked, because the model has no
// acks=1 writes.

// linkMoves are the model steps that record broken peer links (a broker cut off from both others, from one, or from
// none) or that move leadership.
var linkMoves = slices.Concat(
	each("broker %d is noted as cut off", 3, func(w *replicaWorld, s *replicas, id int) bool {
		return noteLinks(w, s, pairOf(id, id%3+1), pairOf(id, (id+1)%3+1))
	}),
	once("the link of 1 and 2 is noted", func(w *replicaWorld, s *replicas) bool { return noteLinks(w, s, pairOf(1, 2)) }),
	once("no link is noted", func(w *replicaWorld, s *replicas) bool { return noteLinks(w, s) }),
	once("the leader yields", func(w *replicaWorld, s *replicas) bool {
		p := w.partition(s)
		asked := controller.Stranded(s.image)[p.Leader]
		if len(asked) == 0 {
			return false
		}
		w.order(s, controller.ReplaceLeaders{Yielded: asked})
		return true
	}),
	once("an operator demotes the leader", func(w *replicaWorld, s *replicas) bool {
		leader := w.partition(s).Leader
		if leader == kafka.NoBroker || len(s.image.BrokenPeerLinks()) == 0 {
			return false
		}
		w.order(s, controller.DemoteBroker{Broker: leader, ByHand: true})
		w.order(s, controller.PromoteBroker{Broker: leader, ByHand: true})
		return true
	}),
)

func pairOf(a, b int) reach.Pair { return reach.PairOf(kafka.BrokerID(a), kafka.BrokerID(b)) }

func noteLinks(w *replicaWorld, s *replicas, pairs ...reach.Pair) bool {
	w.order(s, controller.NoteBrokenLinks{Pairs: pairs})
	return true
}

// order runs a command that must succeed, and records any error as a model failure.
func (w *replicaWorld) order(s *replicas, c controller.Command) {
	if _, err := w.run(s, c); err != nil && !w.mutant {
		w.err = fmt.Errorf("%T: %w", c, err)
	}
}

// linkWorlds returns models that start where a replica lacks a committed record, or is about to.
func linkWorlds(t *testing.T, decide decider) map[string]*replicaWorld {
	moves := slices.Concat(lifeOf(3), linkMoves, minISR("1"), minISR("2"))
	world := func(moves []move, before ...string) *replicaWorld {
		return &replicaWorld{t: t, decide: decide, brokers: 3, depth: sizetest.Pick(4, 6), moves: moves, before: before}
	}
	behind := []string{"the leader drops 2 from the isr", "the leader writes", "replica 3 fetches", "broker 1 is noted as cut off"}
	return map[string]*replicaWorld{
		"in sync":   world(moves, "broker 1 is noted as cut off"),
		"behind":    world(moves, behind...),
		"min isr 1": world(moves, "min isr 1", "broker 1 is noted as cut off", "the leader drops 2 from the isr"),
		"disks":     world(slices.Concat(moves, diskMoves, flightMoves), append(behind, "the leader drops 3 from the isr")...),
	}
}

func TestLinksModel(t *testing.T) {
	for name, w := range linkWorlds(t, controller.Decide) {
		if name == "disks" {
			w.depth--
		}
		states, err := w.explore()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		t.Logf("%s: %d states, %d steps", name, states, w.steps)
	}
}

// movingTo returns a mutant controller. When asked to replace a leader that is cut off, it installs the leader and
// ISR returned by `choose`.
func movingTo(choose func(p meta.Partition) (leader kafka.BrokerID, isr []kafka.BrokerID)) decider {
	return func(i *meta.Image, in controller.Inputs, command controller.Command) ([]meta.Record, controller.Reply, error) {
		switch command.(type) {
		case controller.ReplaceLeaders, controller.DemoteBroker:
		default:
			return controller.Decide(i, in, command)
		}
		p := i.TopicByName("a").Partitions[0]
		c := &meta.PartitionChange{Fields: meta.SetLeader | meta.SetISR | meta.SetELR | meta.SetLost}
		c.TopicID, c.PartitionEpoch, c.LeaderEpoch = p.TopicID, p.PartitionEpoch+1, p.LeaderEpoch+1
		c.Leader, c.ISR = choose(p)
		if c.Leader == kafka.NoBroker || len(i.BrokenPeerLinks().Reached(p.Leader, p.Replicas)) > 1 ||
			slices.ContainsFunc(c.ISR, func(id kafka.BrokerID) bool { return i.Broker(id).Fenced }) {
			return controller.Decide(i, in, command)
		}
		return []meta.Record{c}, controller.Reply{}, nil
	}
}

// firstOf returns the first of `ids` that is not the leader, and an ISR of only that replica.
func firstOf(p meta.Partition, ids []kafka.BrokerID) (kafka.BrokerID, []kafka.BrokerID) {
	for _, id := range ids {
		if id != p.Leader {
			return id, []kafka.BrokerID{id}
		}
	}
	return kafka.NoBroker, nil
}

func TestLinksModel_MutantsAreRefuted(t *testing.T) {
	type choice = func(p meta.Partition) (kafka.BrokerID, []kafka.BrokerID)
	for _, m := range []struct {
		name, world string
		choose      choice
	}{
		{"any replica that reaches the others leads", "behind", func(p meta.Partition) (kafka.BrokerID, []kafka.BrokerID) {
			return firstOf(p, p.Replicas)
		}},
		{"with min ISR 1, a follower that was dropped leads", "min isr 1", func(p meta.Partition) (kafka.BrokerID, []kafka.BrokerID) {
			if p.MinISR > 1 || len(p.ISR) > 1 {
				return kafka.NoBroker, nil
			}
			return firstOf(p, []kafka.BrokerID{3})
		}},
		{"all that the new leader reaches are in sync", "behind", func(p meta.Partition) (kafka.BrokerID, []kafka.BrokerID) {
			leader, _ := firstOf(p, slices.Concat(p.ISR, p.ELR))
			return leader, slices.DeleteFunc(slices.Clone(p.Replicas), func(id kafka.BrokerID) bool { return id == p.Leader })
		}},
		{"a replica that was eligible before it lost its disk leads", "disks", func(p meta.Partition) (kafka.BrokerID, []kafka.BrokerID) {
			return firstOf(p, slices.Concat(p.ISR, p.ELR, p.Lost))
		}},
	} {
		w := linkWorlds(t, movingTo(m.choose))[m.world]
		w.mutant = true
		states, err := w.explore()
		if err == nil {
			t.Errorf("mutant %q survived %d states", m.name, states)
		}
		t.Logf("mutant %q, after %d states: %.300v", m.name, states, err)
	}
}

// Leadership must actually move away from a cut-off leader where that helps. The safety model alone would also pass
// if it never moved.
func TestLinksModel_MovesWhereItHelps(t *testing.T) {
	for _, x := range []struct {
		world  string
		more   []string
		leader kafka.BrokerID
	}{
		{"in sync", nil, 2},
		{"in sync", []string{"broker 3 dies and is fenced"}, 1},
		{"in sync", []string{"the link of 1 and 2 is noted"}, 1},
		{"behind", nil, 3},
		{"disks", nil, 3},
		{"min isr 1", nil, 3},
		{"min isr 1", []string{"the leader drops 3 from the isr"}, 1},
	} {
		w := linkWorlds(t, controller.Decide)[x.world]
		w.before = append(w.before, x.more...)
		s := w.begin()
		w.order(s, controller.ReplaceLeaders{Yielded: controller.Stranded(s.image)[1]})
		if got := w.partition(s).Leader; got != x.leader || len(controller.Stranded(s.image)) > 0 {
			t.Errorf("%s %v: broker %d leads, want %d\n%s", x.world, x.more, got, x.leader, s.image)
		}
	}
}

// While another candidate exists, a cut-off replica is not elected: not by preferred election, leader balancing, or
// relief of a full disk.
func TestLinks_NobodyElectsACutOffReplica(t *testing.T) {
	w := linkWorlds(t, controller.Decide)["in sync"]
	s := w.begin()
	w.order(s, controller.ReplaceLeaders{Yielded: controller.Stranded(s.image)[1]})
	w.order(s, controller.ElectLeaders{Kind: controller.ElectPreferred})
	w.order(s, controller.BalanceLeaders{})
	w.order(s, controller.RelieveLeaders{Full: []kafka.BrokerID{2, 3}})
	if got := w.partition(s).Leader; got != 2 {
		t.Errorf("broker %d leads", got)
	}
	w.order(s, controller.RelieveLeaders{Full: []kafka.BrokerID{2}})
	if got := w.partition(s).Leader; got != 3 || w.err != nil {
		t.Errorf("broker %d leads instead of the full one: %v", got, w.err)
	}
}

// A leader's yield applies to one leader epoch. A yield that is no longer needed only bumps the epoch, and a late
// duplicate has no effect.
func TestLinks_AYieldIsForOneEpoch(t *testing.T) {
	w := linkWorlds(t, controller.Decide)["in sync"]
	s := w.begin()
	yielded, before := controller.ReplaceLeaders{Yielded: controller.Stranded(s.image)[1]}, w.partition(s).LeaderEpoch
	noteLinks(w, s)
	w.order(s, yielded)
	noteLinks(w, s, pairOf(1, 2), pairOf(1, 3))
	w.order(s, yielded)
	if p := w.partition(s); p.Leader != 1 || p.LeaderEpoch != before+1 {
		t.Errorf("broker %d leads in epoch %d, which was %d", p.Leader, p.LeaderEpoch, before)
	}
}
