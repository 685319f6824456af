package unreachable

import (
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const (
	// MaxYieldRequests is the maximum number of partitions for which one heartbeat response asks a broker to give
	// up leadership. The heartbeat must fit into a small packet.
	MaxYieldRequests = 20
	// yieldRetryDelay is the minimum time between two rounds of requests to a leader that has not given up
	// leadership.
	yieldRetryDelay = time.Second
	// maxLeaderMoves is the maximum number of partitions whose leader one command replaces.
	maxLeaderMoves = 1000
)

// YieldReply is a leader's reply to the controller's request to give up leadership of one partition.
type YieldReply struct {
	controller.Leadership
	// Refused is true if the leader keeps the leadership, because it has acknowledged records that are not
	// committed yet.
	Refused bool
}

// YieldRefusal lists the partitions whose leadership a broker refuses to give up.
type YieldRefusal struct {
	Broker     kafka.BrokerID
	Partitions []kafka.TopicIDPartition
}

// YieldTracker tracks the controller's requests to stranded leaders (leaders that reach too few replicas) to give
// up leadership, and their replies.
type YieldTracker struct {
	offset   kafka.Offset // offset is the metadata offset at which `stranded` was computed.
	stranded map[kafka.BrokerID][]controller.Leadership
	rounds   map[kafka.BrokerID]round
	refused  map[controller.Leadership]bool
	yielded  map[controller.Leadership]bool
}

// round is one pass of requests to a broker, covering each partition that it should stop leading.
type round struct {
	left  []controller.Leadership
	began time.Time
}

// Refresh finds the leaders that reach too few replicas. For each, it starts a new round of requests to give up
// leadership if the previous round has ended and yieldRetryDelay has passed.
func (y *YieldTracker) Refresh(m Input) {
	if y.offset != m.Image.Offset() {
		y.offset, y.stranded = m.Image.Offset(), controller.Stranded(m.Image)
	}
	if len(y.stranded) == 0 {
		y.rounds, y.refused = nil, nil
		return
	}
	rounds := map[kafka.BrokerID]round{}
	for id, list := range y.stranded {
		rounds[id] = y.rounds[id]
		if r := rounds[id]; len(r.left) == 0 && m.Now.Sub(r.began) >= yieldRetryDelay {
			rounds[id] = round{left: list, began: m.Now}
		}
	}
	y.rounds = rounds
}

// NextRequests returns the next batch of leaderships that broker `id` is asked to give up.
func (y *YieldTracker) NextRequests(id kafka.BrokerID) []controller.Leadership {
	r, has := y.rounds[id]
	if !has {
		return nil
	}
	n := min(len(r.left), MaxYieldRequests)
	y.rounds[id] = round{left: r.left[n:], began: r.began}
	return r.left[:n]
}

// RecordReplies records which leaderships broker `id` agrees or refuses to give up. It ignores replies for
// partitions that the broker does not lead in that leader epoch.
func (y *YieldTracker) RecordReplies(image *meta.Image, id kafka.BrokerID, answers []YieldReply) {
	for _, a := range answers {
		if p, exists := image.Partition(a.ID); !exists || p.Leader != id || p.LeaderEpoch != a.Epoch {
			continue
		}
		delete(y.refused, a.Leadership)
		if a.Refused {
			y.refused = with(y.refused, a.Leadership)
		} else {
			y.yielded = with(y.yielded, a.Leadership)
		}
	}
}

func with(set map[controller.Leadership]bool, l controller.Leadership) map[controller.Leadership]bool {
	if set == nil {
		set = map[controller.Leadership]bool{}
	}
	set[l] = true
	return set
}

// MoveCommand returns the command that replaces the leaders that have agreed to step down, or nil if there are
// none. It keeps returning the command until the metadata shows the leader changes.
func (y *YieldTracker) MoveCommand(image *meta.Image) controller.Command {
	maps.DeleteFunc(y.yielded, func(l controller.Leadership, _ bool) bool {
		p, exists := image.Partition(l.ID)
		return !exists || p.LeaderEpoch != l.Epoch
	})
	if len(y.yielded) == 0 {
		return nil
	}
	list := slices.SortedFunc(maps.Keys(y.yielded), controller.Leadership.Compare)
	return controller.ReplaceLeaders{Yielded: list[:min(len(list), maxLeaderMoves)]}
}

// Refusals returns the leaders that reach too few replicas but refuse to give up leadership, sorted by broker id.
func (y *YieldTracker) Refusals() (list []YieldRefusal) {
	for _, id := range slices.Sorted(maps.Keys(y.stranded)) {
		h := YieldRefusal{Broker: id}
		for _, l := range y.stranded[id] {
			if y.refused[l] {
				h.Partitions = append(h.Partitions, l.ID)
			}
		}
		if len(h.Partitions) > 0 {
			list = append(list, h)
		}
	}
	return list
}
