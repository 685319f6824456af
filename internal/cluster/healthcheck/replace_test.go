package healthcheck_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// A broker may be replaced if every partition keeps its min ISR without it, or if its absence would have the same
// impact at any other time.
func TestReplace(t *testing.T) {
	part := func(minISR int, isr ...kafka.BrokerID) healthcheck.Partition {
		p := healthcheck.Partition{TopicPartition: kafka.TopicPartition{Topic: "t"}, Leader: kafka.NoBroker,
			Replicas: []kafka.BrokerID{1, 2, 3}, ISR: isr, MinISR: minISR}
		if len(isr) > 0 {
			p.Leader = isr[0]
		}
		return p
	}
	of := func(p healthcheck.Partition, replicas ...kafka.BrokerID) healthcheck.Partition {
		p.Replicas = replicas
		return p
	}
	for _, x := range []struct {
		name            string
		up              string // IDs of the running controllers, out of three
		partition       healthcheck.Partition
		broker          kafka.BrokerID
		reasons, pauses string
	}{
		{"all well", "123", part(2, 1, 2, 3), 1, "", ""},
		{"another is behind", "123", part(2, 1, 2), 1, "1 of 3 replicas would be in sync, min.insync.replicas is 2", ""},
		{"it is behind itself", "123", part(2, 1, 2), 3, "", ""},
		{"it is behind, and too few are in sync", "123", part(2, 1), 3, "1 of 3 replicas", ""},
		{"it holds nothing", "123", part(2, 1, 2), 4, "", ""},
		{"min ISR is every replica", "123", part(3, 1, 2, 3), 2, "", "writes would be refused: 2 of 3"},
		{"min ISR is every replica, one is behind", "123", part(3, 1, 2), 2, "writes would be refused: 1 of 3", ""},
		{"one copy", "123", of(part(1, 1), 1), 1, "", "its only copy"},
		{"two copies, one behind", "123", of(part(1, 1), 1, 2), 1, "it would be offline", ""},
		{"no leader", "123", part(2), 2, "it has no leader", ""},
		{"min ISR unknown", "123", part(0, 1, 2, 3), 2, "could not be asked", ""},
		{"another controller is down", "12", part(2, 1, 2, 3), 1, "1 of 3 controllers would run, and a majority is 2", ""},
		{"its own controller is down", "12", part(2, 1, 2, 3), 3, "", ""},
		{"no controller", "", part(2, 1, 2, 3), 1, "0 of 3 controllers", ""},
	} {
		c := healthcheck.Cluster{Brokers: wellOf(4, 0).Brokers, Partitions: []healthcheck.Partition{x.partition}}
		for id := range 3 {
			c.Controllers = append(c.Controllers, healthcheck.Controller{ID: kafka.BrokerID(id + 1), Up: strings.Contains(x.up,
				fmt.Sprint(id+1))})
		}
		v := c.CanReplace(x.broker)
		for _, y := range []struct {
			got  []string
			want string
		}{{v.Reasons, x.reasons}, {v.Pauses, x.pauses}} {
			if got := strings.Join(y.got, "; "); (got == "") != (y.want == "") || !strings.Contains(got, y.want) {
				t.Errorf("%s: %+v, want %q", x.name, v, y.want)
			}
		}
	}
	alone := healthcheck.Cluster{Brokers: wellOf(1, 0).Brokers, Controllers: []healthcheck.Controller{{ID: 1, Up: true}}}
	if v := alone.CanReplace(1); len(v.Reasons) > 0 || len(v.Pauses) != 1 {
		t.Errorf("the only broker: %+v", v)
	}
	if v := wellOf(3, 0).CanReplace(1); len(v.Reasons) != 1 {
		t.Errorf("nobody says who votes: %+v", v)
	}
}

// The list of reasons stays short even if thousands of partitions are affected.
func TestReplace_SaysManyInFewLines(t *testing.T) {
	c := wellOf(3, 3)
	for i := range 2000 {
		c.Partitions = append(c.Partitions, healthcheck.Partition{TopicPartition: kafka.TopicPartition{Topic: fmt.Sprint("t", i/20),
			Partition: kafka.PartitionIndex(i % 20)},
			Leader: 1, Replicas: []kafka.BrokerID{1, 2, 3}, ISR: []kafka.BrokerID{1, 2}, MinISR: 2})
	}
	v := c.CanReplace(1)
	if said := strings.Join(v.Reasons, "\n"); len(v.Reasons) != 6 || !strings.Contains(said,
		"topic t0, partition 0,1,2,3,4,5,6,7 and 12 more: ") || v.Reasons[5] != "and 95 more topics" {
		t.Errorf("%s", said)
	}
}

// Every feature level above the minimum has a description of what it brings.
func TestBrings(t *testing.T) {
	for level := meta.MinServingLevel + 1; level <= meta.FeatureLevelMax; level++ {
		if len(healthcheck.LevelFeatures(int(level))) == 0 {
			t.Errorf("level %d brings nothing", level)
		}
	}
}
