package risk

import (
	"fmt"
	"slices"

	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// Chance is the probability that three randomly chosen brokers hold all complete replicas of some partition,
// expressed as Losing out of Sets.
type Chance struct {
	Losing int `json:"losing_sets"`
	Sets   int `json:"sets"` // Sets is the number of possible sets of three brokers.
}

// ChanceOfThree computes the probability that losing three disks at once loses records. It returns nil for clusters
// of up to three brokers, which would lose everything, and if information about brokers or partitions is missing.
func ChanceOfThree(c Cluster) *Chance {
	var hosts []kafka.BrokerID
	for _, m := range c.Members {
		if !m.OnlyController {
			hosts = append(hosts, m.ID)
		}
	}
	if len(hosts) <= 3 || len(c.Unknown) > 0 || len(c.Topics) == 0 {
		return nil
	}
	losing := map[brokerSet]bool{}
	for i := range c.Topics {
		if len(c.Topics[i].Partitions) == 0 {
			return nil
		}
		for _, p := range c.Topics[i].Partitions {
			addWithSupersets(losing, completeReplicas(p), hosts)
		}
	}
	chance := &Chance{Sets: len(hosts) * (len(hosts) - 1) * (len(hosts) - 2) / 6}
	for set := range losing {
		if set.size == 3 {
			chance.Losing++
		}
	}
	return chance
}

// brokerSet is a sorted set of up to three broker ids that can serve as a map key.
type brokerSet struct {
	ids  [3]kafka.BrokerID
	size int
}

func addWithSupersets(sets map[brokerSet]bool, ids, hosts []kafka.BrokerID) {
	var set brokerSet
	if set.size = copy(set.ids[:], ids); len(ids) == 0 || len(ids) > 3 || sets[set] {
		return
	}
	sets[set] = true
	for i := 0; len(ids) < 3 && i < len(hosts); i++ {
		if !slices.Contains(ids, hosts[i]) {
			addWithSupersets(sets, sorted(append(slices.Clone(ids), hosts[i])), hosts)
		}
	}
}

// String describes the probability in a sentence.
func (c *Chance) String() string {
	if c.Losing == 0 {
		return "No three brokers hold all replicas of a partition"
	}
	return fmt.Sprintf("If three brokers lose their disks at once, the chance that records are lost is %.3g %% (%d of %s of three)",
		100*float64(c.Losing)/float64(c.Sets), c.Losing, units.Plural(c.Sets, "set"))
}
