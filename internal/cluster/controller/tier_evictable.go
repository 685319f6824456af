package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// A partition stops evicting when the store has this much of it. The sweep cannot list a directory with more than
// objects.ListMax entries, and the directory also has the objects of earlier restore points.
const (
	TierBytesMax  = 8 << 40
	TierChunksMax = 500_000
)

// RaiseEvictable is the command that lets replicas evict the records of a restore point that was read back. A
// partition whose present manifest does not continue the point's manifest is skipped without an error.
type RaiseEvictable struct {
	Claim
	Point      meta.PointID      `json:"Point"`
	Partitions []VerifiedOffsets `json:"Partitions"`
}

// VerifiedOffsets says that the offsets [From, To) of a partition's manifest with the version Version were read back.
type VerifiedOffsets struct {
	ID      kafka.TopicIDPartition `json:"ID"`
	Version int64                  `json:"Version"`
	From    kafka.Offset           `json:"From"`
	To      kafka.Offset           `json:"To"`
}

func (c RaiseEvictable) decide(d *decision) (Reply, error) {
	if _, err := d.ownedArchive(c.Claim, len(c.Partitions)); err != nil {
		return Reply{}, err
	}
	if p := d.image.Point(c.Point.Number); p == nil || p.ID != c.Point || p.Read == 0 {
		return Reply{}, refuse(kafka.ErrPolicyViolation, "point %s has not been read back", c.Point)
	}
	seen := map[kafka.TopicIDPartition]bool{}
	for _, x := range c.Partitions {
		if seen[x.ID] || RaiseBlocker(d.image, d.settings(), x.ID).Blocks() || !c.isContinued(d.image, x) {
			continue
		}
		old := d.image.Tier(x.ID)
		next := *old
		// Until the first raise, clients see the local log start if that is higher. The records below must not return.
		if !old.MayHaveEvicted() {
			next.Start = max(old.Start, x.From, d.image.Manifest(x.ID).Start)
		}
		if next.Evictable, next.Unread, next.UnreadFrom = max(old.Evictable, x.To, next.Start), false, 0; next != *old {
			seen[x.ID] = true
			d.emit(&next)
		}
	}
	return Reply{}, nil
}

// isContinued reports whether the objects that were read back are intact, and are still the objects that the
// partition's manifest lists for those offsets.
func (c RaiseEvictable) isContinued(image *meta.Image, x VerifiedOffsets) bool {
	tier, m := image.Tier(x.ID), image.Manifest(x.ID)
	isInPoint := func(f *meta.DamagedObject) bool { return f.MayBeListedBy(c.Point) }
	return tier.Rewritten <= x.Version && x.Version <= m.Version && x.From <= x.To && x.To <= m.End &&
		(!tier.MayHaveEvicted() || x.From <= tier.Evictable) && !slices.ContainsFunc(image.DamagedObjectsOf(x.ID), isInPoint)
}

// BlockerCause classifies what the eviction of a partition waits for.
type BlockerCause uint8

// The causes of a Blocker.
const (
	// NeedsOperator means that eviction waits until an operator changes a setting or resolves a problem.
	NeedsOperator BlockerCause = iota + 1
	// NothingUploaded means that the archive has no records of the partition, which may be empty.
	NothingUploaded
	// AwaitsStore means that eviction continues by itself after an upload or a read-back.
	AwaitsStore
	// AwaitsCheck means that the next retention check evicts or rolls a segment.
	AwaitsCheck
)

// Blocker says why a partition does not evict. Code examines Cause, and users read Text. The zero value blocks nothing.
type Blocker struct {
	Cause BlockerCause
	Text  string
}

// Blocks reports whether there is a reason not to evict.
func (b Blocker) Blocks() bool { return b.Cause != 0 }

