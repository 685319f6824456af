package planner

import (
	"cmp"
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/ring"
	"holdfast/internal/protocol/kafka"
)

// class sorts partitions into kinds that are balanced apart. Otherwise a new broker might get only empty partitions, or
// none of them.
type class uint8

const (
	heavy    class = iota // by bytes
	light                 // by their number
	internal              // the light ones of internal topics, by their number
	deleted               // not balanced
	classes
)

// heavyFrom is the size from which a partition counts by its bytes.
const heavyFrom = 4 << 10

// standing is what a broker is to the planner.
type standing uint8

const (
	open     standing = iota // it is live, and takes replicas
	away                     // down or stopping: its partitions wait
	draining                 // whether it is live or not
	dead
)

type host struct {
	id       kafka.BrokerID
	rack     int // the same for all, unless every broker has one
	standing standing
	place    ring.Place
	disk     *Disk // nil: it has not answered
	silent   bool  // it was asked, and has not: nobody knows whether it has room
	demoted  bool  // it gets only what nobody else can take
	// unreached are the brokers to which its link is broken.
	unreached []kafka.BrokerID
	// used is the disk once all that is on its way has come, and freed what leaves it then.
	used, freed int64
	incoming    int64 // bytes left to copy
	lacking     int64 // of replicas that are behind, and are no moves
	load        [classes]int64
	leaders     [classes]int
	replicas    int
}

func (h *host) mustGo() bool { return h.standing >= draining }

func (h *host) isFull() bool { return h.disk != nil && h.disk.Full }

// takes reports whether the broker may get a replica now.
func (h *host) takes() bool { return h.standing == open && !h.silent }

// isAwaited reports whether it may get one once it is back, or answers.
func (h *host) isAwaited() bool { return h.standing == away || h.standing == open && h.silent }

// compare puts the broker first that has less of a class.
func (h *host) compare(other *host, c class) int {
	if h.load[c] != other.load[c] {
		return cmp.Compare(h.load[c], other.load[c])
	}
	return cmp.Or(h.replicas-other.replicas, cmp.Compare(h.id, other.id))
}

// fits reports whether so many bytes more leave the disk at most so full.
func (h *host) fits(bytes int64, percent int) bool {
	return h.disk == nil || !h.disk.Full && (h.disk.Total <= 0 || h.used+bytes <= h.disk.share(percent))
}

// part is a partition in the plan.
type part struct {
	meta.Partition
	topic *meta.Topic
	size  int64 // of its largest replica
	left  int64 // bytes that its move under way has to copy
	to    []*host
	class class
	calm  bool // no replica is behind, comes or goes
	// holdUp is why its move under way makes no progress; nil: it does.
	holdUp *Stuck
	// cause is why the plan changes it; NoMove: it does not. cancelled: the change is a cancel.
	cause               meta.MoveCause
	cancelled, narrowed bool
}

func (p *part) weight() int64 {
	if p.class == heavy {
		return p.size
	}
	return 1
}

func (p *part) id() kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: p.TopicID, Partition: p.Index}
}

// layout is the cluster once the moves under way, and those planned so far, are done.
type layout struct {
	in    Input
	ring  ring.Ring
	hosts []*host // in the order of ids
	byID  map[kafka.BrokerID]*host
	parts []part
	// sizes are those of the replicas of partitions that are not calm.
	sizes map[Replica]int64
	// diffuses: a balance keeps replicas among partners as far as it can.
	diffuses bool
}

func newHosts(in Input) (hosts []*host) {
	brokers := in.Image.Hosts()
	racks := !slices.ContainsFunc(brokers, func(b *meta.Broker) bool { return b.Rack == "" })
	for _, b := range brokers {
		h := &host{id: b.ID, disk: in.Disks[b.ID], standing: standingOf(in, b), demoted: in.Image.IsDemoted(b.ID)}
		h.unreached = in.Image.BrokenLinks().Of(b.ID)
		h.silent = h.disk == nil && in.Disks != nil
		if racks {
			h.rack = slices.IndexFunc(brokers, func(first *meta.Broker) bool { return first.Rack == b.Rack })
		}
		if h.disk != nil {
			h.used = h.disk.Used()
		}
		hosts = append(hosts, h)
	}
	return hosts
}

