package reassignment

import (
	"cmp"
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/placementring"
	"holdfast/internal/cluster/rackspread"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// class is a category of partitions that is balanced separately from the other categories. Otherwise a new broker
// might get only empty partitions, or none of the empty ones.
type class uint8

const (
	heavy    class = iota // Heavy partitions hold data or have traffic, and are balanced by these.
	light                 // Light partitions are nearly empty, and are balanced by count.
	internal              // Nearly empty partitions of internal topics are balanced by count.
	deleted               // Partitions of deleted topics are not balanced.
	classes
)

// heavyMinBytes is the size from which a partition is balanced by its bytes rather than by count.
const heavyMinBytes = 4 << 10

// hostState is a broker's availability as the planner sees it.
type hostState uint8

const (
	hostOpen     hostState = iota // The broker is live and accepts replicas.
	hostAway                      // The broker is down or shutting down, and moves of its partitions wait.
	hostDraining                  // The broker is being emptied, whether or not it is live.
	hostDead
)

type host struct {
	id       kafka.BrokerID
	rack     int    // rack identifies the broker's rack. It is noRack if the broker has none, or the cluster has only one.
	rackName string // rackName is the broker's own broker.rack.
	index    int    // index is the broker's position in layout.hosts.
	state    hostState
	place    placementring.Position
	disk     *Disk // disk is the broker's disk report, or nil if there is none.
	// noReport is true if the broker did not reply to the request for its disk report, so that its free space is
	// unknown.
	noReport bool
	demoted  bool // A demoted broker gets only the replicas that no other broker can take.
	// unreached lists the brokers to which this broker's network link is broken.
	unreached []kafka.BrokerID
	// used is the disk usage in bytes after all incoming replicas have arrived. freed is the size of the replicas
	// that will then be removed.
	used, freed int64
	incoming    int64 // incoming is the number of bytes that reassignments still have to copy to this broker.
	// lagBytes is the number of bytes that this broker's lagging replicas still have to fetch, apart from
	// reassignments.
	lagBytes int64
	// load counts replicas, or for the heavy class bytes multiplied by scale. scale is the mean disk size divided by
	// the size of this broker's disk, so equal loads mean equal percentages.
	load     [classes]int64
	scale    float64
	leaders  [classes]int
	replicas int
	// fair is the load that the broker should have. partOfAll and partOfRack are its fractions of the disk space. A
	// balance sets all three.
	fair                  [classes]int64
	partOfAll, partOfRack float64
	// grain is the unevenness that one large replica explains, up to a few points of the disk. It is no reason to
	// move all small replicas of another topic away.
	grain      [classes]int64
	topicShare topicShare
	gauges     [goals]gauge
	hot        amounts // hot counts the broker's hot partitions for each goal.
}

// capacity returns the size of the broker's disk, or 0 if it is unknown.
func (h *host) capacity() float64 {
	if h.disk == nil {
		return 0
	}
	return float64(max(0, h.disk.Total))
}

// weigh converts the weight of a replica in class `c` to the load that it means for this broker.
func (h *host) weigh(c class, weight int64) int64 {
	if c != heavy || h.scale == 1 {
		return weight
	}
	return int64(float64(weight) * h.scale)
}

// isAbove reports whether the disk stays more than `percent` full after the planned moves.
func (h *host) isAbove(percent int) bool {
	return h.capacity() > 0 && h.used-h.freed > h.disk.bytesAtPercent(percent)
}

func (h *host) mustVacate() bool { return h.state >= hostDraining }

func (h *host) isFull() bool { return h.disk != nil && h.disk.Full }

// acceptsReplicas reports whether the broker may get a new replica now.
func (h *host) acceptsReplicas() bool { return h.state == hostOpen && !h.noReport }

// mayAcceptLater reports whether the broker could get a new replica once it is back or has sent its disk report.
func (h *host) mayAcceptLater() bool { return h.state == hostAway || h.state == hostOpen && h.noReport }

// compare orders brokers by their load in class `c`, the least loaded first. Ties are broken by replica count, then
// by id.
func (h *host) compare(other *host, c class) int {
	if h.load[c] != other.load[c] {
		return cmp.Compare(h.load[c], other.load[c])
	}
	return cmp.Or(h.replicas-other.replicas, cmp.Compare(h.id, other.id))
}

// fits reports whether the disk would be at most `percent` full after adding `bytes`. It returns true if the disk's
// size is unknown.
func (h *host) fits(bytes int64, percent int) bool {
	return h.disk == nil || !h.disk.Full && (h.disk.Total <= 0 || h.used+bytes <= h.disk.bytesAtPercent(percent))
}

// plannedPartition is the planner's working copy of a partition, including its planned replicas `to`.
type plannedPartition struct {
	meta.Partition
	topic     *meta.Topic
	ofTopic   *topicLayout
	size      int64 // size is the size of the largest replica in bytes.
	bytesLeft int64 // bytesLeft is how much the running reassignment still has to copy.
	to        []*host
	class     class
	stable    bool // stable is true if all replicas are in sync and no reassignment is running.
	atRest    bool // atRest is true if the partition has a leader and no reassignment is running.
	// blocker says why the running reassignment makes no progress. It is nil otherwise.
	blocker *Stuck
	// cause is why the plan changes this partition, or NotPlanned if it does not. If `cancelled` is true, the change
	// cancels the running reassignment.
	cause               meta.ReassignCause
	cancelled, narrowed bool
	// Continuous balancing leaves a frozen partition alone, and changes only the leader of one that is too large for
	// its budget. movedLately is true if layout.left has an entry for the partition.
	frozen, tooLarge, movedLately bool
	hot                           [goals]bool // hot holds the goals in which the partition alone exceeds a broker's share.
	rate                          Rate
	demand                        amounts // demand is what the partition adds to its brokers' gauges. See setGoals.
}

func (p *plannedPartition) weight() int64 {
	if p.class == heavy {
		return p.size
	}
	return 1
}

func (p *plannedPartition) id() kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: p.TopicID, Partition: p.Index}
}

