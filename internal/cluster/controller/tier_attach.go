package controller

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// StoredRecords describes the records that a restore point has of a tiered partition: the offsets from
// Attachment.Start up to End. The attachment names no manifest if that range is empty.
type StoredRecords struct {
	Attachment meta.Attachment `json:"Attachment"`
	End        kafka.Offset    `json:"End"`
	// Verified is the offset below which the point's owner had read the records back.
	Verified kafka.Offset `json:"Verified"`
}

// markUnread holds back the eviction of the partition `t` until the attached records that nobody has read were read
// back, which happens after a claim. The caller raises t.Evictable afterwards.
func (x StoredRecords) markUnread(t *meta.Tier) {
	if from := max(t.Evictable, x.Verified); !t.Unread && from < x.End {
		t.Unread, t.UnreadFrom = true, from
	}
}

func (x StoredRecords) isEmpty() bool { return x.Attachment.Start == x.End }

// isWellFormed reports whether all fields are within the ranges that the metadata format can store.
func (x StoredRecords) isWellFormed() bool {
	a, point := x.Attachment, x.Attachment.Origin.Point
	return 0 <= a.Start && a.Start <= x.End && min(a.Version, a.Bytes, a.Break, int64(a.Kept), point.Generation, point.Number) >= 0 &&
		(x.isEmpty() || a.Size > 0 && a.Size < 1<<31) && len(a.Origin.Store)+len(a.Origin.Archive) <= RegistrationTextMax
}

// checkAttach refuses an attached topic that cannot be created, and otherwise reserves its id in `n`. An owner may not
// attach, because its own restore points would lack the attached records.
func (d *decision) checkAttach(t RestoredTopic, n *naming) *Error {
	if n.restored = t.SourceID; t.Attach == nil {
		return nil
	}
	isMalformed := func(x StoredRecords) bool { return !x.isWellFormed() }
	switch id := t.SourceID; {
	case d.image.Archive().IsOwned():
		return refuse(kafka.ErrPolicyViolation, "this cluster has just become the owner of an archive, so it must copy the topic")
	case len(t.Attach) != t.Partitions || slices.ContainsFunc(t.Attach, isMalformed) || id.IsZero() || id == kafka.MetadataTopicID():
		return refuse(kafka.ErrInvalidRequest, "the point does not describe the records of topic %s correctly", clip(t.Name))
	case d.image.MayHaveHadTopic(id) || slices.Contains(slices.Collect(maps.Values(n.ids)), id):
		return refuse(kafka.ErrTopicAlreadyExists, "another topic has or had the id %s, which an attached topic must keep", id)
	}
	if n.ids == nil {
		n.ids = map[string]kafka.TopicID{}
	}
	n.ids[t.Name] = t.SourceID
	return nil
}

// attach creates the Tier records of an attached topic. The logs of its partitions begin at Evictable.
func (d *decision) attach(t RestoredTopic) {
	for i, x := range t.Attach {
		tier := &meta.Tier{ID: kafka.TopicIDPartition{TopicID: t.SourceID, Partition: kafka.PartitionIndex(i)},
			Start: x.Attachment.Start}
		if !x.isEmpty() {
			tier.Attached = x.Attachment
			x.markUnread(tier)
		}
		tier.Evictable = x.End
		d.emit(tier)
	}
}

// AttachRecovered is the command that ends the wait of tiered partitions after `cluster recover`. The lost controllers
// may have let replicas evict up to the ends of the newest restore point, so Evictable rises to those ends.
type AttachRecovered struct {
	Claim
	Partitions []RecoveredPartition `json:"Partitions"`
}

// RecoveredPartition is a partition as the newest restore point has it. Stored is zero if the point has no tiered
// records of the partition, or if the operator has given them up.
type RecoveredPartition struct {
	ID     kafka.TopicIDPartition `json:"ID"`
	Stored StoredRecords          `json:"Stored"`
}

func (c AttachRecovered) decide(d *decision) (Reply, error) {
	if a := d.image.Archive(); a == nil || a.IsOwned() || ClaimOf(a) != c.Claim {
		return Reply{}, refuse(kafka.ErrPolicyViolation, "this cluster was not recovered with archive %s", clip(c.Archive))
	}
	if len(c.Partitions) > ArchiveStep {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "%d recovered partitions at once, at most %d", len(c.Partitions), ArchiveStep)
	}
	seen := map[kafka.TopicIDPartition]bool{}
	for _, x := range c.Partitions {
		p, exists := d.image.Partition(x.ID)
		if !exists || seen[x.ID] || !d.image.Tier(x.ID).IsRecovered() || !x.Stored.isWellFormed() {
			continue
		}
		seen[x.ID] = true
		change := changeOf(p.PartitionRecord)
		change.Fields, change.Leader, change.LeaderEpoch = meta.SetLeader, p.Leader, p.LeaderEpoch+1
		d.emit(recoveredTier(d.image, x), change)
	}
	return Reply{}, nil
}

// recoveredTier returns the record of a recovered partition. If the metadata knows the restore point, the cluster's own
// manifest is at least as new as the point's, and stays in use.
func recoveredTier(image *meta.Image, x RecoveredPartition) *meta.Tier {
	t, a, m := new(*image.Tier(x.ID)), x.Stored.Attachment, image.Manifest(x.ID)
	t.Recovered = false
	known := image.Point(a.Origin.Point.Number)
	switch {
	case x.Stored.isEmpty() || x.Stored.End < t.Evictable:
		return t
	case m == nil || known == nil || known.ID != a.Origin.Point:
		t.Attached = a
	case m.Break > a.Version || m.End < x.Stored.End: // The point's last records were replaced, and so were never evicted.
		return t
	default:
		a.Start = max(a.Start, m.Start)
	}
	x.Stored.markUnread(t)
	t.Start = max(t.Start, a.Start)
	t.Evictable = max(t.Start, x.Stored.End)
	return t
}
