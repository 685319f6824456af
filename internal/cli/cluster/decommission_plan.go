package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/cli/topics"
	"holdfast/internal/platform/units"
)

// removalPlanner is a snapshot of a cluster from which some brokers are to be removed. Its methods compute new
// replicas and voters, and do no I/O.
type removalPlanner struct {
	leaving    []int32
	brokers    []clusterBroker // all registered brokers
	partitions []placement
	voters     []int32
	named      []int32 // named is the value of controller.voters. If it is empty, the cluster chooses its voters.
}

// placement is the replica assignment of a partition, with the preferred leader first.
type placement struct {
	topic    string
	index    int32
	replicas []int32
	moving   bool // moving is true during a reassignment. `replicas` then lists both the old and the new replicas.
}

func (d removalPlanner) leaves(id int32) bool { return slices.Contains(d.leaving, id) }

// knows reports whether id belongs to a registered broker or to a voter.
func (d removalPlanner) knows(id int32) bool {
	return slices.Contains(d.voters, id) || slices.ContainsFunc(d.brokers, func(b clusterBroker) bool { return b.ID == id })
}

func (d removalPlanner) staying() []clusterBroker {
	return slices.DeleteFunc(slices.Clone(d.brokers), func(b clusterBroker) bool { return d.leaves(b.ID) })
}

// fencedStaying returns the brokers that are to stay in the cluster but are currently fenced.
func (d removalPlanner) fencedStaying() (ids []int32) {
	for _, b := range d.staying() {
		if b.Fenced {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// partitionsLeft counts the partitions that still have a replica on a leaving broker.
func (d removalPlanner) partitionsLeft() (n int) {
	for _, p := range d.partitions {
		if slices.ContainsFunc(p.replicas, d.leaves) {
			n++
		}
	}
	return n
}

// moves returns the reassignments that replace each replica on a leaving broker with a replica on a staying broker.
// It fails if a partition could not keep its replication factor.
func (d removalPlanner) moves() (moves []placement, err error) {
	staying, load, racks := d.staying(), map[int32]int{}, map[int32]string{}
	for _, b := range staying {
		racks[b.ID] = b.Rack
	}
	for _, p := range d.partitions {
		for _, id := range p.replicas {
			load[id]++
		}
	}
	for _, p := range d.partitions {
		if p.moving || !slices.ContainsFunc(p.replicas, d.leaves) {
			continue
		}
		p.replicas = slices.Clone(p.replicas)
		for i, id := range p.replicas {
			if !d.leaves(id) {
				continue
			}
			free := slices.DeleteFunc(slices.Clone(staying), func(b clusterBroker) bool { return slices.Contains(p.replicas, b.ID) })
			if len(free) == 0 {
				return nil, fmt.Errorf("topic %s has %d replicas, and only %s would stay: keep more brokers, or lower the "+
					"replication factor with `holdfast topic alter TOPIC -r N`",
					p.topic, len(p.replicas), units.Plural(len(staying), "broker"))
			}
			best := slices.MinFunc(free, func(x, y clusterBroker) int {
				return cmp.Or(countInRack(x.Rack, p.replicas, racks)-countInRack(y.Rack, p.replicas, racks),
					load[x.ID]-load[y.ID], cmp.Compare(x.ID, y.ID))
			})
			p.replicas[i] = best.ID
			load[best.ID]++
		}
		moves = append(moves, p)
	}
	return moves, nil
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
