package config

import (
	"fmt"
	"slices"
	"strings"
)

// These settings make retention wait until the listed consumer groups have committed past the records.
const (
	GroupsKey     = "retention.groups"
	GroupsMaxKey  = "retention.groups.max.ms"
	GroupsFillKey = "retention.groups.disk.max.percent"
)

// GroupsMax is the maximum number of groups in a topic's retention.groups. Every retention pass fetches the
// committed offsets of each listed group.
const GroupsMax = 16

// ReopenPercent is how many percentage points disk usage must fall below retention.groups.disk.max.percent before
// blocked topics accept writes again. The margin prevents flapping.
const ReopenPercent = 2

// GroupList is the canonical form of retention.groups: sorted, unique group names, separated by commas.
type GroupList string

// ParseGroups converts a retention.groups value to its canonical form. It keeps all names, even if there are more
// than GroupsMax.
func ParseGroups(text string) GroupList {
	v, _ := ParseValue(List, text) // Parsing a list cannot fail.
	return GroupsOf(v.List)
}

// GroupsOf returns the GroupList of the given group names, without empty names and duplicates.
func GroupsOf(names []string) GroupList {
	names = slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool { return name == "" })
	return GroupList(strings.Join(slices.Compact(names), ","))
}

// Names returns the group names in the list.
func (l GroupList) Names() []string {
	if l == "" {
		return nil
	}
	return strings.Split(string(l), ",")
}

// Has reports whether the list contains the group.
func (l GroupList) Has(group string) bool { return slices.Contains(l.Names(), group) }

// Without returns the group names that are in l but not in `other`.
func (l GroupList) Without(other GroupList) []string { return slices.DeleteFunc(l.Names(), other.Has) }

func groupNames() Rule {
	return Rule{Text: fmt.Sprintf("up to %d names of groups", GroupsMax), Check: func(v Value) error {
		if len(v.List) > GroupsMax {
			return fmt.Errorf("%d groups are named, and at most %d can be", len(v.List), GroupsMax)
		}
		return nil
	}}
}