// layout models the cluster as it will be after the running reassignments, and those planned so far, have
// completed.
type layout struct {
	in    Input
	ring  placementring.Ring
	hosts []*host // hosts is sorted by broker id.
	byID  map[kafka.BrokerID]*host
	racks rackspread.Racks // racks holds the racks of all brokers.
	parts []plannedPartition
	// sizes holds the size of each replica, but only for partitions that are being reassigned or have out-of-sync
	// replicas.
	sizes map[Replica]int64
	// diffuses is true if a balance should keep each partition's replicas on nearby brokers of the placement ring,
	// as far as possible.
	diffuses  bool
	topics    []*topicLayout
	topicByID map[kafka.TopicID]*topicLayout
	rackCount int // rackCount is the number of racks with an open broker, or 0 for a single rack. A balance sets it.
	// relieves is true while full disks are relieved, which matters more than even topics and leader.racks.
	relieves bool
	// knowsTraffic is true if there are traffic figures, and the cluster is not idle.
	knowsTraffic bool
	// left holds what brokers have lately given up for continuous balancing, and must not get back.
	left map[departure]bool
}

// partition returns the working copy of a partition, or nil if the partition does not exist.
func (l *layout) partition(id kafka.TopicIDPartition) *plannedPartition {
	if t := l.topicByID[id.TopicID]; t != nil && id.Partition >= 0 && int(id.Partition) < len(t.parts) {
		return &t.parts[id.Partition]
	}
	return nil
}

// sortedByPrice returns the included partitions, the lowest price first. A price must not be negative. Partitions of
// equal price come in the order in which steps of `stride` visit l.parts.
func (l *layout) sortedByPrice(stride int, priceOf func(*plannedPartition) (price float64, included bool)) []*plannedPartition {
	const excluded = -1
	prices := make([]float32, len(l.parts))
	for i := range l.parts {
		prices[i] = excluded
		if price, included := priceOf(&l.parts[i]); included {
			prices[i] = float32(price)
		}
	}
	// Integers sort several times faster than structs, and the bits of non-negative floats have the order of the floats.
	keys := make([]uint64, 0, len(prices))
	for n := range prices {
		if price := prices[n*stride%len(prices)]; price != excluded {
			keys = append(keys, uint64(math.Float32bits(price))<<32|uint64(n))
		}
	}
	slices.Sort(keys)
	sorted := make([]*plannedPartition, len(keys))
	for i, key := range keys {
		sorted[i] = &l.parts[int(uint32(key))*stride%len(prices)]
	}
	return sorted
}

// openHosts returns the live brokers that are not being emptied.
func (l *layout) openHosts() []*host {
	return slices.DeleteFunc(slices.Clone(l.hosts), func(h *host) bool { return h.state != hostOpen })
}

// setScales makes the brokers' bytes comparable. A disk of unknown size counts as an average disk.
func (l *layout) setScales() {
	var sum, known float64
	for _, h := range l.hosts {
		if h.capacity() > 0 {
			sum, known = sum+h.capacity(), known+1
		}
	}
	for _, h := range l.hosts {
		if h.capacity() > 0 {
			h.scale = sum / known / h.capacity()
		}
	}
}

