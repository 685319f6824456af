package detour

import (
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const (
	// AskedAtOnce is how many leaderships one heartbeat is about: it has to fit into a small packet.
	AskedAtOnce = 20
	// askAgain is when a leader is asked again that has not yielded.
	askAgain = time.Second
	// movesAtOnce is how many leaderships one command ends.
	movesAtOnce = 1000
)

// Answer is what a leader says of a leadership.
type Answer struct {
	controller.Leadership
	// Holds: it does not yield, because it has acknowledged records that are not committed.
	Holds bool
}

// Hold is a leader that does not yield.
type Hold struct {
	Broker     kafka.BrokerID
	Partitions []kafka.TopicIDPartition
}

// Yields are the questions to stranded leaders, and their answers.
type Yields struct {
	offset   kafka.Offset // of the image in which stranded was found
	stranded map[kafka.BrokerID][]controller.Leadership
	rounds   map[kafka.BrokerID]round
	holds    map[controller.Leadership]bool
	yielded  map[controller.Leadership]bool
}

// round asks one leader about each of its stranded leaderships.
type round struct {
	left  []controller.Leadership
	began time.Time
}

// Look finds who is stranded, and begins a round of questions where none is under way.
func (y *Yields) Look(m Moment) {
	if y.offset != m.Image.Offset() {
		y.offset, y.stranded = m.Image.Offset(), controller.Stranded(m.Image)
	}
	if len(y.stranded) == 0 {
		y.rounds, y.holds = nil, nil
		return
	}
	rounds := map[kafka.BrokerID]round{}
	for id, list := range y.stranded {
		rounds[id] = y.rounds[id]
		if r := rounds[id]; len(r.left) == 0 && m.Now.Sub(r.began) >= askAgain {
			rounds[id] = round{left: list, began: m.Now}
		}
	}
	y.rounds = rounds
}

// Ask is the next question to a broker.
func (y *Yields) Ask(id kafka.BrokerID) []controller.Leadership {
	r, has := y.rounds[id]
	if !has {
		return nil
	}
	n := min(len(r.left), AskedAtOnce)
	y.rounds[id] = round{left: r.left[n:], began: r.began}
	return r.left[:n]
}

// Answered takes what a broker says of the leaderships that are its own in the image.
func (y *Yields) Answered(image *meta.Image, id kafka.BrokerID, answers []Answer) {
	for _, a := range answers {
		if p, exists := image.Partition(a.ID); !exists || p.Leader != id || p.LeaderEpoch != a.Epoch {
			continue
		}
		delete(y.holds, a.Leadership)
		if a.Holds {
			y.holds = with(y.holds, a.Leadership)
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

// Move is the command that ends what was yielded; nil: nothing is left. It is the same until the image shows that it was done.
func (y *Yields) Move(image *meta.Image) controller.Command {
	maps.DeleteFunc(y.yielded, func(l controller.Leadership, _ bool) bool {
		p, exists := image.Partition(l.ID)
		return !exists || p.LeaderEpoch != l.Epoch
	})
	if len(y.yielded) == 0 {
		return nil
	}
	list := slices.SortedFunc(maps.Keys(y.yielded), controller.Leadership.Compare)
	return controller.MoveLeaders{Yielded: list[:min(len(list), movesAtOnce)]}
}

// Holds are the leaders that are stranded and do not yield, in the order of their ids.
func (y *Yields) Holds() (list []Hold) {
	for _, id := range slices.Sorted(maps.Keys(y.stranded)) {
		h := Hold{Broker: id}
		for _, l := range y.stranded[id] {
			if y.holds[l] {
				h.Partitions = append(h.Partitions, l.ID)
			}
		}
		if len(h.Partitions) > 0 {
			list = append(list, h)
		}
	}
	return list
}
