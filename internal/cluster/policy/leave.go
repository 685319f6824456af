package policy

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// RecordsForDeparture returns the metadata records that make the cluster keep as much data as it does now after the
// brokers `ids` stop counting, because they are removed, lost, or become controller-only. The records must be
// committed in the same log entry as that change.
func RecordsForDeparture(image *meta.Image, ids ...kafka.BrokerID) (records []meta.Record) {
	with := Read(image)
	without := with.except(func(h BrokerValues) bool { return slices.Contains(ids, h.ID) })
	set := func(key, value string) {
		records = append(records, &meta.Config{Resource: meta.ClusterResource(), Key: key, Value: &value})
	}
	stored := maps.Clone(with.Stored)
	for _, key := range config.PolicyKeys() {
		if _, dynamic := with.Cluster[key]; dynamic && without.inForce(key) != with.inForce(key) {
			// A departing broker's own dynamic value was overriding the cluster's, so make it the cluster's value.
			set(key, with.inForce(key))
		}
		if stored != nil && key != config.MinISRKey && without.fromFiles(key) != with.fromFiles(key) {
			delete(stored, key)
			put(stored, key, with.fromFiles(key))
		}
	}
	if !maps.Equal(stored, with.Stored) {
		records = append(records, &meta.StoredDefaults{Values: stored})
	}
	if stored == nil && !isPaused(image) && mayKeepMore(image, with, ids) {
		// No defaults can be stored yet, so pause deletion. Ending the pause is checked as a change that deletes
		// data.
		set(config.DeletionPausedKey, "true")
	}
	return records
}

// mayKeepMore reports whether the brokers `ids` may be configured to keep more data than the others, so that the
// first stored defaults could keep less without them. A founding member that never registered is ignored.
func mayKeepMore(image *meta.Image, d Defaults, ids []kafka.BrokerID) bool {
	leaves := func(id kafka.BrokerID) bool { return slices.Contains(ids, id) && !image.Broker(id).IsExpected() }
	if slices.ContainsFunc(d.Unreported(), leaves) {
		return true
	}
	with := d.except(func(h BrokerValues) bool { return h.Unreported })
	without := with.except(func(h BrokerValues) bool { return slices.Contains(ids, h.ID) })
	if len(without.Hosts) == 0 {
		return len(with.Hosts) > 0
	}
	return !maps.Equal(with.initial(""), without.initial(""))
}

func (d Defaults) except(isOut func(BrokerValues) bool) Defaults {
	d.Hosts = slices.DeleteFunc(slices.Clone(d.Hosts), isOut)
	return d
}
