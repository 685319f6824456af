package healthcheck_test

import (
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/protocol/kafka"
)

// A broker whose name does not resolve may be serving its connected clients, as a leader and as a follower.
func TestHealth_AFailedLookupLeavesPartitionsUnknown(t *testing.T) {
	both := []kafka.BrokerID{1, 2}
	c := healthcheck.Cluster{
		Brokers: []healthcheck.Broker{{ID: 1, Address: "a:1"},
			{ID: 2, Address: "b:1", Silent: healthcheck.ErrNoAnswer, LookupError: "no such host"}},
		Partitions: []healthcheck.Partition{
			{TopicPartition: kafka.TopicPartition{Topic: "t"}, Leader: 1, Replicas: both, ISR: both, MinISR: 2},
			{TopicPartition: kafka.TopicPartition{Topic: "t", Partition: 1}, Leader: 2, Replicas: both, ISR: both, MinISR: 2}},
	}
	h := c.Evaluate()
	if h.Unknown != 1 || h.Leaderless+h.Refusing+h.UnderReplicated != 0 {
		t.Errorf("%d unknown, %d leaderless, %d refusing, %d under-replicated; want only 1 unknown",
			h.Unknown, h.Leaderless, h.Refusing, h.UnderReplicated)
	}
	if h.IsHealthy() || h.Findings[0].Kind != finding.NameUnresolved {
		t.Errorf("reasons = %q, want the failed lookup first", h.Reasons())
	}
}

func TestCanStop_WarnsOfABrokerThatWouldNotFindTheOthers(t *testing.T) {
	c := wellOf(3, 3)
	c.Brokers[2].Checks = []finding.Finding{finding.NameDenied.New("any words")}
	for id, want := range map[kafka.BrokerID]int{1: 0, 3: 1} {
		if v := c.CanStop([]kafka.BrokerID{id}); v.Worst() != finding.Warning || len(v.Obstacles) != want {
			t.Errorf("broker %d: the obstacles are %+v, want %d warnings", id, v.Obstacles, want)
		}
		if v := c.CanReplace(id); len(v.Reasons) > 0 || len(v.Warnings) != want {
			t.Errorf("broker %d: the replacement is %+v, want %d warnings and no refusal", id, v, want)
		}
	}
}
