package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

var ownTopic = controller.CreateTransactionsTopic(config.Transactions{Partitions: 2, SegmentBytes: 1 << 20})

// resultOf runs a command about one topic and returns that topic's result.
func resultOf(w *world, command controller.Command) controller.TopicResult {
	w.t.Helper()
	reply, err := w.do(command)
	if err != nil {
		w.t.Fatal(err)
	}
	return reply.Topics[0]
}

func TestTransactionsTopic_OnlyBrokersCreateIt(t *testing.T) {
	w := newWorld(t, 3)
	for _, name := range []string{kafka.TransactionsTopic, "__transaction.state"} {
		if got := resultOf(w, create(topic(name, 1, 1, "cleanup.policy", "compact"))); got.Code != kafka.ErrInvalidTopicException {
			t.Errorf("a client creates %s: %+v", name, got)
		}
	}
	if got := resultOf(w, ownTopic); got.Code != kafka.ErrNone || got.ReplicationFactor != 3 {
		t.Errorf("a broker creates it: %+v", got)
	}
	got := resultOf(w, controller.DeleteTopics{Topics: []controller.TopicRef{{Name: kafka.TransactionsTopic}}})
	if got.Code != kafka.ErrPolicyViolation {
		t.Errorf("deleted: %+v", got)
	}
}

// If an operator gave __consumer_offsets more replicas than configured, __transaction_state gets as many, whichever
// is created first.
func TestTransactionsTopic_FollowsTheOffsets(t *testing.T) {
	offsets := create(topic(kafka.OffsetsTopic, 1, 4, "cleanup.policy", "compact"))
	for _, order := range [][]controller.Command{{offsets, ownTopic}, {ownTopic, offsets, controller.EnsureReplication{}}} {
		w := newWorld(t, 4)
		for _, command := range order {
			w.mustDo(command)
		}
		if got := w.first(kafka.TransactionsTopic).Replicas; len(got) != 4 {
			t.Errorf("after %d commands the replicas are %v", len(order), got)
		}
	}
}
