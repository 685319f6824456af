package node

import (
	"fmt"
	"testing"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// topicInSync returns a topic with one partition per given ISR, replicated on brokers 1 to 3. The first member of
// each ISR is the leader.
func topicInSync(isrs ...[]kafka.BrokerID) []*meta.Topic {
	t := &meta.Topic{Name: "t"}
	for i, isr := range isrs {
		p := &meta.PartitionRecord{Index: kafka.PartitionIndex(i), Leader: kafka.NoBroker, Replicas: []kafka.BrokerID{1, 2, 3}, ISR: isr,
			MinISR: 2}
		if len(isr) > 0 {
			p.Leader = isr[0]
		}
		t.Partitions = append(t.Partitions, meta.Partition{PartitionRecord: p})
	}
	return []*meta.Topic{t}
}

func TestUnsettled_ListsTheWorstAndCountsTheRest(t *testing.T) {
	type ids = []kafka.BrokerID
	topics := topicInSync(ids{1, 2, 3}, ids{1, 3}, ids{1}, nil)
	for _, c := range []struct {
		absent healthcheck.Absent
		most   int
		want   string
	}{
		{nil, 9, "[1 2 3] {0 0 0 0}"}, {nil, 2, "[2 3] {1 0 0 1}"}, {nil, 0, "[] {3 1 1 3}"},
		{healthcheck.Absent{3}, 9, "[0 1 2 3] {0 0 0 0}"}, {healthcheck.Absent{3}, 1, "[3] {3 0 2 3}"},
	} {
		u, listed := unsettledOf(topics, c.absent, c.most), []kafka.PartitionIndex{}
		for _, p := range u.Listed {
			listed = append(listed, p.Index)
		}
		if got := fmt.Sprint(listed, u.Unlisted); got != c.want || u.Partitions != 4 {
			t.Errorf("%d without %v: %s, want %s", c.most, c.absent, got, c.want)
		}
	}
}

func TestAssessed_IsRenewedOnlyByAChange(t *testing.T) {
	settings, _, err := config.Load(config.Sources{Hostname: "h"})
	if err != nil {
		t.Fatal(err)
	}
	cluster := func(down bool) risk.Cluster {
		return risk.Cluster{Members: []risk.Member{{ID: 1, Host: "a", Votes: true}, {ID: 2, Host: "b"}, {ID: 3, Host: "c", Down: down}}}
	}
	var a riskCache
	whole := topicInSync([]kafka.BrokerID{1, 2, 3})
	toLoss := func(c risk.Cluster, topics []*meta.Topic) int { return a.tallyOf(c, topics, settings).ToLoss }
	if all, down, short := toLoss(cluster(false), whole), toLoss(cluster(true), whole),
		toLoss(cluster(true), topicInSync([]kafka.BrokerID{1})); all != 3 || down != 2 || short != 1 {
		t.Errorf("failures to a loss: %d, %d and %d", all, down, short)
	}
	same := cluster(false)
	if n := testing.AllocsPerRun(1, func() { toLoss(same, whole) }); n > 0 {
		t.Errorf("%v allocations without a change", n)
	}
}