// RaiseBlocker returns the reason why reading back a restore point would not raise the partition's Evictable offset.
// `settings` are the effective broker settings.
func RaiseBlocker(image *meta.Image, settings *config.Broker, id kafka.TopicIDPartition) Blocker {
	tier, m := image.Tier(id), image.Manifest(id)
	if tier == nil {
		return Blocker{NeedsOperator, "the partition is not tiered"}
	}
	t := image.TopicByID(id.TopicID)
	p, _ := image.Partition(id) // A partition with a record exists.
	// A tail that was set aside does not stop eviction, because a crash of all brokers is enough to cause that entry, and
	// the disks would fill. Eviction cannot harm such records: they are in holdfast.kept, and no restore point expires
	// while the entry is open.
	paused := deletionBlocker(image, settings, image.HasOpenProvenLoss())
	switch tiering := policy.TieringSwitches(t); {
	case t.Deleted != nil:
		return Blocker{NeedsOperator, "the topic is deleted"}
	case !tiering.Enabled:
		return Blocker{NeedsOperator, "tiering is switched off (" + config.RemoteStorageKey + "=false)"}
	case tiering.CopyDisabled:
		return Blocker{NeedsOperator, "eviction is switched off (" + config.RemoteCopyDisableKey + "=true)"}
	case image.Archive() == nil:
		return Blocker{NeedsOperator, "the cluster has no archive; run `holdfast archive init`"}
	case paused != "":
		return Blocker{NeedsOperator, paused}
	case image.Archive().Hazard != "":
		return Blocker{NeedsOperator, image.Archive().Hazard}
	case tier.IsAttached():
		return Blocker{NeedsOperator, "the partition's history is read from another cluster's restore point; see `holdfast archive claim`"}
	case m == nil || m.State == meta.Excluded || m.Size == 0:
		return Blocker{NothingUploaded, "no records of the partition are uploaded yet"}
	case m.State != meta.Following || image.DamagedObject(meta.DamageOverflow) != nil || len(image.LostObjectsOf(id)) > 0:
		return Blocker{NeedsOperator, "the backup has damaged objects; see `holdfast archive status`"}
	case p.Forced.LostAt() > m.Epoch:
		return Blocker{AwaitsStore, "the partition has not been uploaded since its forced recovery"}
	case m.OldestAge == 0:
		return Blocker{AwaitsStore, "the partition has to be uploaded again, because its backup lacks the ages of the records"}
	case TierFill(m) >= 1:
		return Blocker{NeedsOperator,
			"the store has 8 TiB or 500,000 chunks of the partition, which is the limit; lower the topic's retention, or add partitions"}
	}
	return Blocker{}
}

// EvictionBlocker returns the reason why the partition's replicas may not evict records now. Without a reason, they may
// evict below meta.Tier.Evictable. `settings` are the effective broker settings.
func EvictionBlocker(image *meta.Image, settings *config.Broker, id kafka.TopicIDPartition) Blocker {
	why := RaiseBlocker(image, settings, id)
	if !why.Blocks() && image.Tier(id).Unread {
		return Blocker{AwaitsStore, "the partition's newly uploaded objects wait for the next restore point to be read back"}
	}
	return why
}

// TierFill returns which share of the limit of a tiered partition the manifest has used. Eviction stops at 1.
func TierFill(m *meta.Manifest) float64 {
	return max(float64(m.Bytes)/TierBytesMax, float64(m.Chunks)/TierChunksMax)
}

// newTier returns the first record of a partition. Whether earlier manifest versions replaced objects is unknown, so
// only the present version and later versions can raise Evictable.
func newTier(image *meta.Image, id kafka.TopicIDPartition) meta.Tier {
	tier := meta.Tier{ID: id}
	if m := image.Manifest(id); m != nil {
		tier.Rewritten = m.Version
	}
	return tier
}

// suitsTier reports whether the ages in an offered manifest are valid, and whether the manifest lists
// every offset that the partition's replicas may have evicted. A leader that has not seen the first raise of Evictable
// may offer a whole new upload, which is refused because it replaces the objects that were read back.
func (d *decision) suitsTier(m *meta.Manifest) bool {
	isDated := m.OldestAge > 0 && m.Chunks >= 0
	if !isDated && (m.OldestAge != 0 || m.Chunks != 0) {
		return false
	}
	tier := d.image.Tier(m.ID)
	if !tier.MayHaveEvicted() || tier.IsAttached() {
		return true
	}
	return m.State == meta.Following && m.Whole != m.Version && m.Start <= tier.Start && m.End >= tier.Evictable
}

// noteRewrite stops the eviction of a tiered partition if its new manifest `m` may have replaced objects of the
// manifest `old`, which may be nil. Nobody has read the replacements yet.
func (d *decision) noteRewrite(old, m *meta.Manifest) {
	tier := d.image.Tier(m.ID)
	if tier != nil && (old == nil || old.State != meta.Following || m.Whole != old.Whole || m.Break != old.Break) {
		next := *tier
		next.Rewritten, next.Unread, next.UnreadFrom = m.Version, true, 0
		d.emit(&next)
	}
}
