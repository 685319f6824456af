package groupsvc

import "holdfast/internal/coordinator/group"

// most is what all groups of this broker may hold in memory; package group says
// how it is counted. Above it calls that would add something are
// refused. Members go with their sessions, half an hour after they were heard of at
// the latest; offsets with their retention, their topic or their group.
var most = group.Weight{Members: 128 << 20, Offsets: 1 << 30}

// forNewGroups is what all groups may hold before new ones are refused, in a process with so much memory; 0 is no limit.
func forNewGroups(memory int64) group.Weight {
	if memory == 0 {
		return most
	}
	return group.Weight{Members: min(most.Members, memory/8), Offsets: min(most.Offsets, memory/4)}
}

// warnEvery is how often the log says that somebody is turned away, in
// milliseconds.
const warnEvery = 60_000

// limit tells the machine how much room all the others leave. Calls of
// several shards at the same time may go above by what they bring.
func (m *groups) limit() {
	others := group.Weight{Members: m.c.members.Load() - m.weight.Members, Offsets: m.c.offsets.Load() - m.weight.Offsets}
	left := func(of group.Weight) group.Weight {
		return group.Weight{Members: of.Members - others.Members, Offsets: of.Offsets - others.Offsets}
	}
	m.Limit(left(most))
	m.LimitNewGroups(left(forNewGroups(m.c.o.Memory)))
}

// count has the coordinator count w for this machine.
func (m *groups) count(w group.Weight) {
	m.c.members.Add(w.Members - m.weight.Members)
	m.c.offsets.Add(w.Offsets - m.weight.Offsets)
	m.weight = w
}

func (m *groups) warn() {
	c, n := m.c, m.Crowded()
	now, last := int64(m.moment.Now), c.warned.Load()
	if n == m.crowded || now < last+warnEvery || !c.warned.CompareAndSwap(last, now) {
		return
	}
	forNew := forNewGroups(c.o.Memory)
	c.o.Log.Warn("consumer groups have reached their memory limit: requests that need more are refused",
		"partition", m.shard.Index(), "turned_away", n-m.crowded,
		"members_bytes", c.members.Load(), "members_max", most.Members, "offsets_bytes", c.offsets.Load(), "offsets_max", most.Offsets,
		"members_max_for_new_groups", forNew.Members, "offsets_max_for_new_groups", forNew.Offsets)
	m.crowded = n
}
