package meta

import (
	"fmt"
	"iter"
	"maps"

	"holdfast/internal/platform/ordered"
)

// GroupConfigs goes over the groups for which something was set, in the order of their names.
func (i *Image) GroupConfigs() iter.Seq2[string, map[string]string] { return ordered.All(i.groups) }

// GroupConfigCount is how many they are.
func (i *Image) GroupConfigCount() int { return i.groups.Len() }

// applyGroupConfig takes any name: groups live in their own topic, and have their settings before and after.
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

// isSameGroups compares the settings of groups in two images.
func isSameGroups(from, to *Image) bool {
	for name, settings := range ordered.All(from.groups) {
		if !maps.Equal(settings, to.Config(GroupResource(name))) {
			return false
		}
	}
	return from.groups.Len() == to.groups.Len()
}
