package controller_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
)

func placedOn(name string, brokers ...kafka.BrokerID) controller.NewTopic {
	t := topic(name, controller.Default, controller.Default)
	t.Assignments = []controller.Assignment{{Brokers: brokers}}
	return t
}

// moveFirst reassigns the first partition of a topic. An empty target cancels the reassignment.
func (w *world) moveFirst(topic string, target ...kafka.BrokerID) controller.PartitionResult {
	w.t.Helper()
	return w.mustDo(controller.AlterReassignments{Reassignments: []controller.Reassignment{{Topic: topic, Replicas: target}}}).Partitions[0]
}

func TestReassign_KeepsMinISRCopies(t *testing.T) {
	cancelAll := func(w *world) controller.PartitionResult {
		return w.mustDo(controller.CancelReassignments{}).Partitions[0]
	}
	to := func(target ...kafka.BrokerID) func(*world) controller.PartitionResult {
		return func(w *world) controller.PartitionResult { return w.moveFirst("a", target...) }
	}
	for name, c := range map[string]struct {
		before  func(*world)
		do      func(*world) controller.PartitionResult
		refused bool
	}{
		"cancel":                    {nil, to(), true},
		"cancel all":                {nil, cancelAll, true},
		"another target":            {nil, to(1, 5, 3), true},
		"it is in the ELR":          {func(w *world) { w.fence(4) }, to(1, 5, 3), true},
		"a target that keeps it":    {nil, to(1, 4, 5), false},
		"enough others are in sync": {func(w *world) { w.heartbeat(2); w.mustISR("a", 1, 2, 4) }, to(), false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 5)
			w.mustDo(create(placedOn("a", 1, 2, 3)))
			w.fence(2)
			w.fence(3)
			w.moveFirst("a", 1, 4, 3)
			w.mustISR("a", 1, 4) // only brokers 1 and 4 hold the acknowledged writes
			if c.before != nil {
				c.before(w)
			}
			was := w.first("a").String()
			r := c.do(w)
			if refused := r.Code != kafka.ErrNone; refused != c.refused || refused != (w.first("a").String() == was) {
				t.Errorf("%s: %s\nwas %s\nis  %s", r.Code, r.Message, was, w.first("a"))
			}
		})
	}
}

// A new replica that has not caught up can always be removed, however small the ISR is.
func TestReassign_CancelsWhatHoldsNothing(t *testing.T) {
	w := newWorld(t, 4)
	w.mustDo(create(placedOn("a", 1, 2)))
	w.mustISR("a", 1)
	w.join(registration(4, 2))
	w.moveFirst("a", 1, 4)
	if r := w.moveFirst("a"); r.Code != kafka.ErrNone {
		t.Errorf("%s: %s", r.Code, r.Message)
	}
}

func TestFewCopies_EveryWayWarns(t *testing.T) {
	w := newWorld(t, 3)
	made := func(t controller.NewTopic) string { return w.mustDo(create(t)).Topics[0].Warning }
	const single, alone = "a single copy on one of 3 brokers", "only one of 2 replicas"
	type said struct{ got, want string }
	all := []said{
		{made(topic("three", 1, 3)), ""},
		{made(topic("two", 1, 2)), "writes stop whenever"},
		{made(topic("strict", 1, 3, "min.insync.replicas", "3")), "with 4 replicas they go on"},
		{made(topic("one", 1, 1)), single},
		{made(placedOn("placed", 2)), single},
		{made(topic("weak", 1, 3, "min.insync.replicas", "1")), "only one of 3 replicas"},
		{w.mustDo(controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "one", Count: 2}}}).Topics[0].Warning, single},
		{w.mustDo(controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "three", Count: 2}}}).Topics[0].Warning, ""},
		{w.moveFirst("three", 3, 2, 1).Message, ""},
		{w.moveFirst("three", 1).Message, single},
		{w.moveFirst("weak", 1, 2).Message, alone},
	}
	for n, x := range all {
		if !strings.Contains(x.got, x.want) || (x.got == "") != (x.want == "") {
			t.Errorf("%d: %q, want %q", n, x.got, x.want)
		}
	}
	if got := newWorld(t, 1).mustDo(create(topic("one", 1, 1))).Topics[0].Warning; got != "" {
		t.Errorf("the only broker: %q", got)
	}
}
