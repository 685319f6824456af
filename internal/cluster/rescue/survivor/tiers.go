package survivor

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/protocol/kafka"
)

// HasTiers reports whether a tiered partition waits for the newest restore point.
func (p *Plan) HasTiers() bool {
	return slices.ContainsFunc(p.Records, func(r meta.Record) bool { return r.Kind() == meta.KindTier })
}

// markTiers makes the tiered partitions wait for the newest restore point. The surviving metadata may be older than the
// surviving logs, and so may not know which records were evicted. Only the archive's owner evicts.
func (d *decision) markTiers() {
	if !d.image.Archive().IsOwned() || d.image.FeatureLevel() < meta.LevelTiering {
		return
	}
	for t := range d.image.EachTopic() {
		enabled := policy.TieringSwitches(t).Enabled
		for _, p := range t.Partitions {
			id := kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Index}
			tier := meta.Tier{ID: id}
			if old := d.image.Tier(id); old != nil {
				tier = *old
			} else if !enabled {
				continue
			}
			// After a forced recovery that no manifest reflects, the restore points have other records than the log.
			if m := d.image.Manifest(id); m == nil || p.Forced.LostAt() <= m.Epoch {
				tier.Recovered = true
				d.emit(&tier)
			}
		}
	}
}
