package cutover

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// DifferenceKind says how a mirror and its source differ at an offset.
type DifferenceKind string

// These are the values of DifferenceKind. The last three apply only to compacted topics.
const (
	OtherRecord DifferenceKind = "other-record"
	OnlyHere    DifferenceKind = "only-here"
	OnlyThere   DifferenceKind = "only-at-source"
	DeletedKey  DifferenceKind = "deleted-key"
	MissingKey  DifferenceKind = "missing-key"
	OtherValue  DifferenceKind = "other-value"
)

var kindTexts = map[DifferenceKind]string{
	OtherRecord: "the source has another record",
	OnlyHere:    "the source lacks this record",
	OnlyThere:   "the copy lacks this record",
	DeletedKey:  "the key of this record is deleted at the source",
	MissingKey:  "the copy lacks the key of this record",
	OtherValue:  "the key of this record has another newest value at the source",
}

// Difference is one record or key in which a mirror differs from its source.
type Difference struct {
	Offset kafka.Offset   `json:"offset"`
	Kind   DifferenceKind `json:"kind"`
}

// String describes the difference in one line.
func (d Difference) String() string { return fmt.Sprintf("offset %d: %s", d.Offset, kindTexts[d.Kind]) }

// Removal is an offset range that was not compared, because only one of the two clusters has deleted it.
type Removal struct {
	From     kafka.Offset `json:"from"`
	To       kafka.Offset `json:"to"`
	AtSource bool         `json:"at_source"` // true if the source deleted the offsets, false if this cluster did
}

// Comparison is the result of comparing one mirror partition with the source.
type Comparison struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Compacted bool                 `json:"compacted,omitzero"`
	// To is the offset below which the partition was compared. Records counts the records that are equal in both
	// clusters. Keys counts the keys that have the same latest value in both.
	To          kafka.Offset `json:"to"`
	Records     int64        `json:"records"`
	Keys        int64        `json:"keys,omitzero"`
	Differences int64        `json:"differences"`
	First       []Difference `json:"first_differences,omitzero"`
	Removed     []Removal    `json:"removed,omitzero"`
	// Unfinished is the reason why not all offsets were compared, or nil.
	Unfinished *mirrorsource.Error `json:"unfinished,omitzero"`
}

// differencesShown is the maximum length of Comparison.First.
const differencesShown = 5

func (c *Comparison) differs(offset kafka.Offset, kind DifferenceKind) {
	c.Differences++
	if len(c.First) == differencesShown && offset >= c.First[differencesShown-1].Offset {
		return
	}
	c.First = append(c.First, Difference{offset, kind})
	slices.SortFunc(c.First, func(a, b Difference) int { return cmp.Compare(a.Offset, b.Offset) })
	c.First = c.First[:min(len(c.First), differencesShown)]
}

// removed records an offset range that one cluster has deleted. It merges the ranges per cluster, so that the list
// stays short even if retention runs ahead of the comparison.
func (c *Comparison) removed(r Removal) {
	i := slices.IndexFunc(c.Removed, func(x Removal) bool { return x.AtSource == r.AtSource })
	switch {
	case r.From >= r.To:
	case i < 0:
		c.Removed = append(c.Removed, r)
	default:
		c.Removed[i].From, c.Removed[i].To = min(c.Removed[i].From, r.From), max(c.Removed[i].To, r.To)
	}
}

// comparisonPass is the state of one pass over a partition. A compacted partition takes as many passes as are
// needed to keep its key table within the memory limit.
type comparisonPass struct {
	into *Comparison
	keys *keyTable // nil unless the partition is compared key by key (compacted topics)
	// isRepeated is true if an earlier pass has already counted the records.
	isRepeated bool
	// isWhole is true while the topic is a mirror, which deletes nothing that the source has. A source key below
	// the mirror's log start offset then counts as missing.
	isWhole bool
	floor   kafka.Offset // offsets below this are not compared
}

