package groupconsumer

import (
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Classic describes a stable classic consumer group. FromClassic takes it for an upgrade, and ToClassic returns it
// for a downgrade.
type Classic struct {
	Generation int32
	Protocol   string // a protocol that all members support; set only by ToClassic
	Members    []ClassicMember
}

// FromClassic upgrades a classic group to the consumer protocol and adds all records of the new group to s. The
// members keep their generation and partitions. The caller must write the records in one batch with the tombstone
// of the classic group, so that the log always has exactly one of the two groups. After a refusal, the caller must
// discard s.
func FromClassic(s *Step, name string, from Classic) (*Group, *Refusal) {
	if no := checkUpgrade(s, from); no != nil {
		return nil, no
	}
	g := New(name, from.Generation)
	claims := make([][]partition, len(from.Members))
	for i := range from.Members {
		c := &from.Members[i]
		p, owned, readable := c.profile(s.Metadata)
		assigned, plain := readAssignment(c.Assignment, s.Metadata)
		if !readable || !plain || slices.ContainsFunc(assigned, func(p partition) bool { return g.holders[p] != nil }) {
			return nil, stillClassic("its members use an assignor that the broker cannot take over")
		}
		claims[i] = owned
		g.restore(s,
			&member{id: c.ID, profile: p, currentAssignment: currentAssignment{epoch: g.epoch, assigned: grantsOf(assigned, g.epoch)}})
	}
	for i := range from.Members {
		// A cooperative member may still be reading partitions that the last generation revoked and has not
		// reassigned yet. Record those partitions as being revoked.
		m := g.members[from.Members[i].ID]
		leaving := slices.DeleteFunc(claims[i], func(p partition) bool { return g.holders[p] != nil })
		g.unregister(m)
		m.revoking, m.seq = grantsOf(leaving, g.epoch), s.Seq
		g.restore(s, m)
		s.Write(g.changes(nil, m)...)
	}
	if s.Room < 0 {
		return nil, stillClassic("its members do not fit into one write; raise max.message.bytes of __consumer_offsets")
	}
	if s.exceedsMemory(g.weight) {
		return nil, memoryLimit()
	}
	s.FreeMemory -= g.weight
	return g, nil
}

func checkUpgrade(s *Step, from Classic) *Refusal {
	switch {
	case !s.Upgrade:
		return stillClassic("group.consumer.migration.policy does not allow an upgrade")
	case len(from.Members) > s.MaxSize:
		return stillClassic("it has more members than group.consumer.max.size allows")
	case !s.Current:
		return refuse(kafka.ErrCoordinatorLoadInProgress, "the coordinator is catching up with the metadata: try again")
	}
	return nil
}

func stillClassic(why string) *Refusal {
	return refuse(kafka.ErrGroupIDNotFound, "the group uses the classic protocol and cannot be converted while it has members: %s. "+
		"Set group.protocol=classic, or stop all its members first", why)
}

// mayBecomeClassic reports whether the group may be downgraded: the migration policy allows it, only classic
// members are left, and each member owns an up-to-date target assignment.
func (g *Group) mayBecomeClassic(s *Step) bool {
	return s.Downgrade && g.classics > 0 && g.classics == len(g.members) && g.offTarget == 0 && !g.isTargetPending()
}

// ToClassic returns the group in the form of a classic group, once all members are classic and have the group
// epoch. That epoch becomes the generation, so no member is fenced. ToClassic does not change the group. The caller
// writes both Tombstones and the classic group's record, or neither.
func (g *Group) ToClassic(s *Step) (to Classic, ok bool) {
	if !g.mayBecomeClassic(s) || !s.Writable || !s.Current ||
		slices.ContainsFunc(g.deadlines, func(m *member) bool { return m.epoch != g.epoch }) {
		return Classic{}, false
	}
	members := g.ordered()
	protocols := members[0].protocols
	common := slices.IndexFunc(protocols, func(p wire.JoinGroupRequestProtocol) bool { return g.protocols[p.Name] == len(members) })
	if common < 0 {
		return Classic{}, false
	}
	to.Generation, to.Protocol = g.epoch, protocols[common].Name
	for _, m := range members {
		to.Members = append(to.Members, ClassicMember{
			ID: m.id, Instance: nullable(m.instance), Caller: m.Caller, SessionTimeout: m.sessionTimeout,
			RebalanceTimeout: m.rebalanceTimeout, Protocols: m.protocols, Assignment: embeddedAssignment(m, s.Metadata),
		})
	}
	return to, true
}
