package cutover

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// Kind says how two sides differ at an offset.
type Kind string

// The kinds. The last three are of compacted topics.
const (
	OtherRecord Kind = "other-record"
	OnlyHere    Kind = "only-here"
	OnlyThere   Kind = "only-at-source"
	DeletedKey  Kind = "deleted-key"
	MissingKey  Kind = "missing-key"
	OtherValue  Kind = "other-value"
)

var kindTexts = map[Kind]string{
	OtherRecord: "the source has another record",
	OnlyHere:    "the source lacks this record",
	OnlyThere:   "the copy lacks this record",
	DeletedKey:  "the key of this record is deleted at the source",
	MissingKey:  "the copy lacks the key of this record",
	OtherValue:  "the key of this record has another newest value at the source",
}

// Difference is one record or key.
type Difference struct {
	Offset kafka.Offset `json:"offset"`
	Kind   Kind         `json:"kind"`
}

// String is one line.
func (d Difference) String() string { return fmt.Sprintf("offset %d: %s", d.Offset, kindTexts[d.Kind]) }

// Removal is offsets that were not compared, because one side has deleted them and the other has not.
type Removal struct {
	From     kafka.Offset `json:"from"`
	To       kafka.Offset `json:"to"`
	AtSource bool         `json:"at_source"` // or here
}

// Comparison is the result for one partition.
type Comparison struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Compacted bool                 `json:"compacted,omitzero"`
	// To is the offset below which it was compared. Records counts those that both sides have, and Keys those with a value.
	To          kafka.Offset `json:"to"`
	Records     int64        `json:"records"`
	Keys        int64        `json:"keys,omitzero"`
	Differences int64        `json:"differences"`
	First       []Difference `json:"first_differences,omitzero"`
	Removed     []Removal    `json:"removed,omitzero"`
	// Unfinished says why not all offsets were compared.
	Unfinished *source.Error `json:"unfinished,omitzero"`
}

// differencesShown bounds Comparison.First.
const differencesShown = 5

func (c *Comparison) differs(offset kafka.Offset, kind Kind) {
	c.Differences++
	if len(c.First) == differencesShown && offset >= c.First[differencesShown-1].Offset {
		return
	}
	c.First = append(c.First, Difference{offset, kind})
	slices.SortFunc(c.First, func(a, b Difference) int { return cmp.Compare(a.Offset, b.Offset) })
	c.First = c.First[:min(len(c.First), differencesShown)]
}

// removed keeps one range for each side, so that retention which runs ahead of the comparison cannot make the list long.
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

// tally is one pass over a partition. A compacted one takes as many as it needs to keep its keys within bounds.
type tally struct {
	into *Comparison
	keys *keys // nil: every record counts
	// isRepeated: an earlier pass has counted the records.
	isRepeated bool
	// isWhole: the copy deletes nothing that the source has, so a key below its start is missing.
	isWhole bool
	floor   kafka.Offset // nothing below it is compared
}

// take judges what both sides have said of the offsets from one on, and returns where to go on. That is the same offset if
// one of them has told nothing.
func (t *tally) take(from kafka.Offset, here, there convert.Side) kafka.Offset {
	if t.keys != nil && t.isWhole {
		here.From = min(here.From, there.From)
	}
	if start := max(here.From, there.From); start > from {
		t.floor = start
		t.into.removed(Removal{From: min(here.From, there.From), To: min(start, t.into.To), AtSource: there.From > here.From})
	}
	for x, y := range convert.Pairs(here, there) {
		if t.keys != nil {
			t.keys.note(x, y)
		}
		switch {
		case t.isRepeated:
		case x != nil && y != nil && x.Sum == y.Sum:
			t.into.Records++
		case x != nil && y != nil:
			t.into.differs(x.Offset, OtherRecord)
		case t.keys != nil: // the two sides compact at their own pace
		case x != nil:
			t.into.differs(x.Offset, OnlyHere)
		default:
			t.into.differs(y.Offset, OnlyThere)
		}
	}
	return max(from, here.From, there.From, min(here.To, there.To))
}

// keys are the newest values of the keys whose hashes lie in [first, last]. Equal offsets have equal records, or the pass
// has found a difference already.
type keys struct {
	first, last uint64
	most        int
	newest      map[uint64]newest
}

// newest has the offset of a key's value on each side; NoOffset: it has none.
type newest struct{ here, there kafka.Offset }

func newKeys(first uint64, most int) *keys {
	return &keys{first: first, last: math.MaxUint64, most: most, newest: map[uint64]newest{}}
}

func valueAt(d *convert.Digest) kafka.Offset {
	if d.Tombstone {
		return kafka.NoOffset
	}
	return d.Offset
}

func (k *keys) note(here, there *convert.Digest) {
	if here != nil {
		k.update(here.Key, func(n *newest) { n.here = valueAt(here) })
	}
	if there != nil {
		k.update(there.Key, func(n *newest) { n.there = valueAt(there) })
	}
}

func (k *keys) update(key uint64, change func(*newest)) {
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

// narrow leaves the upper quarter of the hashes to a later pass.
func (k *keys) narrow() {
	k.last -= (k.last-k.first)/4 + 1
	for key := range k.newest {
		if key > k.last {
			delete(k.newest, key)
		}
	}
}

// settle counts and forgets the keys that are equal, and reports whether others are left.
func (t *tally) settle() (suspects bool) {
	for key, n := range t.keys.newest {
		switch {
		case max(n.here, n.there) < t.floor: // deleted on both sides, or in offsets that one has removed meanwhile
			delete(t.keys.newest, key)
		case n.here == n.there:
			t.into.Keys++
			delete(t.keys.newest, key)
		}
	}
	return len(t.keys.newest) > 0
}

// excuse forgets the keys that were written again behind the end: compaction may have removed their values below it.
func (k *keys) excuse(later convert.Side) {
	for _, d := range later.Records {
		delete(k.newest, d.Key)
	}
}

// convict makes differences of the keys that are left.
func (t *tally) convict() {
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
