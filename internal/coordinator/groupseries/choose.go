// Package groupseries decides which consumer groups and share groups get time series when a broker has too many.
//
// A group is in use if it has members, is named in a topic's retention.groups, or was active within the last hour.
// Every other group is idle. Choose takes the groups in this order, and skips a group that does not fit:
//
//  1. groups with members, and named groups
//  2. the other groups in use, the most recently active first
//  3. idle groups, the most recently active first, up to a tenth of the limit
//
// # Invariants
//
//  1. A group gets the series of all its topics or of none, and those of all its partitions or of none.
//  2. No idle group takes the place of a group in use.
//  3. While the groups do not change, neither does the choice. Nor does it change because groups commit in turn.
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
	// headStart is added to the last activity of a group in use that already has series, in milliseconds. Consumers
	// that commit without joining their groups would otherwise take the series from each other with every commit.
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
	inUse, idle, total := split(groups, limit.Topics/idleShare, now)
	c := Choice{Hidden: total}
	// A group without offsets counts as one topic, because it has a series for its members.
	topics := func(g Group) int { return max(1, g.Topics) }
	sortInUse(inUse, now, before.summed)
	shown, leftOut, room := take(inUse, limit.Topics, topics)
	idle, _, _ = take(idle, min(room, limit.Topics/idleShare), topics)
	c.Shown, c.LeftOut = slices.Concat(shown, idle), leftOut

	offsets := func(g Group) int { return g.Offsets }
	sortInUse(shown, now, before.detailed)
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

func (g Group) comesFirst() bool { return g.Members > 0 || g.IsNamed }

// split returns all groups in use, the `idleMax` most recently active idle groups in order, and the size of all groups.
func split(groups iter.Seq[Group], idleMax int, now kafka.Timestamp) (inUse, idle []Group, total Size) {
	newest := Top[Group]{Max: idleMax, Compare: newestFirst}
	for g := range groups {
		total.Topics += g.Topics
		total.Offsets += g.Offsets
		if g.comesFirst() || now-g.ActiveAt < inUseFor {
			inUse = append(inUse, g)
		} else {
			newest.Add(g)
		}
	}
	return inUse, newest.Sorted(), total
}

func newestFirst(a, b Group) int {
	if a.ActiveAt != b.ActiveAt {
		return cmp.Compare(b.ActiveAt, a.ActiveAt)
	}
	return strings.Compare(a.Name, b.Name)
}

// sortInUse puts the most important group first. `hasSeries` holds the groups that were chosen before.
func sortInUse(list []Group, now kafka.Timestamp, hasSeries map[string]bool) {
	ranks := make(map[string]kafka.Timestamp, len(list))
	for _, g := range list {
		rank := min(g.ActiveAt, now)
		if g.comesFirst() {
			rank = now + headStart + 1 // above every other group, even one with a head start
		}
		if hasSeries[g.Name] {
			rank += headStart
		}
		ranks[g.Name] = rank
	}
	slices.SortFunc(list, func(a, b Group) int {
		return cmp.Or(cmp.Compare(ranks[b.Name], ranks[a.Name]), strings.Compare(a.Name, b.Name))
	})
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
