package group

import (
	"cmp"
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Removals is a TellRemovals request, arranged once for all the machines that it is for.
type Removals struct {
	list []wire.TellRemovalsRequestRemoval
	at   map[kafka.TopicID]map[kafka.PartitionIndex][]int // indexes of list
}

// NewRemovals keeps the list.
func NewRemovals(list []wire.TellRemovalsRequestRemoval) *Removals {
	r := &Removals{list: list, at: map[kafka.TopicID]map[kafka.PartitionIndex][]int{}}
	for i, x := range list {
		if r.at[x.TopicID] == nil {
			r.at[x.TopicID] = map[kafka.PartitionIndex][]int{}
		}
		p := kafka.PartitionIndex(x.Partition)
		r.at[x.TopicID][p] = append(r.at[x.TopicID][p], i)
	}
	return r
}

// overtaken is a group that stood below the end of a removal.
type overtaken struct {
	group     string
	committed kafka.Offset
	removal   int
}

// NoteRemovals stores a gap for each group that stands below the end of a removal, but for the first heard of those. The reply is a
// kafka.ErrorCode. A removal that comes again counts once.
func (m *Machine) NoteRemovals(now kafka.Timestamp, call CallID, r *Removals, heard int) Effects {
	o := m.begin(now)
	for _, found := range m.overtakenBy(r, heard) {
		x := r.list[found.removal]
		k, p := missedKey{found.group, x.TopicID}, kafka.PartitionIndex(x.Partition)
		if wire.MissedCause(x.Cause) == wire.MissedByLoss && x.From == x.To {
			o.passLostStart(m.groups[found.group], kafka.TopicIDPartition{TopicID: x.TopicID, Partition: p}, kafka.Offset(x.To))
			continue
		}
		// What lies below From went earlier, and may have been accepted since.
		from := max(found.committed, kafka.Offset(x.From), m.missed.get(k).counted(p))
		news := gap{partition: p, from: from, to: kafka.Offset(x.To), cause: wire.MissedCause(x.Cause)}
		if news.from < news.to && !m.missed.get(k).hasLoss(news) {
			o.addGap(k, news, found.committed)
		}
	}
	o.saveAmended()
	o.saveMissed()
	o.reply(call, o.savedCode())
	return o.finish()
}

// passLostStart moves a group to the start of a log whose oldest records were given up. Below it, "latest" would skip the rest.
// A consumer that runs may still do so, as after retention, so the gap waits for the next commit.
func (o *operation) passLostStart(g *group, id kafka.TopicIDPartition, start kafka.Offset) {
	key, _ := g.find(id.TopicID, id.Partition)
	if c, there := g.stored(id); there && c.offset < start {
		c.offset, c.leaderEpoch = start, kafka.NoLeaderEpoch
		o.amend(g, key, c)
	}
	o.missed.reopenLoss(missedKey{g.name, id.TopicID}, id.Partition, start)
}

// overtakenBy looks only at the offsets of the topics that r names, and at no group if there are none.
func (m *Machine) overtakenBy(r *Removals, heard int) (list []overtaken) {
	names := map[string]bool{}
	for id := range r.at {
		for _, at := range m.places[id] {
			names[at.name] = true
		}
	}
	if len(names) == 0 {
		return nil
	}
	for _, g := range m.groups {
		for name, t := range g.offsets {
			if names[name] {
				list = r.appendOvertaken(list, g.name, t, heard)
			}
		}
	}
	slices.SortFunc(list, func(a, b overtaken) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.removal, b.removal))
	})
	return list
}

func (r *Removals) appendOvertaken(list []overtaken, group string, t *topicOffsets, heard int) []overtaken {
	for p, c := range t.partitions {
		for _, i := range r.at[c.topicID][p] {
			if i >= heard && c.offset >= 0 && int64(c.offset) < r.list[i].To {
				list = append(list, overtaken{group, c.offset, i})
			}
		}
	}
	return list
}

func (o *operation) addGap(k missedKey, x gap, committed kafka.Offset) {
	x.at, x.skippedTo = o.wall, kafka.NoOffset
	if x.cause == wire.MissedByLoss { // consumers read across it, and do not jump
		x.skippedTo = x.to
	}
	o.missed.add(k, x, committed, o.limit.Offsets-o.weight.Offsets)
}

