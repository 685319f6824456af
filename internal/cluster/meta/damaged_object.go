package meta

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// DamageKey identifies a damaged object in the archive. ID is zero if the object is a restore point.
type DamageKey struct {
	ID   kafka.TopicIDPartition `json:"ID"`
	Name string                 `json:"Name"`
}

// DamageOverflow is the key of the single record that represents all damaged objects beyond the limit on individual
// records.
var DamageOverflow = DamageKey{Name: "further"}

// IsPoint reports whether the key identifies the object of a restore point.
func (k DamageKey) IsPoint() bool { return k.ID.TopicID.IsZero() && k != DamageOverflow }

// Compare orders keys by partition and then by object name.
func (k DamageKey) Compare(o DamageKey) int {
	return cmp.Or(comparePartitions(k.ID, o.ID), strings.Compare(k.Name, o.Name))
}

// Trace says how precisely it is known which restore points list a damaged object. The numeric values are stored on
// disk.
type Trace uint8

// In every trace state, the restore points numbered [DamagedObject.First, DamagedObject.Until) are known to list
// the damaged object.
const (
	Untraced  Trace = 1 // Any other restore point may also list the object.
	OpenEnded Trace = 2 // Any later restore point may also list the object.
	Bounded   Trace = 3 // No other restore point lists the object.
)

// DamagedObject is the metadata record of an archive object that was found missing or corrupt. It replaces the
// record with the same key.
type DamagedObject struct {
	DamageKey
	Topic string `json:"Topic"` // Topic is the topic's name at the time.
	// Size, Sum, From, To and Blocks are copied from the listing that refers to the object, so that the object can
	// be checked again.
	Size   int          `json:"Size"`
	Sum    uint32       `json:"Sum"`
	From   kafka.Offset `json:"From"`
	To     kafka.Offset `json:"To"`
	Blocks int          `json:"Blocks"`

	Cause string          `json:"Cause"`
	Text  string          `json:"Text"`
	Found kafka.Timestamp `json:"Found"`
	// Version is the version of the partition's manifest when the damage was found.
	Version int64 `json:"Version"`
	// In is the restore point in which the damage was found. If it was found through the current manifest, In has
	// the number of the next restore point.
	In    PointID `json:"In"`
	Trace Trace   `json:"Trace"`
	First int64   `json:"First"`
	Until int64   `json:"Until"` // First and Until are restore point numbers in the generation of In.

	// Loss is set while a tiered partition's manifest lists the object, and the leader's log cannot replace it. It is the
	// number of the entry in the loss ledger. GivenUp is an operator's decision to go on without the object's records,
	// or zero. Both require LevelTiering.
	Loss    int64       `json:"Loss,omitzero"`
	GivenUp Attribution `json:"-"`
}

// IsGivenUp reports whether an operator has decided to go on without the object's records.
func (f *DamagedObject) IsGivenUp() bool { return f.GivenUp != Attribution{} }

// OffsetsIn returns the offsets of a tiered partition that the damaged object makes unreadable in the store. For a
// manifest, these are all offsets that may be evicted.
func (f *DamagedObject) OffsetsIn(t *Tier) (from, to kafka.Offset) {
	if f.IsManifest() {
		return t.Start, t.Evictable
	}
	return max(f.From, t.Start), f.To
}

// IsLost reports whether the damaged object has the only copy of records that clients may still ask for.
func (i *Image) IsLost(f *DamagedObject) bool {
	if f.Loss == 0 || !i.Tier(f.ID).MayHaveEvicted() {
		return false
	}
	from, to := f.OffsetsIn(i.Tier(f.ID))
	return from < to
}

// LostObjectsOf returns the partition's damaged objects for which IsLost is true.
func (i *Image) LostObjectsOf(id kafka.TopicIDPartition) []*DamagedObject {
	return slices.DeleteFunc(i.DamagedObjectsOf(id), func(f *DamagedObject) bool { return !i.IsLost(f) })
}

// IsChunk reports whether the object holds record batches, as opposed to a list of other objects.
func (f *DamagedObject) IsChunk() bool { return f.Blocks > 0 }

// IsManifest reports whether the damaged object is a partition's manifest.
func (f *DamagedObject) IsManifest() bool { return !f.ID.TopicID.IsZero() && f.To == 0 }

// IsListedBy reports whether the restore point is known to list the damaged object.
func (f *DamagedObject) IsListedBy(id PointID) bool {
	return f.DamageKey != DamageOverflow && id.Generation == f.In.Generation && f.First <= id.Number && id.Number < f.Until
}

// MayBeListedBy reports whether the restore point lists or might list the damaged object.
func (f *DamagedObject) MayBeListedBy(id PointID) bool {
	first, until := f.suspectPoints()
	return id.Generation == f.In.Generation && first <= id.Number && id.Number < until
}

func (f *DamagedObject) suspectPoints() (first, until int64) {
	const never = 1<<63 - 1
	switch f.Trace {
	case Untraced:
		return 0, never
	case OpenEnded:
		return f.First, never
	}
	return f.First, f.Until
}

// RemoveDamage is the metadata record that removes a DamagedObject, because the object is readable again or no
// retained restore point lists it.
type RemoveDamage struct{ DamageKey }

// DamagedObjects iterates over all damaged archive objects in key order.
func (i *Image) DamagedObjects() iter.Seq[*DamagedObject] { return ordered.Values(i.backups.damaged) }

// DamagedObject returns the record for the key, or nil if the object is not known to be damaged.
func (i *Image) DamagedObject(key DamageKey) *DamagedObject {
	f, _ := ordered.Get(i.backups.damaged, key)
	return f
}

// DamagedObjectsOf returns the damaged archive objects of a partition. With a zero id, it returns the damaged
// objects of restore points, and the DamageOverflow record if there is one.
func (i *Image) DamagedObjectsOf(id kafka.TopicIDPartition) (all []*DamagedObject) {
	for key, f := range ordered.From(i.backups.damaged, DamageKey{ID: id}) {
		if key.ID != id {
			break
		}
		all = append(all, f)
	}
	return all
}

// UnreadablePoint returns the number of the newest retained restore point whose own object is damaged, or 0 if
// there is none.
func (i *Image) UnreadablePoint() (number int64) {
	for _, f := range i.DamagedObjectsOf(kafka.TopicIDPartition{}) {
		if f.IsPoint() && f.In.Generation == i.Archive().Generation && i.Archive().Keeps(f.In) {
			number = max(number, f.In.Number)
		}
	}
	return number
}

// HasExpired reports whether the restore point is older than the oldest retained point. A point of a later
// generation has not expired.
func (a *Archive) HasExpired(id PointID) bool { return !a.Keeps(id) && id.Generation <= a.Generation }

// Keeps reports whether the archive still retains the restore point.
func (a *Archive) Keeps(id PointID) bool {
	return a.Horizon == 0 || id.Generation == a.Generation && id.Number >= a.Horizon
}
