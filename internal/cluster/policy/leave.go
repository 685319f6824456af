package policy

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Leaving returns the records by which the cluster keeps as much as now when these members stop counting: they are
// removed, lost, or only controllers. The records belong in the same entry.
func Leaving(image *meta.Image, ids ...kafka.BrokerID) (records []meta.Record) {
	if image.FeatureLevel() < meta.LevelDeletion {
		return nil
	}
	with := Read(image)
	without := with.except(func(h Host) bool { return slices.Contains(ids, h.ID) })
	set := func(key, value string) {
		records = append(records, &meta.Config{Resource: meta.ClusterResource(), Key: key, Value: &value})
	}
	stored := maps.Clone(with.Stored)
	for _, key := range config.PolicyKeys() {
		if _, dynamic := with.Cluster[key]; dynamic && without.inForce(key) != with.inForce(key) {
			set(key, with.inForce(key)) // a value for that broker alone has outranked the cluster's
		}
		if stored != nil && key != config.MinISRKey && without.fromFiles(key) != with.fromFiles(key) {
			stored[key] = with.fromFiles(key)
		}
	}
	if !maps.Equal(stored, with.Stored) {
		records = append(records, &meta.StoredDefaults{Values: stored})
	}
	if stored == nil && !isPaused(image) && mayKeepMore(image, with, ids) {
		set(config.DeletionPausedKey, "true") // nothing can be stored yet, and the end of a pause is counted
	}
	return records
}

// mayKeepMore reports whether the first stored defaults may keep less without these brokers. A founder that
// never came has kept nothing.
func mayKeepMore(image *meta.Image, d Defaults, ids []kafka.BrokerID) bool {
	leaves := func(id kafka.BrokerID) bool { return slices.Contains(ids, id) && !image.Broker(id).IsExpected() }
	if slices.ContainsFunc(d.Unheard(), leaves) {
		return true
	}
	with := d.except(func(h Host) bool { return h.Unheard })
	without := with.except(func(h Host) bool { return slices.Contains(ids, h.ID) })
	if len(without.Hosts) == 0 {
		return len(with.Hosts) > 0
	}
	return !maps.Equal(with.first(""), without.first(""))
}

func (d Defaults) except(isOut func(Host) bool) Defaults {
	d.Hosts = slices.DeleteFunc(slices.Clone(d.Hosts), isOut)
	return d
}