// brokersForOneDown is for how many brokers one more may be down and be replaced.
const brokersForOneDown = 20

// MayBeCutOff reports whether a broker that is down is not replaced by itself. With many others, or with all of its rack, it may
// only be cut off, and their copies would fill the other disks.
func MayBeCutOff(image *meta.Image, of *meta.Broker) bool {
	hosts, down := image.Hosts(), 0
	for _, b := range hosts {
		if b.Fenced && image.ShareOf(b.ID).Replicas > 0 { // one that was replaced a month ago does not count
			down++
		}
	}
	rackRuns := slices.ContainsFunc(hosts, func(b *meta.Broker) bool { return b.Rack == of.Rack && !b.Fenced })
	return down > 1 && (down > len(hosts)/brokersForOneDown || !rackRuns)
}

func standingOf(in Input, b *meta.Broker) standing {
	stage, after := in.Image.DepartureOf(b.ID).Stage, in.Settings.ReplaceAfter
	since, known := in.Down[b.ID]
	overdue := b.Fenced && known && after >= 0 && since >= after
	switch {
	case overdue && (stage != meta.Staying || !MayBeCutOff(in.Image, b)), b.Fenced && stage == meta.Leaving:
		return dead
	case stage != meta.Staying:
		return draining
	case !b.IsLive():
		return away
	}
	return open
}

// emptyLayout has the brokers, and no partitions.
func emptyLayout(in Input) *layout {
	l := &layout{in: in, hosts: newHosts(in), byID: map[kafka.BrokerID]*host{}}
	for _, h := range l.hosts {
		l.byID[h.id] = h
	}
	return l
}

// host returns a broker. The metadata has no replica on one that it does not know; if it had, the partition would wait.
func (l *layout) host(id kafka.BrokerID) *host {
	if h := l.byID[id]; h != nil {
		return h
	}
	return &host{id: id, standing: away}
}

func (l *layout) hostsOf(ids []kafka.BrokerID) []*host {
	hosts := make([]*host, len(ids))
	for n, id := range ids {
		hosts[n] = l.host(id)
	}
	return hosts
}

func newLayout(in Input) *layout {
	l := emptyLayout(in)
	l.ring = ring.Of(in.Image)
	for _, h := range l.hosts {
		h.place = l.ring.PlaceOf(h.id)
	}
	l.parts = make([]part, 0, in.Image.PartitionCount())
	topics := make(map[kafka.TopicID][]part, in.Image.TopicCount())
	for t := range in.Image.EachTopic() {
		for _, p := range t.Partitions {
			calm := !p.IsReassigning() && len(p.ISR) == len(p.Replicas)
			l.parts = append(l.parts, part{Partition: p, topic: t, narrowed: p.Narrowed, calm: calm})
		}
		topics[t.ID] = l.parts[len(l.parts)-len(t.Partitions):]
	}
	l.sizes = l.weigh(topics)
	room := make([]*host, 0, in.Image.ReplicaCount())
	for i := range l.parts {
		p := &l.parts[i]
		p.class = classOf(p)
		from := len(room)
		for _, id := range p.Replicas {
			if h := l.settle(p, id, l.sizes); h != nil {
				room = append(room, h)
			}
		}
		p.to = room[from:len(room):len(room)]
		p.to[0].leaders[p.class]++
	}
	return l
}

// weigh gives the partitions their sizes, and returns those of the replicas that may be behind.
func (l *layout) weigh(topics map[kafka.TopicID][]part) (behind map[Replica]int64) {
	behind = map[Replica]int64{}
	for _, h := range l.hosts {
		if h.disk == nil {
			continue
		}
		for _, t := range h.disk.Topics {
			parts := topics[t.ID]
			for n, index := range t.Partitions[:min(len(t.Partitions), len(t.Bytes))] {
				if index < 0 || int(index) >= len(parts) {
					continue
				}
				p := &parts[index]
				p.size = max(p.size, t.Bytes[n])
				if !p.calm {
					behind[Replica{p.id(), h.id}] = t.Bytes[n]
				}
			}
		}
	}
	return behind
}

