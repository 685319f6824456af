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
	// Attached is set while the records below Evictable are read from a restore point of an archive that this cluster
	// does not own. Otherwise the partition's Manifest record lists them.
	Attached Attachment `json:"Attached,omitzero"`
	// Ended removes the partition's record.
	Ended bool `json:"Ended,omitzero"`
}

// Attachment names a partition's manifest object in a restore point. The zero value means no attachment.
type Attachment struct {
	Origin  Origin `json:"Origin"`
	Version int64  `json:"Version"`
	Random  uint64 `json:"Random"`
	Size    int    `json:"Size"`
	Sum     uint32 `json:"Sum"`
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
	dst = bin.AppendBool(appendNaturals(dst, t.Rewritten), t.Unread)
	dst = bin.AppendBool(bin.AppendBool(dst, t.Ended), t.IsAttached())
	if !t.IsAttached() {
		return dst
	}
	a := t.Attached
	dst = a.Origin.Point.append(bin.AppendString(bin.AppendString(dst, a.Origin.Store, true), a.Origin.Archive, true))
	return appendNaturals(bin.AppendUvarlong(appendNaturals(dst, a.Version), a.Random), int64(a.Size), int64(a.Sum))
}

func decodeTier(r *bin.Reader) *Tier {
	t := &Tier{ID: decodePartitionID(r), Start: kafka.Offset(natural(r)), Evictable: kafka.Offset(natural(r)),
		Rewritten: natural(r), Unread: flag(r), Ended: flag(r)}
	isAttached := flag(r)
	if isAttached {
		t.Attached = Attachment{Origin: Origin{Store: text(r, textMax), Archive: text(r, textMax), Point: decodePointID(r)},
			Version: natural(r), Random: r.Uvarlong(), Size: int(bounded(r, math.MaxInt32)), Sum: r.Uvarint()}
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

func (a *applier) applyTier(r *Tier) error {
	if t := a.topic(r.ID.TopicID); t == nil || int(r.ID.Partition) >= len(t.Partitions) {
		return fmt.Errorf("partition %d of topic %s: %w", r.ID.Partition, r.ID.TopicID, errUnknown)
	}
	if r.Ended {
		a.setTier(r.ID, nil)
	} else {
		a.setTier(r.ID, r)
	}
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
	for t := range i.Tiers() {
		out = append(out, t)
	}
	return out
}
