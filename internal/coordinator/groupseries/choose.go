// Package groupseries decides which consumer groups and share groups get time series when a broker has too many.
//
// A group is in use if it has members, is named in a topic's retention.groups, or was active within the last hour and
// has lasted for at least a minute. Every other group is idle, so a burst of new groups adds only idle ones. Choose
// takes the groups in the order of the function rank, and skips a group that does not fit. Idle groups come last, and
// get up to a tenth of the limit.
//
// # Invariants
//
//  1. A group gets the series of all its topics or of none, and those of all its partitions or of none.
//  2. No idle group takes the place of a group in use.
//  3. While the groups do not change, neither does the choice. Nor does it change because groups in use commit in turn.
//  4. The number of idle groups adds one comparison each to the work, and nothing to the memory.
package groupseries

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

const (
	// inUseFor is how long a group without members is in use after its last activity, in milliseconds.
	inUseFor = 60 * 60 * 1000
	// lastsFor is the time from its first to its last activity that a group without members needs to be in use.
	lastsFor = 60 * 1000
	// headStart is added to the last activity of a group in use that already has series, in milliseconds. Consumers
	// that commit without joining their groups would otherwise take the series from each other with every commit.
	// Idle groups get none, or they would keep out a consumer that has just crashed in its first minute.
	headStart = 15 * 60 * 1000
	// idleShare is the divisor of a limit that gives the part which idle groups may take.
	idleShare = 10
)

// Group holds the facts about one group.
type Group struct {
	Name    string
	Members int
	IsNamed bool // IsNamed is true if a topic lists the group in retention.groups.
	// ActiveAt is when the group last committed or a member joined or left, by the wall clock.
	ActiveAt kafka.Timestamp
	// FirstAt is the earliest activity that the coordinator knows. After a load, it knows what compaction has left.
	FirstAt    kafka.Timestamp
	HadMembers bool
	Size
}

// Size counts pairs of group and topic, which have sums, and committed offsets, which have series of their own.
type Size struct{ Topics, Offsets int }

// Choice is the result of Choose.
type Choice struct {
	// Shown lists the groups that get their sums.
	Shown []Group
	// LeftOut lists the groups in use that get no series. Both lists have the most important group first.
	LeftOut []Group
	// Hidden counts the topics without sums, and the offsets without series of their own.
	Hidden Size

	summed, detailed map[string]bool
}

// HasPartitions reports whether the group gets series for each committed offset, in addition to its sums.
func (c *Choice) HasPartitions(name string) bool { return c.detailed[name] }

// Choose returns the groups whose series fit into `limit`. `before` is the previous result, or the zero value.
func Choose(groups iter.Seq[Group], limit Size, now kafka.Timestamp, before Choice) Choice {
	inUse, idle, total := split(groups, limit.Topics/idleShare, now, before.summed)
	c := Choice{Hidden: total}
	// A group without offsets counts as one topic, because it has a series for its members.
	topics := func(g Group) int { return max(1, g.Topics) }
	sortByRank(inUse, now, before.summed)
	shown, leftOut, room := take(inUse, limit.Topics, topics)
	idle, _, _ = take(idle, min(room, limit.Topics/idleShare), topics)
	c.Shown, c.LeftOut = slices.Concat(shown, idle), leftOut

	offsets := func(g Group) int { return g.Offsets }
	sortByRank(shown, now, before.detailed)
	sortByRank(idle, now, before.detailed)
	detailed, _, room := take(shown, limit.Offsets, offsets)
	idle, _, _ = take(idle, min(room, limit.Offsets/idleShare), offsets)

	c.summed, c.detailed = make(map[string]bool, len(c.Shown)), map[string]bool{}
	for _, g := range c.Shown {
		c.summed[g.Name] = true
		c.Hidden.Topics -= g.Topics
	}
	for _, g := range slices.Concat(detailed, idle) {
		c.detailed[g.Name] = true
		c.Hidden.Offsets -= g.Offsets
	}
	return c
}

// These are the classes of groups, the least important first. The middle four were active within the last hour.
const (
	old           = iota
	brief         // has not lasted
	briefJoined   // has not lasted, and has had members
	lasting       // is the first class that is in use
	lastingJoined // has lasted, and has had members
	running       // has members, or is named
)

func (g *Group) class(now kafka.Timestamp) int {
	hasLasted := g.ActiveAt-g.FirstAt >= lastsFor
	switch {
	case g.Members > 0 || g.IsNamed:
		return running
	case now-g.ActiveAt >= inUseFor:
		return old
	case hasLasted && g.HadMembers:
		return lastingJoined
	case hasLasted:
		return lasting
	case g.HadMembers:
		return briefJoined
	}
	return brief
}

// ranked is a group with its place in the order: by class, then the most recently active first, then by name.
type ranked struct {
	Group
	class int
	at    kafka.Timestamp
}

// rank returns the place of a group. `hasSeries` holds the groups that were chosen before.
func rank(g *Group, now kafka.Timestamp, hasSeries map[string]bool) ranked {
	r := ranked{Group: *g, class: g.class(now), at: min(g.ActiveAt, now)}
	if r.class == running {
		r.at = now
	}
	if r.class >= lasting && hasSeries[g.Name] {
		r.at += headStart
	}
	return r
}

func (a ranked) compare(b ranked) int {
	switch {
	case a.class != b.class:
		return cmp.Compare(b.class, a.class)
	case a.at != b.at:
		return cmp.Compare(b.at, a.at)
	}
	return strings.Compare(a.Name, b.Name)
}

// split returns all groups in use, the first `idleMax` idle groups in order, and the size of all groups.
func split(groups iter.Seq[Group], idleMax int, now kafka.Timestamp, hasSeries map[string]bool) (inUse, idle []Group, total Size) {
	first := Top[ranked]{Max: idleMax, Compare: ranked.compare}
	for g := range groups {
		total.Topics += g.Topics
		total.Offsets += g.Offsets
		r := rank(&g, now, hasSeries)
		if r.class >= lasting {
			inUse = append(inUse, g)
		} else {
			first.Add(r)
		}
	}
	for _, r := range first.Sorted() {
		idle = append(idle, r.Group)
	}
	return inUse, idle, total
}

// sortByRank puts the most important group first.
func sortByRank(list []Group, now kafka.Timestamp, hasSeries map[string]bool) {
	ranks := make([]ranked, len(list))
	for i := range list {
		ranks[i] = rank(&list[i], now, hasSeries)
	}
	slices.SortFunc(ranks, ranked.compare)
	for i := range ranks {
		list[i] = ranks[i].Group
	}
}

// take goes through `list` in order, and takes each group that fits into what is left of `room`.
func take(list []Group, room int, size func(Group) int) (taken, skipped []Group, left int) {
	for _, g := range list {
		if size(g) > room {
			skipped = append(skipped, g)
			continue
		}
		taken = append(taken, g)
		room -= size(g)
	}
	return taken, skipped, room
}
