package groupconsumer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// Replay collects the last record of every key while the log is read. Nothing is derived from the records before
// Load, because part of the way through a compacted log, two members may appear to own the same partition. The zero
// value is ready to use.
type Replay struct {
	groups map[string]*replayedGroup
}

// replayedGroup holds the latest records of one group that were read from the log.
type replayedGroup struct {
	stored      *storedGroup
	topology    *streamstopology.Topology
	profiles    map[string]*profile
	assignments map[string]*currentAssignment
	// written is the timestamp of the group's last record. For an empty group, this is when the last member left.
	written kafka.Timestamp
}

// HandlesKey reports whether a record key has one of the record types that Replay.Apply understands.
func HandlesKey(key []byte) bool {
	r := bin.NewReader(key)
	kind := r.Int16()
	return r.OK() && (kind == keyGroup || kind == keyTopology || namesMember(kind))
}

// Apply replays one record whose key HandlesKey accepts. A value with a newer version is skipped, and `known` is
// then false. A corrupt record returns an error and changes nothing. Apply does not retain the record's bytes.
func (p *Replay) Apply(record effect.Record, written kafka.Timestamp) (known bool, err error) {
	key := bin.NewReader(record.Key)
	kind, name, id := key.Int16(), key.String(false), ""
	if namesMember(kind) {
		id = key.String(false)
	}
	value := bin.NewReader(record.Value)
	if v := value.Int16(); value.OK() && v != version {
		return false, nil
	}
	var v decodedValue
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
		g.stored = v.group
	case keyTopology:
		g.topology = v.topology
	case keyProfile:
		put(g.profiles, id, v.profile)
	case keyAssignment:
		put(g.assignments, id, v.assignment)
	}
	if g.stored == nil && g.topology == nil && len(g.profiles)+len(g.assignments) == 0 {
		delete(p.groups, name)
	}
	return true, nil
}

// decodedValue is the value of one record. Exactly one field is set, or none for a tombstone.
type decodedValue struct {
	group      *storedGroup
	topology   *streamstopology.Topology
	profile    *profile
	assignment *currentAssignment
}

func readValue(kind int16, r *bin.Reader) (v decodedValue, err error) {
	switch kind {
	case keyGroup:
		v.group = readGroup(r)
	case keyTopology:
		if v.topology, err = streamstopology.Decode(r.Bytes(true)); err != nil {
			return v, err
		}
	case keyProfile:
		v.profile = readProfile(r)
	case keyAssignment:
		v.assignment = readCurrentAssignment(r)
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

func (p *Replay) group(name string) *replayedGroup {
	if p.groups == nil {
		p.groups = map[string]*replayedGroup{}
	}
	if p.groups[name] == nil {
		p.groups[name] = &replayedGroup{profiles: map[string]*profile{}, assignments: map[string]*currentAssignment{}}
	}
	return p.groups[name]
}

// Names returns the sorted ids of the groups that were found in the log.
func (p *Replay) Names() []string { return slices.Sorted(maps.Keys(p.groups)) }

// Load builds the group called `name`, which must be one of Names, and gives all members fresh sessions. Load
// writes no records. Until a job has run, each member's target is its current assignment.
//
// If the log has lost records, the remaining records may contradict each other. A member that lacks one of its two
// records is fenced at its next heartbeat. If two members own the same partition, the member with the higher epoch
// keeps the partition.
func (p *Replay) Load(s *Step, name string) *Group {
	from := p.groups[name]
	g := New(name, 0)
	g.emptySince = from.written
	stored := cmp.Or(from.stored, &storedGroup{})
	g.epoch = max(stored.epoch, 0)
	if from.topology != nil {
		g.streams = newStreams(from.topology)
		g.streams.isShutDown, g.weight = stored.isShutDown, g.streams.weight()
		g.streams.run, g.streams.storedRun = stored.run, stored.run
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
		m.ownedRevoking = m.ownedRevoking && len(m.revoking) > 0
		g.restore(s, m)
	}
	g.epoch = max(g.epoch, g.assignmentEpoch)
	if len(g.members) == 0 {
		g.assignmentEpoch = g.epoch
	}
	if g.streams != nil {
		g.restoreRun()
	}
	return g
}

// members builds the group's members from the replayed records, and returns them with the highest epoch first.
func (from *replayedGroup) members() []*member {
	byID := map[string]*member{}
	for id, p := range from.profiles {
		byID[id] = &member{id: id, profile: *p}
	}
	for id, h := range from.assignments {
		if byID[id] == nil {
			byID[id] = &member{id: id}
		}
		byID[id].currentAssignment = *h
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *member) int {
		return cmp.Or(cmp.Compare(b.epoch, a.epoch), cmp.Compare(a.id, b.id))
	})
}

// restore adds a loaded or converted member, whose target assignment is unknown. The current assignment serves as
// the target, and a job is scheduled to compute the real one.
func (g *Group) restore(s *Step, m *member) {
	m.target = partitionsOf(m.assigned)
	m.sessionEnds = s.Now + s.sessionOf(m)
	if len(m.revoking) > 0 {
		m.revokeBy = s.Now + kafka.Timestamp(m.rebalanceTimeout)
	}
	g.register(s, m)
	g.plan.schedule(s.Now)
}
