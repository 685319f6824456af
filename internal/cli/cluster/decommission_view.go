package cluster

import (
	"fmt"
	"slices"

	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/serving/report"
)

// decommissionView is the result of one poll of a cluster whose controller carries out decommissions. Its methods
// do no I/O.
type decommissionView struct {
	status  reassignment.Status // status comes from the controller. It omits members that hold no partitions.
	members []report.Member     // members comes from any broker, and may be stale.
	voters  []int32
	named   []int32 // named is the value of controller.voters. If it is empty, the cluster chooses its voters.
}

func (l decommissionView) member(id int32) *report.Member {
	if at := slices.IndexFunc(l.members, func(m report.Member) bool { return int32(m.ID) == id }); at >= 0 {
		return &l.members[at]
	}
	return nil
}

func (l decommissionView) isRemoved(id int32) bool {
	return isRetired(l.status, id) || l.member(id) == nil && brokerIn(l.status, id) == nil
}

// isLeaving reports whether the member is being decommissioned or has already been removed.
func (l decommissionView) isLeaving(id int32) bool {
	if b := brokerIn(l.status, id); b != nil {
		return b.Stage == meta.Leaving.String()
	}
	return l.isRemoved(id) || l.member(id).Stage == meta.Leaving.String()
}

// stays reports whether a member is neither drained nor decommissioned.
func (l decommissionView) stays(id int32) bool {
	if b := brokerIn(l.status, id); b != nil {
		return isStaying(*b)
	}
	return !l.isLeaving(id)
}

// nextVoters returns the new voters without the members in `ids` and without members that are already leaving. It
// returns nil if no member in `ids` is a voter or is listed in controller.voters.
func (l decommissionView) nextVoters(ids []int32) ([]int32, error) {
	d := removalPlanner{leaving: slices.Clone(ids), voters: l.voters, named: l.named}
	if !slices.ContainsFunc(l.voters, d.leaves) && !slices.ContainsFunc(l.named, d.leaves) {
		return nil, nil
	}
	for _, m := range l.members {
		switch id := int32(m.ID); {
		case l.isLeaving(id):
			d.leaving = append(d.leaving, id)
		case slices.Contains(l.voters, id), m.MayVote && !m.Fenced:
			d.brokers = append(d.brokers, clusterBroker{ID: id, Rack: m.Rack, Fenced: m.Fenced})
		}
	}
	return d.nextVoters()
}

// progress describes what the leaving brokers wait for before they can be stopped. If `remove` is set, it also
// waits until they are removed from the cluster.
func (l decommissionView) progress(ids []int32, remove bool) connect.Progress {
	if p := drainProgress(l.status, ids); p.Waits != "" {
		return p
	}
	for _, id := range ids {
		var waits string
		switch m, b := l.member(id), brokerIn(l.status, id); {
		case slices.Contains(l.named, id):
			waits = votersSetting + " still names broker %d"
		case slices.Contains(l.voters, id):
			waits = "broker %d still votes: another member takes over when it has caught up"
		case l.isRemoved(id):
			continue
		case m != nil && m.Fenced && m.Retains:
			waits = "broker %d is down, and keeps the files of removed replicas, which may be the only good copies: start it, " +
				"or give them up with `holdfast cluster unregister %[1]d`"
		case m == nil || m.Fenced:
			waits = "broker %d is down and empty: the controller is about to remove it"
		case b != nil && b.DiskPercent < 0:
			waits = "broker %d has not said whether its disk is empty"
		case b != nil && b.RetainedReplicas > 0:
			waits = "broker %d keeps the files of removed replicas, which may be the only good copies: `holdfast cluster health` says why"
		case m.Retains:
			waits = "the controller has not heard yet that the disk of broker %d is empty"
		case remove:
			waits = "broker %d is running: stop it"
		default:
			continue
		}
		return connect.Progress{Waits: fmt.Sprintf(waits, id)}
	}
	return connect.Progress{}
}