func newHosts(in Input) (hosts []*host) {
	brokers := in.Image.Hosts()
	hasRacks := rackspread.OfAll(in.Image).Count() > 1
	for _, b := range brokers {
		h := &host{id: b.ID, disk: in.Disks[b.ID], state: hostStateOf(in, b), demoted: in.Image.IsDemoted(b.ID)}
		h.rackName, h.index, h.scale = b.Rack, len(hosts), 1
		h.unreached = in.Image.BrokenPeerLinks().Of(b.ID)
		h.noReport = h.disk == nil && in.Disks != nil
		if hasRacks && b.Rack != "" {
			h.rack = 1 + slices.IndexFunc(brokers, func(first *meta.Broker) bool { return first.Rack == b.Rack })
		}
		if h.disk != nil {
			h.used = h.disk.Used()
		}
		hosts = append(hosts, h)
	}
	return hosts
}

// brokersPerDeadBroker limits automatic replacement when several brokers are down: at most one in this many brokers
// may be down.
const brokersPerDeadBroker = 20

// MayBeCutOff reports whether the down broker `of` may only be separated by a network failure, and must therefore
// not be replaced automatically. That is assumed if several brokers are down, and they are either a large fraction
// of the cluster or include the broker's whole rack. Recreating all their replicas would fill the other disks.
func MayBeCutOff(image *meta.Image, of *meta.Broker) bool {
	hosts, down := image.Hosts(), 0
	for _, b := range hosts {
		// A down broker without replicas, such as one that was replaced long ago, does not count.
		if b.Fenced && image.LoadOf(b.ID).Replicas > 0 {
			down++
		}
	}
	rackRuns := slices.ContainsFunc(hosts, func(b *meta.Broker) bool { return b.Rack == of.Rack && !b.Fenced })
	return down > 1 && (down > len(hosts)/brokersPerDeadBroker || !rackRuns)
}

func hostStateOf(in Input, b *meta.Broker) hostState {
	stage, after := in.Image.DepartureOf(b.ID).Stage, in.Settings.ReplaceAfter
	since, known := in.Down[b.ID]
	overdue := b.Fenced && known && after >= 0 && since >= after
	switch {
	case overdue && (stage != meta.Staying || !MayBeCutOff(in.Image, b)), b.Fenced && stage == meta.Leaving:
		return hostDead
	case stage != meta.Staying:
		return hostDraining
	case !b.IsLive():
		return hostAway
	}
	return hostOpen
}

// emptyLayout returns a layout with the brokers but without partitions.
func emptyLayout(in Input) *layout {
	l := &layout{in: in, hosts: newHosts(in), byID: map[kafka.BrokerID]*host{}, racks: rackspread.OfAll(in.Image)}
	for _, h := range l.hosts {
		l.byID[h.id] = h
	}
	return l
}

// host returns the broker with the given id. The metadata never has a replica on an unknown broker. If it did, the
// broker would be treated as down, and moves of the partition would wait.
func (l *layout) host(id kafka.BrokerID) *host {
	if h := l.byID[id]; h != nil {
		return h
	}
	return &host{id: id, state: hostAway, index: len(l.hosts), scale: 1}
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
	l.ring = placementring.Of(in.Image)
	for _, h := range l.hosts {
		h.place = l.ring.PositionOf(h.id)
	}
	l.parts = make([]plannedPartition, 0, in.Image.PartitionCount())
	l.topicByID = make(map[kafka.TopicID]*topicLayout, in.Image.TopicCount())
	for t := range in.Image.EachTopic() {
		if len(t.Partitions) == 0 {
			continue
		}
		own := &topicLayout{leaderRacks: config.LeaderRacks(t.Configs), first: len(l.parts)}
		for _, p := range t.Partitions {
			calm := !p.IsReassigning() && len(p.ISR) == len(p.Replicas)
			own.hasUnstable = own.hasUnstable || !calm
			l.parts = append(l.parts, plannedPartition{Partition: p, topic: t, ofTopic: own, narrowed: p.Narrowed, stable: calm,
				atRest: !p.IsReassigning() && p.Leader != kafka.NoBroker})
		}
		own.parts = l.parts[len(l.parts)-len(t.Partitions):]
		l.topics, l.topicByID[t.ID] = append(l.topics, own), own
	}
	l.setScales()
	l.assignTraffic()
	l.sizes = l.assignSizes()
	room := make([]*host, 0, in.Image.ReplicaCount())
	for i := range l.parts {
		p := &l.parts[i]
		p.class = l.classOf(p)
		from := len(room)
		for _, id := range p.Replicas {
			if h := l.countReplica(p, id, l.sizes); h != nil {
				room = append(room, h)
			}
		}
		p.to = room[from:len(room):len(room)]
		p.to[0].leaders[p.class]++
	}
	for _, t := range l.topics {
		t.keepCounts(len(l.hosts))
	}
	if l.knowsTraffic {
		l.setGoals()
	}
	return l
}

