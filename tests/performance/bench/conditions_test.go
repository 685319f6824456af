package main

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestConditions_CountTheRoundsOfAnInterruptedRun(t *testing.T) {
	r := measured(t, 3, 7, "cloud1m")
	r.o.blocks = 5
	r.add(2, r.rows[0], &system{name: "holdfast"}, measurement{})
	if got := r.rounds(r.rows[0]); got != "2 to 3 rounds" {
		t.Error(got)
	}
}

func TestInSync_NeedsEveryBrokerAndReplica(t *testing.T) {
	for _, c := range []struct {
		brokers, isr int
		want         bool
	}{{3, 3, true}, {2, 3, false}, {3, 2, false}} {
		p := kadm.PartitionDetail{Replicas: make([]int32, 3), ISR: make([]int32, c.isr)}
		m := kadm.Metadata{Brokers: make(kadm.BrokerDetails, c.brokers),
			Topics: kadm.TopicDetails{"t": {Partitions: kadm.PartitionDetails{0: p}}}}
		if err := inSync(m, 3); (err == nil) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
