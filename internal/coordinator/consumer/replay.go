package consumer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// Replay gathers the last record of every key. Nothing is derived from them before Load: a compacted log may say "B holds p"
// before its last record that says "A holds p" is replaced. The zero value is ready.
type Replay struct {
	groups map[string]*stored
}

// stored is what the log says of one group.
type stored struct {
	epoch    *int32
	profiles map[string]*profile
	holdings map[string]*holding
	written  kafka.Timestamp // of its last record: in an empty group, when the last member left
}

// Takes reports whether a key is of a kind that Apply knows.
func Takes(key []byte) bool {
	return len(key) >= 2 && key[0] == 0 && (key[1] == keyGroup || key[1] == keyProfile || key[1] == keyHolding)
}

// Apply takes one record whose key it Takes. known is false for a value of a later version, which is skipped. A damaged
// record is an error and changes nothing. Nothing of the record is kept.
func (p *Replay) Apply(record effect.Record, written kafka.Timestamp) (known bool, err error) {
	key := bin.NewReader(record.Key)
	kind, name, id := key.Int16(), key.String(false), ""
	if kind != keyGroup {
		id = key.String(false)
	}
	value := bin.NewReader(record.Value)
	if v := value.Int16(); value.OK() && v != version {
		return false, nil
	}
	var v parts
	if err = key.Done(); err == nil && record.Value != nil {
		v, err = readValue(kind, &value)
	}
	if err != nil {
		return false, fmt.Errorf("record of kind %d: %w", kind, err)
	}
	g := p.group(name)
	g.written = written
	switch kind {
	case keyGroup:
		g.epoch = v.epoch
	case keyProfile:
		put(g.profiles, id, v.profile)
	case keyHolding:
		put(g.holdings, id, v.holding)
	}
	if g.epoch == nil && len(g.profiles)+len(g.holdings) == 0 {
		delete(p.groups, name)
	}
	return true, nil
}

// parts is a value: one of them, or none for a tombstone.
type parts struct {
	epoch   *int32
	profile *profile
	holding *holding
}

func readValue(kind int16, r *bin.Reader) (v parts, err error) {
	switch kind {
	case keyGroup:
		v.epoch = readEpoch(r)
	case keyProfile:
		v.profile = readProfile(r)
	case keyHolding:
		v.holding = readHolding(r)
	}
	return v, r.Done()
}

func put[T any](to map[string]*T, id string, value *T) {
	if value == nil {
		delete(to, id)
	} else {
		to[id] = value
	}
}

func (p *Replay) group(name string) *stored {
	if p.groups == nil {
		p.groups = map[string]*stored{}
	}
	if p.groups[name] == nil {
		p.groups[name] = &stored{profiles: map[string]*profile{}, holdings: map[string]*holding{}}
	}
	return p.groups[name]
}

// Names lists the groups that the log has, in order.
func (p *Replay) Names() []string { return slices.Sorted(maps.Keys(p.groups)) }

// Load makes one of Names a group, whose members have fresh sessions. It writes nothing. Until a job has run, the target of
// each member is what it is assigned.
//
// The records of a log that has given some up may contradict each other. A member that lacks one of its two is fenced at its
// next heartbeat, and of two holders of a partition the one with the higher epoch keeps it.
func (p *Replay) Load(s *Step, name string) *Group {
	from := p.groups[name]
	g := New(name, 0)
	g.emptySince = from.written
	if from.epoch != nil {
		g.epoch = max(*from.epoch, 0)
	}
	for _, m := range from.members() {
		g.assignmentEpoch = max(g.assignmentEpoch, m.epoch)
		if from.profiles[m.id] == nil {
			m.epoch, m.previous = 0, 0
		}
		if g.static[m.instance] != nil {
			m.instance = ""
		}
		taken := func(held grant) bool { return g.holders[held.partition] != nil }
		m.assigned = slices.DeleteFunc(m.assigned, taken)
		m.revoking = slices.DeleteFunc(m.revoking, func(held grant) bool {
			_, twice := find(m.assigned, held.partition)
			return twice || taken(held)
		})
		g.restore(s, m)
	}
	g.epoch = max(g.epoch, g.assignmentEpoch)
	if len(g.members) == 0 {
		g.assignmentEpoch = g.epoch
	}
	return g
}

// members lists the members with the highest epoch first.
func (from *stored) members() []*member {
	byID := map[string]*member{}
	for id, p := range from.profiles {
		byID[id] = &member{id: id, profile: *p}
	}
	for id, h := range from.holdings {
		if byID[id] == nil {
			byID[id] = &member{id: id}
		}
		byID[id].holding = *h
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *member) int {
		return cmp.Or(cmp.Compare(b.epoch, a.epoch), cmp.Compare(a.id, b.id))
	})
}

// restore adds a member whose target is not known.
func (g *Group) restore(s *Step, m *member) {
	m.target = partitionsOf(m.assigned)
	m.sessionEnds = s.Now + s.sessionOf(m)
	if len(m.revoking) > 0 {
		m.revokeBy = s.Now + kafka.Timestamp(m.rebalanceTimeout)
	}
	g.link(s, m)
	g.plan.want(s.Now)
}
