package coord

import "holdfast/internal/coordinator/group"

// most is what all groups of this broker may hold in memory; package group says
// how it is counted. Above it calls that would add something are
// refused. Members go with their sessions, half an hour after they were heard of at
// the latest; offsets with their retention, their topic or their group.
var most = group.Weight{Members: 128 << 20, Offsets: 1 << 30}

// warnEvery is how often the log says that somebody is turned away, in
// milliseconds.
const warnEvery = 60_000

// limit tells the machine how much room all the others leave. Calls of
// several shards at the same time may go above by what they bring.
func (m *groups) limit() {
	c, w := m.c, m.weight
	m.Limit(group.Weight{Members: w.Members + most.Members - c.members.Load(), Offsets: w.Offsets + most.Offsets - c.offsets.Load()})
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
	c.o.Log.Warn("consumer groups have reached their memory limit: requests that need more are refused",
		"partition", m.shard.Index(), "turned_away", n-m.crowded,
		"members_bytes", c.members.Load(), "members_max", most.Members, "offsets_bytes", c.offsets.Load(), "offsets_max", most.Offsets)
	m.crowded = n
}
