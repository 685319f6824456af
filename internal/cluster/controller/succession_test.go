package controller_test

import (
	"errors"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
)

func TestSuccession_WhoReplacesARunningIncarnation(t *testing.T) {
	running := registration(2, 1).Incarnation
	for _, x := range []struct {
		name            string
		arrival         controller.Arrival
		fenced, stopped bool
		want            error
	}{
		{name: "from elsewhere", arrival: controller.Arrival{Forwarded: true}, want: kafka.ErrDuplicateBrokerRegistration},
		{name: "in place of an earlier one", arrival: controller.Arrival{Forwarded: true, InPlaceOf: kafka.UUID{9}},
			want: kafka.ErrDuplicateBrokerRegistration},
		{name: "in place", arrival: controller.Arrival{Forwarded: true, InPlaceOf: running}},
		{name: "from elsewhere, after the session", arrival: controller.Arrival{Forwarded: true}, fenced: true},
		{name: "from elsewhere, after a stop in order", arrival: controller.Arrival{Forwarded: true}, stopped: true},
		{name: "it leads the quorum"},
	} {
		w := newWorld(t, 3)
		r := registration(2, 2)
		r.Arrival = x.arrival
		if x.fenced {
			w.fence(2)
		}
		if x.stopped {
			r.PreviousEpoch = w.epoch(2)
		}
		_, err := w.do(r)
		if replaced := w.image.Broker(2).Incarnation != running; !errors.Is(err, x.want) || replaced != (x.want == nil) {
			t.Errorf("%s: replaced %t, %v; want %v", x.name, replaced, err, x.want)
		}
	}
}

func TestSuccession_ArrivalIsNotTakenFromTheWire(t *testing.T) {
	claim := `{"version":1,"type":"RegisterBroker","command":{"ID":2,"Arrival":{"Forwarded":false}}}`
	if c, err := controller.DecodeCommand([]byte(claim)); err == nil {
		t.Errorf("decoded %+v", c)
	}
}
