package sim

import "holdfast/internal/protocol/kafka"

// diskRoom is how much free space a broker's disk had when it was last measured.
type diskRoom uint8

const (
	plentyOfRoom diskRoom = iota
	lowOnSpace            // less than twice its reserve
	belowReserve          // less than its reserve, so that it takes no writes
)

// followerRooms has the room of each follower when it last fetched from this broker. The simulation tracks this
// independently of what the fetch requests report.
type followerRooms map[kafka.BrokerID]diskRoom

func (n *node) room() diskRoom {
	switch free, total := n.dir.Space(); {
	case total == 0 || free >= 2*reserveBytes:
		return plentyOfRoom
	case n.dir.Full():
		return belowReserve
	}
	return lowOnSpace
}

// checkCommitSpace is called when a leader has appended a producer's batch. If the topic sets retention.groups, the
// last free space of every in-sync replica is reserved for offset commits, and using it fails the simulation. A follower
// that takes no writes uses none, so it stops nothing while min ISR other replicas have room.
func (c *checker) checkCommitSpace(r *replica) {
	n, groups := r.n, r.p.Config().Groups
	replicas := map[diskRoom]int{}
	for _, id := range r.inSync {
		replicas[n.rooms[id]]++
	}
	needsFull := replicas[belowReserve] > 0 && replicas[plentyOfRoom] < r.minISR
	if groups != "" && (n.room() != plentyOfRoom || replicas[lowOnSpace] > 0 || needsFull) {
		c.w.find("NO ROOM: %s waits for %q and takes a batch, though it knows that a disk of %v is down to twice its reserve",
			r, groups, r.inSync)
	}
}
