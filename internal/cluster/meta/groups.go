package meta

import (
	"fmt"
	"iter"
	"maps"

	"holdfast/internal/platform/ordered"
)

// GroupConfigs iterates over the groups that have their own settings, sorted by name.
func (i *Image) GroupConfigs() iter.Seq2[string, map[string]string] { return ordered.All(i.groups) }

// GroupConfigCount returns the number of groups that have their own settings.
func (i *Image) GroupConfigCount() int { return i.groups.Len() }

// applyGroupConfig applies a setting of a group without checking that the group exists. Groups are stored in
// __consumer_offsets, and their settings may predate and outlive them.
func (a *applier) applyGroupConfig(r *Config) error {
	if level := a.next.cluster.FeatureLevel; level < LevelTransactions {
		return fmt.Errorf("settings of a group at feature level %d: %w", level, errLevel)
	}
	if r.Resource.Name == "" {
		return fmt.Errorf("settings of a group without a name: %w", errValue)
	}
	a.groups = true
	if settings := withSetting(a.next.Config(r.Resource), r); settings != nil {
		a.next.groups = ordered.Set(a.next.groups, r.Resource.Name, settings)
	} else {
		a.next.groups = ordered.Delete(a.next.groups, r.Resource.Name)
	}
	return nil
}

// isSameGroups reports whether two images have the same group settings.
func isSameGroups(from, to *Image) bool {
	for name, settings := range ordered.All(from.groups) {
		if !maps.Equal(settings, to.Config(GroupResource(name))) {
			return false
		}
	}
	return from.groups.Len() == to.groups.Len()
}
