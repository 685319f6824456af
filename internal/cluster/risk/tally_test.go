package risk_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

func tallyOf(c risk.Cluster) risk.Tally {
	return risk.TallyOf(c, func(yield func(*risk.Topic) bool) {
		for i := range c.Topics {
			yield(&c.Topics[i])
		}
	})
}

// anyCluster returns a random cluster in which a few brokers and partitions have problems.
func anyCluster(dice *rand.Rand) risk.Cluster {
	rarely := func() bool { return dice.IntN(12) == 0 }
	places, racks := make([]string, 3+dice.IntN(6)), dice.IntN(2) == 0
	for i := range places {
		places[i] = fmt.Sprint("h", dice.IntN(20))
		if racks {
			places[i] += fmt.Sprint("/", dice.IntN(6))
		}
	}
	c := cluster(places...)
	for i := range c.Members {
		m := &c.Members[i]
		m.Down, m.Temporary = rarely(), rarely()
		if rarely() {
			m.Unreliable = "it does not answer"
		}
		if rarely() && i > 0 {
			c.Broken = c.Broken.With(reach.PairOf(m.ID, m.ID-1))
		}
	}
	for range dice.IntN(20) {
		t := risk.Topic{Durability: "fsync", AcksPolicy: "upgrade"}
		if rarely() {
			t.AcksPolicy = "allow"
		}
		for index := range 1 + dice.IntN(3) {
			p := risk.Partition{Index: kafka.PartitionIndex(index), MinISR: 2}
			for _, i := range dice.Perm(len(places))[:3] {
				p.Replicas = append(p.Replicas, kafka.BrokerID(i+1))
			}
			p.Leader, p.ISR = p.Replicas[dice.IntN(3)], slices.DeleteFunc(slices.Clone(p.Replicas),
				func(kafka.BrokerID) bool { return rarely() })
			if rarely() {
				p.MinISR, p.ELR = 1+dice.IntN(3), p.Replicas[:1]
			}
			t.Partitions = append(t.Partitions, p)
		}
		c.Topics = append(c.Topics, t)
	}
	return c
}

func TestTally_SaysWhatAssessDoes(t *testing.T) {
	for seed := range uint64(sizetest.Pick(1000, 50_000)) {
		c := anyCluster(rand.New(rand.NewPCG(seed, 1)))
		r := risk.Assess(c)
		want := risk.Tally{Margin: r.Margin}
		for _, level := range risk.Levels() {
			want.Topics[level] = r.Count(level)
		}
		if got := tallyOf(c); got != want {
			t.Fatalf("seed %d: %+v, want %+v", seed, got, want)
		}
	}
}

// wide returns a cluster of 100 brokers in three racks. Each partition has a replica on a random broker of each
// rack.
func wide(topics, partitions int) risk.Cluster {
	places, dice := make([]string, 100), rand.New(rand.NewPCG(1, 1))
	for i := range places {
		places[i] = fmt.Sprint("h", i, "/", i%3)
	}
	c := cluster(places...)
	for range topics {
		t := risk.Topic{Durability: "fsync", AcksPolicy: "upgrade"}
		for index := range partitions {
			var replicas ids
			for _, rack := range dice.Perm(3) {
				replicas = append(replicas, kafka.BrokerID(1+rack+3*dice.IntN(33)))
			}
			t.Partitions = append(t.Partitions, risk.Partition{Index: kafka.PartitionIndex(index), Leader: replicas[0], Replicas: replicas,
				ISR: replicas, MinISR: 2})
		}
		c.Topics = append(c.Topics, t)
	}
	return c
}

func TestTally_MorePartitionsTakeNoMoreMemory(t *testing.T) {
	allocations := func(c risk.Cluster) float64 { return testing.AllocsPerRun(1, func() { tallyOf(c) }) }
	if few, many := allocations(wide(1, 300)), allocations(wide(1, 30_000)); many > 2*few {
		t.Errorf("%v allocations for 300 partitions, %v for 30,000", few, many)
	}
}

func BenchmarkTally_AMillionPartitions(b *testing.B) {
	c := wide(10_000, 100)
	for b.Loop() {
		tallyOf(c)
	}
}

func BenchmarkAssess_OneTopicOfThreeThousand(b *testing.B) {
	c := wide(1, 3000)
	for b.Loop() {
		risk.Assess(c)
	}
}