// Rest is the offsets [From, To) that lay behind the offset Behind of a group when that expired.
type Rest struct {
	Group    string
	ID       kafka.TopicIDPartition
	Behind   kafka.Offset
	From, To kafka.Offset
}

func (o *operation) addRest(r Rest) {
	if r.From >= 0 && r.From < r.To {
		x := gap{partition: r.ID.Partition, from: r.From, to: r.To, cause: wire.MissedByExpiry}
		o.addGap(missedKey{r.Group, r.ID.TopicID}, x, r.From)
	}
}

// NoteRest stores the gap of an offset that has expired without Logs. Tick writes it, together with the others.
func (m *Machine) NoteRest(now kafka.Timestamp, r Rest) Effects {
	o := m.begin(now)
	o.addRest(r)
	if g := m.groups[r.Group]; g != nil { // it may have come back while the leader was asked
		m.missed.resume(r.Group, r.ID.Partition, g.position(r.ID.TopicID, r.ID.Partition))
	}
	return o.finish()
}

// AcceptMissed drops the gaps of a group in some topics. Those of a topic stay if their total is not the one that the operator has
// seen. The reply is a kafka.ErrorCode.
func (m *Machine) AcceptMissed(now kafka.Timestamp, call CallID, group string, seen []wire.DeleteGroupsRequestAccepted) Effects {
	o := m.begin(now)
	for _, t := range seen {
		k := missedKey{group, t.TopicID}
		if h := m.missed.get(k); h != nil && h.total == t.Total {
			m.missed.drop(k)
		}
	}
	o.saveMissed()
	o.reply(call, o.savedCode())
	return o.finish()
}

// Missed is what a group has missed, by the names of the topics. Those that are deleted are left out.
func (m *Machine) Missed(group string) (list []wire.DescribeGroupsResponseGroupMissed) {
	for id, h := range m.missed.of[group] {
		s := m.standing(id)
		if s.Name == "" || s.Deleted {
			continue
		}
		t := wire.DescribeGroupsResponseGroupMissed{Topic: s.Name, TopicID: id, Total: h.total}
		for _, x := range h.gaps {
			t.Gaps = append(t.Gaps, wire.DescribeGroupsResponseGroupMissedGap{Partition: int32(x.partition),
				From: int64(x.from), To: int64(x.to), Timestamp: int64(x.at), Cause: int8(x.cause),
				SkippedFrom: int64(x.back()), SkippedTo: int64(x.skippedTo)})
		}
		list = append(list, t)
	}
	slices.SortFunc(list, func(a, b wire.DescribeGroupsResponseGroupMissed) int { return cmp.Compare(a.Topic, b.Topic) })
	return list
}

// DescribeMissed is Describe with Missed, also for a group of which nothing else is left.
func (m *Machine) DescribeMissed(version int16, group string) Read[wire.DescribeGroupsResponseGroup] {
	answer := m.Describe(version, group)
	answer.Value.Missed = m.Missed(group)
	return answer
}

// ListMissed is List for the groups that have gaps. It has only their names.
func (m *Machine) ListMissed() Read[[]wire.ListGroupsResponseGroup] {
	groups := []wire.ListGroupsResponseGroup{}
	for _, name := range slices.Sorted(maps.Keys(m.missed.of)) {
		groups = append(groups, wire.ListGroupsResponseGroup{Group: name})
	}
	return Read[[]wire.ListGroupsResponseGroup]{After: m.seq, Value: groups}
}

// MissedTotal is how many offsets of a topic a group has missed. Like a Summary it may be ahead of what is committed.
type MissedTotal struct {
	Group, Topic string
	Offsets      int64
	IsNamed      bool // in retention.groups
}

// AppendMissed appends the totals of all groups, in no order.
func (m *Machine) AppendMissed(all []MissedTotal) []MissedTotal {
	for group, topics := range m.missed.of {
		for id, h := range topics {
			if s := m.standing(id); s.Name != "" && !s.Deleted {
				all = append(all, MissedTotal{Group: group, Topic: s.Name, Offsets: h.total, IsNamed: s.Waits != nil && s.Waits(group)})
			}
		}
	}
	return all
}

// TakeMissedCount is how many offsets groups were found to have missed since the last call.
func (m *Machine) TakeMissedCount() int64 {
	found := m.missed.found
	m.missed.found = 0
	return found
}