// assignSizes sets each partition's size from the disk reports. It returns the sizes of the individual replicas of
// partitions that may have lagging replicas.
func (l *layout) assignSizes() (behind map[Replica]int64) {
	behind = map[Replica]int64{}
	sizes := make([]int64, len(l.parts)) // The reports visit the partitions out of order, and this list fits the CPU cache.
	for _, h := range l.hosts {
		if h.disk == nil {
			continue
		}
		for _, t := range h.disk.Topics {
			own := l.topicByID[t.ID]
			if own == nil {
				continue
			}
			for n, index := range t.Partitions[:min(len(t.Partitions), len(t.Bytes))] {
				if index < 0 || int(index) >= len(own.parts) {
					continue
				}
				sizes[own.first+int(index)] = max(sizes[own.first+int(index)], t.Bytes[n])
				if p := &own.parts[index]; own.hasUnstable && !p.stable {
					behind[Replica{p.id(), h.id}] = t.Bytes[n]
				}
			}
		}
	}
	for i, size := range sizes {
		l.parts[i].size = size
	}
	return behind
}

func (l *layout) classOf(p *plannedPartition) class {
	switch {
	case p.topic.Deleted != nil:
		return deleted
	case p.size >= heavyMinBytes, l.knowsTraffic && p.rate != Rate{}:
		return heavy
	case kafka.IsInternalTopic(p.topic.Name):
		return internal
	}
	return light
}

// countReplica adds an existing replica to its broker's totals. It returns the broker, or nil if a running
// reassignment is removing the replica.
func (l *layout) countReplica(p *plannedPartition, id kafka.BrokerID, behind map[Replica]int64) *host {
	h := l.host(id)
	if adding := slices.Contains(p.Adding, id); adding || !p.stable && !p.InSync(id) {
		left := max(0, p.size-behind[Replica{p.id(), id}])
		h.used += left
		if adding && !p.InSync(id) {
			h.incoming += left
			p.bytesLeft += left
		} else {
			h.lagBytes += left
		}
	}
	// A replica that is being removed keeps fetching until then, so its missing bytes were counted above.
	if slices.Contains(p.Removing, id) {
		h.freed += p.size
		return nil
	}
	h.load[p.class] += h.weigh(p.class, p.weight())
	h.replicas++
	return h
}

// replaceReplica plans to move the partition's replica at index `n` to the broker `to`, and updates the totals of
// both brokers.
func (l *layout) replaceReplica(p *plannedPartition, n int, to *host, cause meta.ReassignCause) {
	from := p.to[n]
	from.assign(p, -1, true, n == 0)
	to.assign(p, 1, true, n == 0)
	if p.HasReplica(from.id) {
		from.freed += p.size
	} else { // The replica was only planned.
		from.used -= p.size
		from.incoming -= p.size
	}
	if p.HasReplica(to.id) { // The broker already has a replica, which was about to be removed.
		to.freed -= p.size
	} else {
		to.used += p.size
		to.incoming += p.size
	}
	p.to[n], p.cause = to, cmp.Or(p.cause, cause)
	p.narrowed = p.narrowed || to.rackName == "" && l.racks.Count() > 0
}

// assign adds (sign 1) or removes (sign -1) a replica of the partition, its leadership, or both in the broker's totals.
func (h *host) assign(p *plannedPartition, sign int, replica, leader bool) {
	if replica {
		h.load[p.class] += int64(sign) * h.weigh(p.class, p.weight())
		h.replicas += sign
	}
	if leader {
		h.leaders[p.class] += sign
	}
	p.ofTopic.count(h, int32(sign), replica, leader)
	h.carry(p, int64(sign), replica, leader)
}

// isMovable reports whether a non-urgent move may be planned for the partition. The partition must have a leader,
// no running reassignment, no planned move other than for a balance, and only live brokers that are not being
// emptied.
func (p *plannedPartition) isMovable() bool {
	if p.frozen || !p.atRest || p.cause != meta.NotPlanned && p.cause != meta.ReassignBalance {
		return false
	}
	return !slices.ContainsFunc(p.to, func(h *host) bool { return h.state != hostOpen })
}

// isUnchanged reports whether the planned changes to the partition have canceled each other out, so that neither a
// reassignment nor a leader change is needed.
func (p *plannedPartition) isUnchanged() bool {
	same := slices.EqualFunc(p.to, p.Replicas, func(h *host, id kafka.BrokerID) bool { return h.id == id })
	return same && !p.IsReassigning() && (p.Leader == p.Replicas[0] || !p.mayLead(p.to[0]))
}

// moves returns the planned moves, with cancellations first and the rest by urgency.
func (l *layout) moves() (list []Move) {
	planned := 0
	for i := range l.parts {
		if l.parts[i].cause != meta.NotPlanned {
			planned++
		}
	}
	list = slices.Grow(list, planned)
	for i := range l.parts {
		p := &l.parts[i]
		if p.cause == meta.NotPlanned || p.isUnchanged() {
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
	case m.unblocksWrites():
		return 0
	}
	return 2 * int(m.Cause)
}
