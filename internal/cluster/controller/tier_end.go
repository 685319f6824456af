package controller

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/protocol/kafka"
)

// EndTiers is the command with which leaders remove the meta.Tier records of partitions whose tiering is switched off.
// Each item says that the logs of all replicas start at or above its Start. Otherwise deleted records would return from
// the disks. An item that is out of date is skipped without an error.
type EndTiers struct {
	Partitions []RaisedStart `json:"Partitions"`
}

// MayEndTier reports whether the metadata allows the removal of the record `tier`: tiering is switched off, and the
// store has no record that the disks may lack.
func MayEndTier(image *meta.Image, tier *meta.Tier) bool {
	return !tier.MayHaveEvicted() && !policy.TieringSwitches(image.TopicByID(tier.ID.TopicID)).Enabled
}

func (c EndTiers) decide(d *decision) (Reply, error) {
	if len(c.Partitions) > ArchiveStep {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "%d tiered partitions at once, at most %d", len(c.Partitions), ArchiveStep)
	}
	for _, x := range c.Partitions {
		p, _ := d.image.Partition(x.ID) // A partition with a record exists.
		if tier := d.image.Tier(x.ID); tier != nil && p.LeaderEpoch == x.Epoch && tier.Start <= x.Start && MayEndTier(d.image, tier) {
			d.emit(&meta.Tier{ID: x.ID, Ended: true})
		}
	}
	return Reply{}, nil
}