// compareDigests compares the digests that both clusters returned from the offset `from` on, and returns the offset
// at which to continue. The result equals `from` if one cluster returned nothing.
func (t *comparisonPass) compareDigests(from kafka.Offset, here, there mirror.DigestRange) kafka.Offset {
	if t.keys != nil && t.isWhole {
		here.From = min(here.From, there.From)
	}
	if start := max(here.From, there.From); start > from {
		t.floor = start
		t.into.removed(Removal{From: min(here.From, there.From), To: min(start, t.into.To), AtSource: there.From > here.From})
	}
	for x, y := range mirror.Pairs(here, there) {
		if t.keys != nil {
			t.keys.note(x, y)
		}
		switch {
		case t.isRepeated:
		case x != nil && y != nil && x.Sum == y.Sum:
			t.into.Records++
		case x != nil && y != nil:
			t.into.differs(x.Offset, OtherRecord)
		// A record that only one cluster has is no difference, because each cluster compacts at its own pace.
		case t.keys != nil:
		case x != nil:
			t.into.differs(x.Offset, OnlyHere)
		default:
			t.into.differs(y.Offset, OnlyThere)
		}
	}
	return max(from, here.From, there.From, min(here.To, there.To))
}

// keyTable holds the offsets of the latest values of the keys whose hashes lie in [first, last]. Offsets are
// enough, because the pass has already reported any offset at which the records differ.
type keyTable struct {
	first, last uint64
	most        int
	newest      map[uint64]newest
}

// newest holds the offset of a key's latest value locally (here) and at the source (there). NoOffset means that the
// key has no value in that cluster.
type newest struct{ here, there kafka.Offset }

func newKeyTable(first uint64, most int) *keyTable {
	return &keyTable{first: first, last: math.MaxUint64, most: most, newest: map[uint64]newest{}}
}

func valueAt(d *mirror.Digest) kafka.Offset {
	if d.Tombstone {
		return kafka.NoOffset
	}
	return d.Offset
}

func (k *keyTable) note(here, there *mirror.Digest) {
	if here != nil {
		k.update(here.Key, func(n *newest) { n.here = valueAt(here) })
	}
	if there != nil {
		k.update(there.Key, func(n *newest) { n.there = valueAt(there) })
	}
}

func (k *keyTable) update(key uint64, change func(*newest)) {
	if key < k.first || key > k.last {
		return
	}
	n, known := k.newest[key]
	if !known {
		n = newest{kafka.NoOffset, kafka.NoOffset}
	}
	change(&n)
	k.newest[key] = n
	for len(k.newest) > k.most {
		k.narrow()
	}
}

// narrow shrinks the table by leaving the upper quarter of its hash range to a later pass.
func (k *keyTable) narrow() {
	k.last -= (k.last-k.first)/4 + 1
	for key := range k.newest {
		if key > k.last {
			delete(k.newest, key)
		}
	}
}

// dropEqualKeys counts and removes the keys whose latest values are equal in both clusters, and reports whether any
// keys remain.
func (t *comparisonPass) dropEqualKeys() (suspects bool) {
	for key, n := range t.keys.newest {
		switch {
		// The key is deleted in both clusters, or its values lie in offsets that one cluster has removed meanwhile.
		case max(n.here, n.there) < t.floor:
			delete(t.keys.newest, key)
		case n.here == n.there:
			t.into.Keys++
			delete(t.keys.newest, key)
		}
	}
	return len(t.keys.newest) > 0
}

// dropRewritten removes the keys that were written again after the compared range, because compaction may have
// removed their values inside that range.
func (k *keyTable) dropRewritten(later mirror.DigestRange) {
	for _, d := range later.Records {
		delete(k.newest, d.Key)
	}
}

// reportKeys records a difference for each key that remains in the key table.
func (t *comparisonPass) reportKeys() {
	for _, n := range t.keys.newest {
		switch {
		case n.there == kafka.NoOffset:
			t.into.differs(n.here, DeletedKey)
		case n.here == kafka.NoOffset:
			t.into.differs(n.there, MissingKey)
		default:
			t.into.differs(n.here, OtherValue)
		}
	}
}
