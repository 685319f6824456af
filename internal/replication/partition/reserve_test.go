package partition_test

import (
	"errors"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

func TestReserve_FollowersKeepItForMarkers(t *testing.T) {
	refuting(t, fillFollowers, partition.Faults{CopiesSpendReserve: true})
}

func fillFollowers(t tester, faults partition.Faults) {
	c := newCluster(t, "ABC", 2)
	a, first, second := c.nodes[0], c.nodes[1], c.nodes[2]
	disks := map[*node]*lowDisk{}
	for _, n := range c.nodes {
		disks[n] = &lowDisk{n.gate, 16}
		n.remake(disks[n], faults)
	}
	fill := func(n *node, sixteenths int64) {
		disks[n].sixteenths = sixteenths
		c.fullFollowers.Set(n.id, disks[n].Full())
	}
	refuses := func(n *node, why string) {
		if err := n.ask().arrive(); !errors.Is(err, log.ErrNoSpace) {
			t.Errorf("%s copies into its reserve, although %s: %v", n.name, why, err)
		}
	}
	c.elect(a, a, first, second)
	a.produceIn(txnOf(1), 0, "open")
	c.catchUp(first, second)

	fill(first, 15)
	plain := a.produce("plain")
	refuses(first, "two others have room")
	c.setISR(a, second)
	c.catchUp(second)
	plain.want(kafka.ErrNone)

	tail := a.produce("tail")
	fill(second, 9)
	a.produce("more").want(kafka.ErrNotEnoughReplicas)
	refuses(first, "it lacks committed records")
	refuses(second, "the rest is for markers")
	fill(second, 15)
	c.catchUp(second)
	tail.want(kafka.ErrNone)

	fill(second, 9)
	marker := a.end(txnOf(1), true)
	c.catchUp(second)
	marker.want(kafka.ErrNone)

	fill(second, 16)
	later := a.produce("later")
	c.catchUp(second)
	later.want(kafka.ErrNone)
}
