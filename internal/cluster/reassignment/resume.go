package reassignment

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Resume returns the remainder of the plan for the current input. Its cost is proportional to the plan's moves, and
// it needs no replica sizes in the disk reports.
//
// It returns nil if a new plan is needed: a broker has changed, a reassignment outside the plan is running, a disk
// might get too full, or nothing is left to do. Only a new plan can establish that a balance has ended.
func (p *Plan) Resume(in Input) *Plan {
	if !p.layout.isValidFor(in) {
		return nil
	}
	rest := &Plan{Stuck: p.Stuck, WaitsFor: p.WaitsFor, SpaceNeeded: p.SpaceNeeded, layout: p.layout, image: in.Image}
	rest.Moves = make([]Move, 0, len(p.Moves))
	for n, list := range [][]Move{p.Running, p.Moves} {
		for _, m := range list {
			switch now, exists := in.Image.Partition(m.ID()); {
			case !exists:
				return nil
			case n == 1 && m.Cause == meta.ReassignContinuous && m.To != nil && IsExcluded(in.Image.TopicByID(m.Topic.ID)):
				return nil
			case n == 1 && now.PartitionEpoch == m.Partition.PartitionEpoch:
				rest.Moves = append(rest.Moves, m)
			case now.IsReassigning() && slices.Equal(now.Target(), m.To):
				m.Partition = now
				rest.Running = append(rest.Running, m)
			}
		}
	}
	isThrough := rest.IsBalanced() && (len(rest.Stuck) == 0 || in.Image.IsBalancing())
	if isThrough || len(rest.Running) != countMoving(in.Image) || !rest.hasRoom(in) {
		return nil
	}
	return rest
}

func countMoving(image *meta.Image) (n int) {
	for _, p := range image.Reshaping() {
		if p.IsReassigning() {
			n++
		}
	}
	return n
}

// isValidFor reports whether the brokers, the partition count, the deleted topics, the settings and the balance
// request in `in` are the same as when the layout was built.
func (l *layout) isValidFor(in Input) bool {
	was, is := l.in.Image, in.Image
	isSame := func(a, b *host) bool {
		return a.id == b.id && a.rackName == b.rackName && a.state == b.state && a.noReport == b.noReport && a.demoted == b.demoted &&
			a.isFull() == b.isFull() && slices.Equal(a.unreached, b.unreached) && was.Broker(a.id).IsLive() == is.Broker(b.id).IsLive()
	}
	if l.in.Continuous.Enabled != in.Continuous.Enabled || len(l.in.Continuous.Pending) < len(in.Continuous.Pending) {
		return false
	}
	return l.in.Settings == in.Settings && was.IsBalancing() == is.IsBalancing() && was.PartitionCount() == is.PartitionCount() &&
		was.DeletedTotals() == is.DeletedTotals() && slices.EqualFunc(l.hosts, newHosts(in), isSame)
}

// hasRoom reports whether the running moves and the next moves fit into the currently free disk space. The estimate
// is conservative, because some data is counted twice: what these moves have already copied, and what lagging
// replicas have fetched since the plan was made.
func (p *Plan) hasRoom(in Input) bool {
	coming := map[kafka.BrokerID]int64{}
	for _, m := range slices.Concat(p.Running, p.Next()) {
		for _, id := range m.NewReplicas() {
			coming[id] += m.size
		}
	}
	for id, bytes := range coming {
		h := host{disk: in.Disks[id]}
		if h.disk != nil {
			h.used = h.disk.Used() + p.layout.host(id).lagBytes
		}
		if !h.fits(bytes, in.Settings.MoveFill) {
			return false
		}
	}
	return true
}
