package controller_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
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
	const newest = meta.FeatureLevelMax
	w := levelled(t, meta.LevelTransactions-1, newest, newest, newest)
	for _, name := range []string{kafka.TransactionsTopic, "__transaction.state"} {
		if got := resultOf(w, create(topic(name, 1, 1, "cleanup.policy", "compact"))); got.Code != kafka.ErrInvalidTopicException {
			t.Errorf("a client creates %s: %+v", name, got)
		}
	}
	if got := resultOf(w, ownTopic); got.Code == kafka.ErrNone {
		t.Errorf("below the level: %+v", got)
	}
	w.mustDo(controller.FinalizeLevel{Level: meta.LevelTransactions})
	if got := resultOf(w, ownTopic); got.Code != kafka.ErrNone || got.ReplicationFactor != 3 {
		t.Errorf("at the level: %+v", got)
	}
	got := resultOf(w, controller.DeleteTopics{Topics: []controller.TopicRef{{Name: kafka.TransactionsTopic}}})
	if got.Code != kafka.ErrPolicyViolation {
		t.Errorf("deleted: %+v", got)
	}
}

// Older versions let a client create __transaction_state. The transactions feature level cannot be finalized until
// that topic is deleted.
func TestTransactionsTopic_OfAClient(t *testing.T) {
	for _, name := range []string{kafka.TransactionsTopic, "__transaction.state"} {
		w := levelled(t, meta.LevelTransactions-1, meta.FeatureLevelMax)
		id := kafka.TopicID{9}
		one := []kafka.BrokerID{1}
		w.apply([]meta.Record{&meta.TopicRecord{ID: id, Name: name}, &meta.PartitionRecord{TopicID: id, Replicas: one, ISR: one, Leader: 1,
			Directories: []kafka.DirectoryID{directory(1)}, MinISR: 1, LowestMinISR: 1, TargetReplicas: 1}})
		_, err := w.do(controller.FinalizeLevel{Level: meta.LevelTransactions})
		if err == nil || !strings.Contains(err.Error(), "holdfast topic delete "+name) {
			t.Errorf("%s: the level: %v", name, err)
		}
		if got := resultOf(w, controller.DeleteTopics{Topics: []controller.TopicRef{{Name: name}}}); got.Code != kafka.ErrNone {
			t.Fatalf("%s is not deleted: %+v", name, got)
		}
		w.mustDo(controller.FinalizeLevel{Level: meta.LevelTransactions})
	}
}

// If an operator gave __consumer_offsets more replicas than configured, __transaction_state gets as many, whichever
// is created first.
func TestTransactionsTopic_FollowsTheOffsets(t *testing.T) {
	const newest = meta.FeatureLevelMax
	offsets := create(topic(kafka.OffsetsTopic, 1, 4, "cleanup.policy", "compact"))
	for _, order := range [][]controller.Command{{offsets, ownTopic}, {ownTopic, offsets, controller.EnsureReplication{}}} {
		w := levelled(t, meta.LevelTransactions, newest, newest, newest, newest)
		for _, command := range order {
			w.mustDo(command)
		}
		if got := w.first(kafka.TransactionsTopic).Replicas; len(got) != 4 {
			t.Errorf("after %d commands the replicas are %v", len(order), got)
		}
	}
}
