package controller_test

import (
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func TestDemotion_OfOneBrokerAtMost(t *testing.T) {
	w := newWorld(t, 3)
	w.mustRefuse(controller.DemoteBroker{Broker: 9}, "no broker 9")
	w.mustDo(controller.DemoteBroker{Broker: 1, ByHand: true})
	w.mustDo(controller.PromoteBroker{Broker: 1})
	w.mustRefuse(controller.DemoteBroker{Broker: 2, ByHand: true}, "cluster promote 1")
	w.fence(1)
	w.mustDo(controller.DemoteBroker{Broker: 2})
	w.mustDo(controller.PromoteBroker{Broker: 2, ByHand: true})
	w.mustRefuse(controller.DemoteBroker{Broker: 2}, "promoted by hand")
	if d := w.image.Demoted(); d != nil {
		t.Error(d)
	}
}

func TestDemotion_OutlivesAStartAndNotTheDirectory(t *testing.T) {
	w := newWorld(t, 3)
	w.mustDo(controller.DemoteBroker{Broker: 1})
	w.fence(1)
	if w.join(registration(1, 2)); !w.image.IsDemoted(1) {
		t.Error("a start has ended it")
	}
	w.fence(1)
	fresh := registration(1, 3)
	fresh.Directories = []kafka.DirectoryID{directory(9)}
	if w.join(fresh); w.image.IsDemoted(1) {
		t.Error("a new disk is demoted")
	}
}

func TestDemotion_ProbationDoublesWithinADay(t *testing.T) {
	w := newWorld(t, 3)
	w.apply([]meta.Record{&meta.Demotion{Broker: 1, Since: -25 * 3600_000, Probation: time.Hour}})
	for _, minutes := range []time.Duration{1, 2, 4, 8, 16, 32, 60, 60} {
		if w.mustDo(controller.DemoteBroker{Broker: 1}); w.image.Demoted().Probation != minutes*time.Minute {
			t.Errorf("want %d minutes: %s", minutes, w.image.Demoted())
		}
		w.mustDo(controller.PromoteBroker{Broker: 1})
	}
}

func TestDemotion_LeadsOnlyWhatNobodyElseCan(t *testing.T) {
	w := newWorld(t, 3)
	leads := func(topic string, want kafka.BrokerID) {
		t.Helper()
		if p := w.first(topic); p.Leader != want {
			t.Errorf("%s, want the leader %d", p, want)
		}
	}
	w.placed("a", 1, 2, 3)
	w.mustDo(controller.DemoteBroker{Broker: 1})
	w.mustDo(controller.RelieveLeaders{Full: []kafka.BrokerID{2, 3}})
	leads("a", 1)
	w.mustDo(controller.RelieveLeaders{Full: []kafka.BrokerID{2}})
	w.mustDo(controller.BalanceLeaders{})
	r := w.mustDo(controller.ElectLeaders{Kind: controller.ElectPreferred})
	if r.Partitions[0].Code != kafka.ErrPreferredLeaderNotAvailable {
		t.Errorf("%+v", r)
	}
	leads("a", 3)
	w.placed("b", 1, 2, 3)
	leads("b", 2)
	w.fence(3)
	leads("a", 2)
	w.fence(2)
	leads("a", 1)
}

func TestDemotion_OneThatGoesVoidsProposals(t *testing.T) {
	w := newWorld(t, 3)
	w.placed("a", 1, 2, 3)
	w.mustDo(controller.DemoteBroker{Broker: 3})
	late := w.propose("a", 1, 2)
	w.mustDo(controller.NoteDeparting{Brokers: []kafka.BrokerID{2}})
	if w.mustDo(late); !w.first("a").InSync(3) {
		t.Error(w.first("a"))
	}
}

func TestDemotion_PassesFromAnEmptyBroker(t *testing.T) {
	w := newWorld(t, 4)
	w.mustDo(create(placedOn("a", 1, 2, 3)))
	w.mustDo(controller.DemoteBroker{Broker: 4})
	w.mustDo(controller.DemoteBroker{Broker: 2})
	w.mustRefuse(controller.DemoteBroker{Broker: 4}, "cluster promote 2")
}
