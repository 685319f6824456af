package controller_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// fill adds a topic whose partitions each have one replica on `broker`. It applies the records directly, bypassing
// the controller's checks.
func (w *world) fill(broker, partitions int) {
	id, replicas := kafka.TopicID{0x20, byte(w.image.TopicCount())}, []kafka.BrokerID{kafka.BrokerID(broker)}
	records := []meta.Record{&meta.TopicRecord{ID: id, Name: fmt.Sprint("filler", w.image.TopicCount())}}
	directories := []kafka.DirectoryID{directory(broker)}
	for n := range kafka.PartitionIndex(partitions) {
		records = append(records, &meta.PartitionRecord{TopicID: id, Index: n, Replicas: replicas, Directories: directories, ISR: replicas,
			Leader: replicas[0], MinISR: 1, LowestMinISR: 1, TargetReplicas: 1})
	}
	w.apply(records)
}

// refusalOf returns the command's rejection message, or "" if it is accepted. Unlike `do`, it does not compare
// snapshots of the metadata.
func (w *world) refusalOf(command controller.Command) string {
	_, reply, err := controller.Decide(w.image, w.inputs(), command)
	if err != nil {
		return err.Error()
	}
	if len(reply.Topics) > 0 {
		return reply.Topics[0].Message
	}
	return reply.Partitions[0].Message
}

func TestLimits_OfTheClusterAndOfABroker(t *testing.T) {
	w := newWorld(t, 2)
	on := func(broker kafka.BrokerID) controller.Command {
		return create(controller.NewTopic{Name: "new", Partitions: controller.Default, ReplicationFactor: controller.Default,
			Assignments: []controller.Assignment{{Brokers: []kafka.BrokerID{broker}}}})
	}
	w.fill(1, controller.BrokerReplicasMax)
	if got := w.refusalOf(on(2)); got != "" {
		t.Errorf("for a broker with room: %q", got)
	}
	w.fill(2, 1)
	move := controller.AlterReassignments{Reassignments: []controller.Reassignment{{Topic: "filler1", Replicas: []kafka.BrokerID{1}}}}
	for _, command := range []controller.Command{on(1), move} {
		if got := w.refusalOf(command); !strings.Contains(got, "broker 1 would have 200001 replicas") {
			t.Errorf("%T for a full broker: %q", command, got)
		}
	}
	move.Reassignments[0] = controller.Reassignment{Topic: "filler0", Replicas: []kafka.BrokerID{2}}
	if got := w.refusalOf(move); strings.Contains(got, "at most") {
		t.Errorf("a move away from a full broker: %q", got)
	}
}

// A new default min ISR is applied to partitions in batches.
func TestMinISR_DefaultChangesInSteps(t *testing.T) {
	const more = 7
	w := newWorld(t, 3)
	w.mustDo(create(topic("a", controller.MinISRStep, 3)))
	w.mustDo(create(topic("b", more, 3), topic("own", 1, 3, "min.insync.replicas", "1")))
	behind := func() (n int) {
		for range w.image.OffDefaultMinISR(func(int) int { return 3 }) {
			n++
		}
		return n
	}
	warning := w.mustDo(change(meta.ClusterResource(), controller.ConfigSet, "min.insync.replicas", "3")).Configs[0].Warning
	if behind() != more || !strings.Contains(warning, "the others follow") {
		t.Errorf("%d partitions are behind, and the warning is %q", behind(), warning)
	}
	w.mustDo(controller.FollowUp{})
	done := w.image
	w.mustDo(controller.FollowUp{})
	if behind() != 0 || w.first("b").MinISR != 3 || w.first("own").MinISR != 1 || w.image != done {
		t.Errorf("%d partitions are still behind, or the steps do not end", behind())
	}
}
