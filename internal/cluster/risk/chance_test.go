package risk_test

import (
	"math/bits"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/protocol/kafka"
)

// ChanceOfThree matches a brute-force count over all sets of three brokers, for partitions with one to four
// replicas.
func TestChanceOfThree_IsThatOfTryingEverySet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		brokers := rapid.IntRange(4, 8).Draw(t, "brokers")
		c := risk.Cluster{Topics: make([]risk.Topic, 1), Members: []risk.Member{{ID: 99, OnlyController: true}}}
		var ids []kafka.BrokerID
		for id := range kafka.BrokerID(brokers) {
			c.Members, ids = append(c.Members, risk.Member{ID: id}), append(ids, id)
		}
		for range rapid.IntRange(1, 6).Draw(t, "partitions") {
			isr := rapid.Permutation(ids).Draw(t, "order")[:rapid.IntRange(1, 4).Draw(t, "copies")]
			c.Topics[0].Partitions = append(c.Topics[0].Partitions, risk.Partition{ISR: isr})
		}
		var want risk.Chance
		for lost := range uint(1) << brokers {
			isLost := func(p risk.Partition) bool {
				return !slices.ContainsFunc(p.ISR, func(id kafka.BrokerID) bool { return lost>>id&1 == 0 })
			}
			if bits.OnesCount(lost) != 3 {
				continue
			}
			if want.Sets++; slices.ContainsFunc(c.Topics[0].Partitions, isLost) {
				want.Losing++
			}
		}
		if got := risk.ChanceOfThree(c); got == nil || *got != want {
			t.Fatalf("%v, want %v", got, &want)
		}
	})
}
