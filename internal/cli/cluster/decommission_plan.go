package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/cli/topics"
)

// removalPlanner is a snapshot of a cluster from which some brokers are to be removed. Its methods compute new
// voters, and do no I/O.
type removalPlanner struct {
	leaving []int32
	brokers []clusterBroker // all registered brokers
	voters  []int32
	named   []int32 // named is the value of controller.voters. If it is empty, the cluster chooses its voters.
}

func (d removalPlanner) leaves(id int32) bool { return slices.Contains(d.leaving, id) }

func (d removalPlanner) staying() []clusterBroker {
	return slices.DeleteFunc(slices.Clone(d.brokers), func(b clusterBroker) bool { return d.leaves(b.ID) })
}

// countInRack counts the brokers in `ids` that are in the given rack. `racks` maps broker ids to racks.
func countInRack(rack string, ids []int32, racks map[int32]string) (n int) {
	for _, id := range ids {
		if r, known := racks[id]; known && r == rack {
			n++
		}
	}
	return n
}

// nextVoters returns the new voters, sorted by id, with staying brokers in place of the leaving ones. Where it has a
// choice, it takes a live broker. It returns nil if the voters need not change.
func (d removalPlanner) nextVoters() ([]int32, error) {
	if !slices.ContainsFunc(d.voters, d.leaves) && !slices.ContainsFunc(d.named, d.leaves) {
		return nil, nil
	}
	next := slices.DeleteFunc(slices.Clone(d.voters), d.leaves)
	free, racks, down := d.staying(), map[int32]string{}, map[int32]int{}
	for _, b := range free {
		racks[b.ID] = b.Rack
		if b.Fenced {
			down[b.ID] = 1
		}
	}
	for len(next) < len(d.voters) {
		if free = slices.DeleteFunc(free, func(b clusterBroker) bool { return slices.Contains(next, b.ID) }); len(free) == 0 {
			break
		}
		next = append(next, slices.MinFunc(free, func(x, y clusterBroker) int {
			return cmp.Or(down[x.ID]-down[y.ID], countInRack(x.Rack, next, racks)-countInRack(y.Rack, next, racks), cmp.Compare(x.ID, y.ID))
		}).ID)
	}
	if len(next) == 0 || len(next) < 3 && len(d.voters) >= 3 {
		return nil, fmt.Errorf("the voters are %s, and fewer than three would stay, so that one failure would stop all writes: keep three "+
			"brokers, or choose a single voter yourself with `holdfast cluster controllers --set ID`", topics.IDs(d.voters))
	}
	slices.SortStableFunc(next, func(x, y int32) int { return down[x] - down[y] })
	next = next[:len(next)-1+len(next)%2] // Keep the number of voters odd: four tolerate no more failures than three.
	slices.Sort(next)
	return next, nil
}
