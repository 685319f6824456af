package controller

import "holdfast/internal/protocol/kafka"

// RaiseStarts is the command with which leaders raise the log start offsets of tiered partitions. A partition's first
// command creates its meta.Tier record. An item of an ended leader epoch is skipped without an error; the leader
// learns the outcome from the metadata.
type RaiseStarts struct {
	Partitions []RaisedStart `json:"Partitions"`
}

// RaisedStart is the new log start offset of one partition, and the epoch of the leader that asks for it.
type RaisedStart struct {
	ID    kafka.TopicIDPartition `json:"ID"`
	Epoch kafka.LeaderEpoch      `json:"Epoch"`
	Start kafka.Offset           `json:"Start"`
}

func (c RaiseStarts) decide(d *decision) (Reply, error) {
	if len(c.Partitions) > ArchiveStep {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "%d log start offsets at once, at most %d", len(c.Partitions), ArchiveStep)
	}
	seen := map[kafka.TopicIDPartition]bool{}
	for _, x := range c.Partitions {
		p, exists := d.image.Partition(x.ID)
		old := d.image.Tier(x.ID)
		if !exists || seen[x.ID] || p.LeaderEpoch != x.Epoch || x.Start < 0 || old != nil && x.Start <= old.Start {
			continue
		}
		seen[x.ID] = true
		next := newTier(d.image, x.ID)
		if old != nil {
			next = *old
		}
		next.Start, next.Evictable = x.Start, max(next.Evictable, x.Start)
		d.emit(&next)
	}
	return Reply{}, nil
}
