package groupgaps

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func ledBy(leaders ...kafka.BrokerID) []meta.Partition {
	homes := make([]meta.Partition, len(leaders))
	for i := range homes {
		homes[i].PartitionRecord = &meta.PartitionRecord{Index: kafka.PartitionIndex(i), Leader: leaders[i]}
	}
	return homes
}

func TestOutbox_FollowsACoordinatorThatMoves(t *testing.T) {
	var o outbox
	homes := ledBy(1, 1)
	o.add(wire.TellRemovalsRequestRemoval{To: 5})
	first, _ := o.begin(homes)
	o.add(wire.TellRemovalsRequestRemoval{To: 6})
	if more, _ := o.begin(homes); len(first) != 1 || len(more) != 0 {
		t.Fatalf("one broker gets %d requests, and %d more before it has answered", len(first), len(more))
	}
	if o.applyResponse(first[0], &wire.TellRemovalsResponse{Codes: []int32{0, int32(kafka.ErrNotCoordinator)}}) {
		t.Error("a refusal counts as an answer")
	}
	o.end(first[0])
	homes[1].Leader = 2
	second, _ := o.begin(homes)
	for _, x := range second {
		if len(x.request.Removals) != int(x.to) { // broker 1 lacks one removal, and broker 2 lacks both
			t.Errorf("broker %d is told %+v", x.to, x.request)
		}
		o.applyResponse(x, &wire.TellRemovalsResponse{Codes: []int32{0}})
		o.end(x)
	}
	if _, isEmpty := o.begin(homes); len(second) != 2 || !isEmpty || len(o.list) > 0 {
		t.Errorf("after %d requests it keeps %v", len(second), o.list)
	}
}

func TestOutbox_IsBoundedBesideASilentCoordinator(t *testing.T) {
	var o outbox
	for i := range removalsMax + 3 {
		o.add(wire.TellRemovalsRequestRemoval{To: int64(i)})
	}
	all, _ := o.begin(ledBy(1, kafka.NoBroker))
	if list := all[0].request.Removals; len(all) != 1 || len(list) != removalsMax || list[0].To != 3 {
		t.Errorf("%d requests, with %d removals from %d on", len(all), len(list), list[0].To)
	}
}
