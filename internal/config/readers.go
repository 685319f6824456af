package config

import (
	"fmt"
	"slices"
	"strings"
)

// The settings of retention that waits for consumer groups.
const (
	GroupsKey     = "retention.groups"
	GroupsMaxKey  = "retention.groups.max.ms"
	GroupsFillKey = "retention.groups.disk.max.percent"
)

// GroupsMax is how many groups a topic may name. Each is asked in every pass of retention.
const GroupsMax = 16

// ReopenPercent is how far below retention.groups.disk.max.percent a disk has to be until topics that wait take writes again,
// so that writes do not flutter.
const ReopenPercent = 2

// GroupList is retention.groups in its one form: sorted, each name once, with commas between them.
type GroupList string

// ParseGroups reads the setting as it was written. It keeps every name, also of a list that is too long.
func ParseGroups(text string) GroupList {
	v, _ := ParseValue(List, text) // a list has no wrong value
	return GroupsOf(v.List)
}

// GroupsOf is the list of these names.
func GroupsOf(names []string) GroupList {
	names = slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool { return name == "" })
	return GroupList(strings.Join(slices.Compact(names), ","))
}

// Names are the groups.
func (l GroupList) Names() []string {
	if l == "" {
		return nil
	}
	return strings.Split(string(l), ",")
}

// Has reports whether the group is named.
func (l GroupList) Has(group string) bool { return slices.Contains(l.Names(), group) }

// Without are the names that other lacks.
func (l GroupList) Without(other GroupList) []string { return slices.DeleteFunc(l.Names(), other.Has) }

func groupNames() Rule {
	return Rule{Text: fmt.Sprintf("up to %d names of groups", GroupsMax), Check: func(v Value) error {
		if len(v.List) > GroupsMax {
			return fmt.Errorf("%d groups are named, and at most %d can be", len(v.List), GroupsMax)
		}
		return nil
	}}
}
