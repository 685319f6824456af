package reassignment_test

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// hundred returns a cluster of 100 brokers spread over `racks`, with at least `partitions` partitions placed by the
// controller.
func hundred(racks []string, partitions int) *cluster {
	c := newCluster(1)
	for n := range 100 {
		c.add(ample, racks[n%len(racks)])
	}
	for c.image.PartitionCount() < partitions {
		c.create(controller.NewTopic{Partitions: 50 + c.r.IntN(400), ReplicationFactor: 3}, func() int64 { return mib + c.r.Int64N(mib) })
	}
	return c
}

// sharing returns the number of distinct replica sets after the plan, and the largest number of other brokers with
// which any broker shares a partition.
func (c *cluster) sharing(plan *reassignment.Plan) (sets, partners int) {
	targets := map[kafka.TopicIDPartition]ids{}
	for _, m := range plan.Moves {
		targets[m.ID()] = m.To
	}
	used, pairs, of := map[[3]kafka.BrokerID]bool{}, map[[2]kafka.BrokerID]bool{}, map[kafka.BrokerID]int{}
	for _, p := range c.partitions() {
		replicas, moves := targets[idOf(p)]
		if !moves {
			replicas = p.Replicas
		}
		set := [3]kafka.BrokerID(slices.Sorted(slices.Values(replicas)))
		used[set] = true
		for _, pair := range [][2]kafka.BrokerID{{set[0], set[1]}, {set[0], set[2]}, {set[1], set[2]}} {
			if !pairs[pair] {
				pairs[pair] = true
				of[pair[0]]++
				of[pair[1]]++
				partners = max(partners, of[pair[0]], of[pair[1]])
			}
		}
	}
	return len(used), partners
}

// The number of distinct replica sets stays small after initial placement, after a drain, and after balancing onto
// new brokers.
func TestPartners_FewSetsOfBrokersSharePartitions(t *testing.T) {
	for _, x := range []struct {
		racks    []string
		possible int
	}{{[]string{""}, 100 * 99 * 98 / 6}, {[]string{"a", "b", "c"}, 34 * 33 * 33}} {
		c := hundred(x.racks, sizetest.Pick(20_000, 100_000))
		check := func(when string, partnersMax int) *reassignment.Plan {
			plan := c.plan()
			sets, partners := c.sharing(plan)
			t.Logf("%d rack(s), %s: %.1f %% of the sets, %d partners at most, %d moves", len(x.racks), when,
				100*float64(sets)/float64(x.possible), partners, len(plan.Moves))
			if sets > x.possible/10 || partners > partnersMax {
				t.Errorf("%s, %d of %d sets are in use, and a broker has %d partners", when, sets, x.possible, partners)
			}
			return plan
		}
		wantEven := func(plan *reassignment.Plan) {
			all := plan.Status().Brokers
			for _, b := range all {
				if share := float64(b.After.Replicas*len(all)) / float64(c.image.ReplicaCount()); share < 0.9 || share > 1.1 {
					t.Errorf("broker %d has %.2f of its share", b.ID, share)
				}
			}
		}
		wantEven(check("placed", 20))
		c.mark(meta.Draining, 7)
		check("drained", 22)
		c.mark(meta.Staying, 7)
		c.add(ample, slices.Repeat(x.racks, 6/len(x.racks))...)
		c.do(controller.SetBalancing{On: true})
		wantEven(check("grown by six", 30))
	}
}

func TestDead_SeveralOfAHundredAreReplacedUnlessTheirRackIsGone(t *testing.T) {
	c := hundred([]string{"a", "b", "c"}, 1000)
	c.add(ample, "d", "d")
	c.place(2, mib, 101, 1, 2)
	c.place(2, mib, 102, 1, 2)
	replaced := func() (brokers ids) {
		for _, m := range c.plan().Moves {
			brokers = append(brokers, outside(m.Partition.Replicas, m.To)...)
		}
		return slices.Compact(slices.Sorted(slices.Values(brokers)))
	}
	c.stop(time.Hour, 11, 22, 33, 101, 102)
	if got := replaced(); !slices.Equal(got, ids{11, 22, 33}) {
		t.Errorf("with five down, two of them a whole rack, it replaces %v", got)
	}
	c.stop(time.Hour, 44)
	if got := replaced(); len(got) > 0 {
		t.Errorf("with six down it replaces %v", got)
	}
}

func TestResume_EndsWithWhatThePlanHasNotSeen(t *testing.T) {
	for name, change := range map[string]func(*cluster){
		"nothing":             nil,
		"a broker stops":      func(c *cluster) { c.stop(0, 2) },
		"the drain ends":      func(c *cluster) { c.mark(meta.Staying, 1) },
		"the target fills":    func(c *cluster) { c.disks[4].foreign = 7900 * mib },
		"the target is quiet": func(c *cluster) { c.disks[4].silent = true },
		"an operator moves": func(c *cluster) {
			move := controller.Reassignment{Topic: c.image.Topics()[0].Name, Partition: 19, Replicas: ids{4, 2, 3}}
			c.do(controller.AlterReassignments{Reassignments: []controller.Reassignment{move}})
		},
	} {
		c := newCluster(1)
		c.add(10_000*mib, "", "", "", "")
		c.place(20, 100*mib, 2, 1, 3)
		c.mark(meta.Draining, 1)
		plan := c.plan()
		c.begin(plan.Next())
		if change != nil {
			change(c)
		}
		if rest := plan.Resume(c.input()); (rest != nil) != (change == nil) || rest != nil && len(rest.Moves) != 16 {
			t.Errorf("%s: the plan goes on as %+v", name, rest)
		}
	}
}