func classOf(p *part) class {
	switch {
	case p.topic.Deleted != nil:
		return deleted
	case p.size >= heavyFrom:
		return heavy
	case kafka.IsInternalTopic(p.topic.Name):
		return internal
	}
	return light
}

// settle counts a replica of the metadata, and returns its broker; nil if it is leaving.
func (l *layout) settle(p *part, id kafka.BrokerID, behind map[Replica]int64) *host {
	h := l.host(id)
	if adding := slices.Contains(p.Adding, id); adding || !p.calm && !p.InSync(id) {
		left := max(0, p.size-behind[Replica{p.id(), id}])
		h.used += left
		if adding && !p.InSync(id) {
			h.incoming += left
			p.left += left
		} else {
			h.lacking += left
		}
	}
	if slices.Contains(p.Removing, id) { // until then it copies like any other
		h.freed += p.size
		return nil
	}
	h.load[p.class] += p.weight()
	h.replicas++
	return h
}

// exchange puts a broker in the place of a partition's nth replica.
func (l *layout) exchange(p *part, n int, to *host, cause meta.MoveCause) {
	from := p.to[n]
	from.load[p.class] -= p.weight()
	from.replicas--
	from.freed += p.size
	to.load[p.class] += p.weight()
	to.replicas++
	if p.HasReplica(to.id) { // it was about to leave
		to.freed -= p.size
	} else {
		to.used += p.size
		to.incoming += p.size
	}
	if n == 0 {
		from.leaders[p.class]--
		to.leaders[p.class]++
	}
	p.to[n], p.cause = to, cmp.Or(p.cause, cause)
}

// racksOf counts the racks of some brokers.
func racksOf(hosts []*host) (n int) {
	for i, h := range hosts {
		if !slices.ContainsFunc(hosts[:i], func(x *host) bool { return x.rack == h.rack }) {
			n++
		}
	}
	return n
}

// neighbours counts those of some brokers that are in the rack of one, itself apart.
func neighbours(hosts []*host, of *host) (n int) {
	for _, h := range hosts {
		if h.rack == of.rack && h != of {
			n++
		}
	}
	return n
}

// isFree reports whether a change that is not urgent may be planned for the partition.
func (p *part) isFree() bool {
	if p.IsReassigning() || p.Leader == kafka.NoBroker || p.cause != meta.NoMove && p.cause != meta.MoveBalance {
		return false
	}
	return !slices.ContainsFunc(p.to, func(h *host) bool { return h.standing != open })
}

// isBack reports whether the changes of a partition have cancelled each other out.
func (p *part) isBack() bool {
	same := slices.EqualFunc(p.to, p.Replicas, func(h *host, id kafka.BrokerID) bool { return h.id == id })
	return same && !p.IsReassigning() && (p.Leader == p.Replicas[0] || !p.mayLead(p.to[0]))
}

// moves lists what was planned.
func (l *layout) moves() (list []Move) {
	for i := range l.parts {
		p := &l.parts[i]
		if p.cause == meta.NoMove || p.isBack() {
			continue
		}
		m := Move{Topic: p.topic, Partition: p.Partition, Cause: p.cause, Narrowed: p.narrowed, size: p.size}
		if !p.cancelled {
			m.Narrowed = p.narrowed && racksOf(p.to) < len(p.to)
			m.To = make([]kafka.BrokerID, len(p.to))
			for n, h := range p.to {
				m.To[n] = h.id
				if !p.HasReplica(h.id) {
					m.Bytes += p.size
				}
			}
		}
		list = append(list, m)
	}
	slices.SortStableFunc(list, func(a, b Move) int { return cmp.Compare(a.rank(), b.rank()) })
	return list
}

func (m Move) rank() int {
	switch {
	case m.To == nil:
		return math.MinInt
	case m.Topic.Deleted != nil:
		return 2*int(m.Cause) + 1
	case m.endsHalt():
		return 0
	}
	return 2 * int(m.Cause)
}
