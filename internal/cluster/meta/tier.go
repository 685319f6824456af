package meta

import (
	"fmt"
	"iter"
	"math"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// Tier is the metadata record of a tiered partition. It replaces the partition's previous Tier record. Unlike a
// Manifest record, it outlives a change of the archive's generation.
type Tier struct {
	ID kafka.TopicIDPartition `json:"ID"`
	// Start is the log start offset that clients see. It only rises.
	Start kafka.Offset `json:"Start"`
	// Evictable is the offset below which replicas may delete their local records, because the offsets
	// [Start, Evictable) were read back from the store. It only rises, and is never below Start.
	Evictable kafka.Offset `json:"Evictable"`
	// Rewritten is the last manifest version that replaced listed objects, by a repair or a new upload. Reading back an
	// earlier version proves nothing about the present objects. Unread is true from that version on, until a restore
	// point with that version or a later version was read back.
	Rewritten int64 `json:"Rewritten,omitzero"`
	Unread    bool  `json:"Unread,omitzero"`
	// UnreadFrom is the offset below which no object is unread. It is 0 unless an attached restore point has set Unread.
	UnreadFrom kafka.Offset `json:"UnreadFrom,omitzero"`
	// Attached is set while the records below Evictable are read from a restore point of an archive that this cluster
	// does not own. Otherwise the partition's Manifest record lists them.
	Attached Attachment `json:"Attached,omitzero"`
	// Recovered is set by `cluster recover`, because the lost controllers may have raised Evictable further. No broker
	// leads the partition until the controller has compared the record with the newest restore point.
	Recovered bool `json:"Recovered,omitzero"`
	// Ended removes the partition's record, and notes the topic's id for Image.MayHaveHadTopic. In a snapshot, the topic
	// need not exist.
	Ended bool `json:"Ended,omitzero"`
}

// Attachment names a partition's manifest object in a restore point. The zero value means no attachment.
type Attachment struct {
	Origin  Origin `json:"Origin"`
	Version int64  `json:"Version"`
	Random  uint64 `json:"Random"`
	Size    int    `json:"Size"`
	Sum     uint32 `json:"Sum"`
	// The remaining fields are those of the Manifest record that a claim of the archive makes from the attachment.
	Start     kafka.Offset    `json:"Start"`
	Bytes     int64           `json:"Bytes"`
	Break     int64           `json:"Break"`
	Kept      kafka.Offset    `json:"Kept"`
	OldestAge kafka.Timestamp `json:"OldestAge"`
}

// IsRecovered reports whether the partition waits for the newest restore point after `cluster recover`. t may be nil.
func (t *Tier) IsRecovered() bool { return t != nil && t.Recovered }

// EvictedManifest returns the manifest that lists the partition's evicted records, whether attached or the cluster's
// own. The result is nil if no records may have been evicted.
func (i *Image) EvictedManifest(id kafka.TopicIDPartition) *Manifest {
	t := i.Tier(id)
	switch {
	case !t.MayHaveEvicted():
		return nil
	case !t.IsAttached():
		return i.Manifest(id)
	}
	a := t.Attached
	return &Manifest{ID: id, Version: a.Version, Random: a.Random, Size: a.Size, Sum: a.Sum, State: Following, Start: a.Start,
		End: t.Evictable, Bytes: a.Bytes, Break: a.Break, Kept: a.Kept, OldestAge: a.OldestAge}
}

// OwnEpochsFrom returns the offset from which a partition's stored records have this cluster's leader epochs. That is 0 unless
// a restore has attached the topic: it then keeps its id, and the records of the restore point keep their epochs, also after
// a claim of the archive.
func (i *Image) OwnEpochsFrom(id kafka.TopicIDPartition) kafka.Offset {
	t := i.TopicByID(id.TopicID)
	if t == nil || t.Mirror == nil || t.Mirror.SourceID != t.ID {
		return 0
	}
	if n := len(t.Mirror.Ends); n > 0 && int(id.Partition) >= n { // The partition was added after the restore.
		return 0
	}
	if end := t.Mirror.End(id.Partition); end != kafka.NoOffset {
		return end
	}
	return math.MaxInt64 // The restore has not recorded its end.
}

// IsAttached reports whether the partition's history is read from another cluster's restore point. t may be nil.
func (t *Tier) IsAttached() bool { return t != nil && t.Attached != Attachment{} }

// MayHaveEvicted reports whether the store may have the only copy of some records. t may be nil.
func (t *Tier) MayHaveEvicted() bool { return t != nil && t.Evictable > t.Start }

// Kind implements Record.
func (*Tier) Kind() Kind { return KindTier }

func (*Tier) version() uint8 { return 1 }

func (t *Tier) body(dst []byte) []byte {
	dst = appendNaturals(bin.AppendUUID(dst, t.ID.TopicID), int64(t.ID.Partition), int64(t.Start), int64(t.Evictable))
	dst = appendNaturals(bin.AppendBool(appendNaturals(dst, t.Rewritten), t.Unread), int64(t.UnreadFrom))
	dst = bin.AppendBool(bin.AppendBool(bin.AppendBool(dst, t.Ended), t.Recovered), t.IsAttached())
	if !t.IsAttached() {
		return dst
	}
	a := t.Attached
	dst = a.Origin.Point.append(bin.AppendString(bin.AppendString(dst, a.Origin.Store, true), a.Origin.Archive, true))
	dst = appendNaturals(bin.AppendUvarlong(appendNaturals(dst, a.Version), a.Random), int64(a.Size), int64(a.Sum))
	return bin.AppendVarlong(appendNaturals(dst, int64(a.Start), a.Bytes, a.Break, int64(a.Kept)), int64(a.OldestAge))
}

func decodeTier(_ uint8, r *bin.Reader) *Tier {
	t := &Tier{ID: decodePartitionID(r), Start: kafka.Offset(natural(r)), Evictable: kafka.Offset(natural(r)),
		Rewritten: natural(r), Unread: flag(r), UnreadFrom: kafka.Offset(natural(r)), Ended: flag(r), Recovered: flag(r)}
	isAttached := flag(r)
	if isAttached {
		t.Attached = Attachment{Origin: Origin{Store: text(r, textMax), Archive: text(r, textMax), Point: decodePointID(r)},
			Version: natural(r), Random: r.Uvarlong(), Size: int(bounded(r, math.MaxInt32)), Sum: r.Uvarint(),
			Start: kafka.Offset(natural(r)), Bytes: natural(r), Break: natural(r), Kept: kafka.Offset(natural(r)), OldestAge: timestamp(r)}
	}
	if r.OK() && (t.Evictable < t.Start || isAttached != t.IsAttached()) {
		r.Fail(errValue)
	}
	return t
}

// Tier returns the record of a tiered partition, or nil.
func (i *Image) Tier(id kafka.TopicIDPartition) *Tier {
	t, _ := ordered.Get(i.tiers, id)
	return t
}

// Tiers iterates over the records of all tiered partitions, in the order of topic id and partition index.
func (i *Image) Tiers() iter.Seq[*Tier] { return ordered.Values(i.tiers) }

// TierCount returns the number of tiered partitions.
func (i *Image) TierCount() int { return i.tiers.Len() }

// UsedIDsMax is how many ids of former topics the metadata remembers.
const UsedIDsMax = 100_000

// MayHaveHadTopic reports whether the cluster has a topic with this id, or has had one that a restore point may list as
// tiered. No new topic may get such an id: brokers delete the logs of a purged topic by its id, and do so again when
// they replay the metadata at a start. The result is always true once UsedIDsMax ids are remembered.
func (i *Image) MayHaveHadTopic(id kafka.TopicID) bool {
	_, wasUsed := ordered.Get(i.usedIDs, id)
	return wasUsed || i.TopicByID(id) != nil || i.usedIDs.Len() >= UsedIDsMax
}

func (a *applier) noteUsedID(id kafka.TopicID) {
	if _, isNoted := ordered.Get(a.next.usedIDs, id); !isNoted && a.next.usedIDs.Len() < UsedIDsMax {
		a.next.usedIDs = ordered.Set(a.next.usedIDs, id, &Tier{ID: kafka.TopicIDPartition{TopicID: id}, Ended: true})
	}
}

func (a *applier) applyTier(r *Tier) error {
	if r.Ended {
		a.noteUsedID(r.ID.TopicID)
		a.setTier(r.ID, nil)
		return nil
	}
	if t := a.topic(r.ID.TopicID); t == nil || int(r.ID.Partition) >= len(t.Partitions) {
		return fmt.Errorf("partition %d of topic %s: %w", r.ID.Partition, r.ID.TopicID, errUnknown)
	}
	a.setTier(r.ID, r)
	return nil
}

// setTier queues a change, which is applied at the end of the metadata entry because one entry may hold thousands.
// A nil t removes the record.
func (a *applier) setTier(id kafka.TopicIDPartition, t *Tier) {
	if a.tiers == nil {
		a.tiers = map[kafka.TopicIDPartition]*Tier{}
	}
	a.tiers[id] = t
}

func (a *applier) finishTiers() {
	changes := make([]ordered.Change[kafka.TopicIDPartition, *Tier], 0, len(a.tiers))
	for id, t := range a.tiers {
		changes = append(changes, ordered.Change[kafka.TopicIDPartition, *Tier]{Key: id, Value: t, Gone: t == nil})
	}
	a.next.tiers = ordered.With(a.next.tiers, changes)
}

func (i *Image) appendTiers(out []Record) []Record {
	for t := range ordered.Values(i.usedIDs) { // These come first, because each would remove a record of partition 0.
		out = append(out, t)
	}
	for t := range i.Tiers() {
		out = append(out, t)
	}
	return out
}
