package meta

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// RangeCause says why a mirror topic lacks, or may differ from, a range of the source's offsets. The numeric values
// are stored on disk.
type RangeCause uint8

// These are the causes of a mirror's loss ranges.
const (
	// RangeEarlier marks offsets that the source had already deleted when the mirror was created. They are not a
	// loss.
	RangeEarlier RangeCause = 1
	// RangeSkipped marks offsets that the source deleted before the mirror copied them.
	RangeSkipped RangeCause = 2
	// RangeUnchecked marks copied records that could not be checked, because the source no longer had the mirror's
	// last record. The source may have had different records at these offsets.
	RangeUnchecked RangeCause = 3
	// RangeTombstones marks offsets at which the source may have removed tombstones before the mirror copied them.
	RangeTombstones RangeCause = 4
	// RangeUncopied marks offsets that the source was known to have, but the mirror had not copied, at a forced
	// promotion.
	RangeUncopied RangeCause = 5
	// RangeLate marks offsets at which the source has records that the promoted topic lacks.
	RangeLate RangeCause = 6
	// RangeRecreated marks records that the promoted topic lacks and that are in a deleted and recreated source
	// topic.
	RangeRecreated RangeCause = 7
	// RangeDeleted marks source records that the promoted topic lacks and that had not been saved when the source
	// topic was recreated.
	RangeDeleted RangeCause = 8
	// RangeUncertain marks offsets that cannot be compared, because the promoted topic no longer has these records.
	// The source is known to differ after them.
	RangeUncertain RangeCause = 9
)

// String returns the name of the cause as shown to users.
func (c RangeCause) String() string {
	names := [...]string{"unknown", "earlier", "skipped", "unchecked", "tombstones", "uncopied", "late", "recreated", "deleted",
		"uncertain"}
	if int(c) >= len(names) {
		return names[0]
	}
	return names[c]
}

// IsValid reports whether c is a defined cause.
func (c RangeCause) IsValid() bool { return RangeEarlier <= c && c <= RangeUncertain }

// IsAtSource reports whether the source cluster still has the range's records, so that they can be salvaged.
func (c RangeCause) IsAtSource() bool { return c == RangeLate || c == RangeRecreated }

// RangeState says how a mirror's loss range has been dealt with. The numeric values are stored on disk.
type RangeState uint8

// These are the states of a mirror's loss range.
const (
	RangeOpen     RangeState = 0
	RangeAccepted RangeState = 1
	RangeSaved    RangeState = 2
	// RangeRewound means that the source lost these offsets after they were copied, accepted or saved. The source
	// may reuse the offsets for other records.
	RangeRewound RangeState = 3
)

// String returns the name of the state as shown to users.
func (s RangeState) String() string {
	return [...]string{"open", "accepted", "saved", "rewound"}[min(s, RangeRewound)]
}

// LossRange is a range [From, To) of source offsets that a mirror partition lacks or could not verify.
type LossRange struct {
	Cause    RangeCause
	State    RangeState
	From, To kafka.Offset
	// Offsets is the number of affected offsets. It is less than To-From if separate ranges were merged.
	Offsets int64
	At      kafka.Timestamp // At is when the most recent part of the range was detected.
}

// IsSettled reports whether an operator has accepted the loss of the range or saved its records.
func (r LossRange) IsSettled() bool { return r.State == RangeAccepted || r.State == RangeSaved }

// RangesMax is the maximum number of separate loss ranges per partition, cause and state. Beyond this limit, the
// two closest ranges are merged.
const RangesMax = 8

// LossRanges is the metadata record that holds all loss ranges of one mirror partition. It replaces the partition's
// previous record.
type LossRanges struct {
	ID   kafka.TopicIDPartition
	List []LossRange // List is sorted by cause, then by From.
	// SavingFrom is the local offset from which the partition may hold salvaged records that no range is marked as
	// saved for yet. It is NoOffset if there are none.
	SavingFrom kafka.Offset
	// Recreated is the id of the source topic to which the RangeRecreated ranges refer.
	Recreated kafka.TopicID
	// Rewinds counts how often the source has started to reuse the offsets of records that it took after the
	// promotion.
	Rewinds int64
	// Sentinel is the last record that was salvaged from the source after the promotion. If the source has a
	// different record at that offset, it has reused the offsets.
	Sentinel SentinelRecord
	// UnverifiedBelow is the source offset below which records may have been salvaged before the source last reused
	// its offsets.
	UnverifiedBelow kafka.Offset
}

// SentinelRecord identifies one record of the source cluster by offset and digest. The zero value means no record.
type SentinelRecord struct {
	End kafka.Offset `json:"End"` // End is the record's offset plus one.
	Sum uint64       `json:"Sum"` // Sum is the record's digest; see mirror.Digest.
}

// LossRangesOf returns the loss ranges of a mirror partition. The list is empty if the partition has none.
func (t *Topic) LossRangesOf(index kafka.PartitionIndex) LossRanges {
	if r, has := ordered.Get(t.losses, index); has {
		return *r
	}
	return LossRanges{ID: kafka.TopicIDPartition{TopicID: t.ID, Partition: index}, SavingFrom: kafka.NoOffset}
}

// AllLossRanges iterates over the loss range records of the topic's partitions, in partition order.
func (t *Topic) AllLossRanges() iter.Seq[*LossRanges] { return ordered.Values(t.losses) }

// FirstOpen returns the lowest range with the given cause that an operator has not dealt with yet.
func (l LossRanges) FirstOpen(cause RangeCause) (LossRange, bool) {
	for _, r := range l.List {
		if r.Cause == cause && r.State == RangeOpen {
			return r, true
		}
	}
	return LossRange{}, false
}

// Uncovered returns the parts of r that no stored range with the same cause covers. Ranges in the state
// RangeRewound cover nothing, and a RangeEarlier range also covers RangeSkipped.
func (l LossRanges) Uncovered(r LossRange) (parts []LossRange) {
	// RangeEarlier ranges lie below RangeSkipped ranges, so the relevant ranges come in ascending order.
	for _, known := range l.List {
		applies := known.Cause == r.Cause || known.Cause == RangeEarlier && r.Cause == RangeSkipped
		if !applies || known.State == RangeRewound || known.To <= r.From || r.To <= known.From {
			continue
		}
		if r.From < known.From {
			parts = append(parts, r.part(r.From, known.From))
		}
		r.From = known.To
	}
	if r.From < r.To {
		parts = append(parts, r.part(r.From, r.To))
	}
	return parts
}

func (r LossRange) part(from, to kafka.Offset) LossRange {
	r.From, r.To, r.Offsets = from, to, int64(to-from)
	return r
}

// With returns the loss ranges with the parts of r added that are not already covered.
func (l LossRanges) With(r LossRange) LossRanges {
	l.List = normalizeRanges(slices.Concat(l.List, l.Uncovered(r)))
	return l
}

// Settled returns the loss ranges with the offsets in `done` advanced to done.State. Only ranges with the same
// cause and a lower state are changed, and only accepted or saved ranges can become RangeRewound.
func (l LossRanges) Settled(done LossRange) LossRanges {
	var list []LossRange
	for _, r := range l.List {
		from, to := max(r.From, done.From), min(r.To, done.To)
		if r.Cause != done.Cause || r.State >= done.State || done.State == RangeRewound && !r.IsSettled() || from >= to {
			list = append(list, r)
			continue
		}
		settled := r.part(from, to)
		settled.State = done.State
		for _, part := range []LossRange{r.part(r.From, from), settled, r.part(to, r.To)} {
			if part.Offsets = min(part.Offsets, r.Offsets); part.From < part.To {
				list = append(list, part)
			}
		}
	}
	l.List = normalizeRanges(list)
	return l
}

// Rewound returns the loss ranges updated for a source that has started to reuse offsets. It counts the rewind and
// clears the salvage progress.
func (l LossRanges) Rewound() LossRanges {
	l.Rewinds, l.SavingFrom, l.Sentinel = l.Rewinds+1, kafka.NoOffset, SentinelRecord{}
	return l
}

// InTopic returns the loss ranges updated for the source topic `id`. If that is a newly recreated topic, the
// unsaved records of the previous source topic are marked RangeDeleted.
func (l LossRanges) InTopic(id kafka.TopicID) LossRanges {
	if id == l.Recreated {
		return l
	}
	l.List, l.Recreated, l.UnverifiedBelow = slices.Clone(l.List), id, 0
	for i, r := range l.List {
		if r.Cause.IsAtSource() && r.State == RangeOpen {
			l.List[i].Cause = RangeDeleted
		} else if r.Cause == RangeRecreated {
			l.List[i].State = RangeRewound
		}
	}
	l.List = normalizeRanges(l.List)
	return l.Rewound()
}

// normalizeRanges sorts the ranges and merges those of the same cause and state that touch or exceed RangesMax.
func normalizeRanges(list []LossRange) (tidy []LossRange) {
	slices.SortFunc(list, func(a, b LossRange) int {
		return cmp.Or(cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.State, b.State), cmp.Compare(a.From, b.From))
	})
	for len(list) > 0 {
		n := 1
		for n < len(list) && list[n].Cause == list[0].Cause && list[n].State == list[0].State {
			n++
		}
		tidy, list = append(tidy, mergeRanges(list[:n:n])...), list[n:]
	}
	slices.SortStableFunc(tidy, func(a, b LossRange) int { return cmp.Or(cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.From, b.From)) })
	return tidy
}

// mergeRanges merges ranges that touch, and then the closest ranges until at most RangesMax remain. The input must
// be sorted and share one cause and state.
func mergeRanges(alike []LossRange) []LossRange {
	for len(alike) > 1 {
		nearest := 1
		for i := 2; i < len(alike); i++ {
			if alike[i].From-alike[i-1].To < alike[nearest].From-alike[nearest-1].To {
				nearest = i
			}
		}
		a, b := &alike[nearest-1], alike[nearest]
		if a.To < b.From && len(alike) <= RangesMax {
			break
		}
		a.To, a.At = max(a.To, b.To), max(a.At, b.At)
		a.Offsets = min(a.Offsets+b.Offsets, int64(a.To-a.From))
		alike = slices.Delete(alike, nearest, nearest+1)
	}
	return alike
}

func (a *applier) applyLossRanges(r *LossRanges) error {
	t := a.edit(r.ID.TopicID)
	if t == nil || t.Mirror == nil {
		return fmt.Errorf("mirror %s: %w", r.ID.TopicID, errUnknown)
	}
	if t.losses.Len() == 0 {
		t.losses = ordered.New[kafka.PartitionIndex, *LossRanges](cmp.Compare)
	}
	t.losses = ordered.Set(t.losses, r.ID.Partition, r)
	return nil
}

// Kind implements Record.
func (*LossRanges) Kind() Kind { return KindLossRanges }

func (*LossRanges) version() uint8 { return 1 }

func (l *LossRanges) body(dst []byte) []byte {
	dst = bin.AppendUvarint(bin.AppendUUID(dst, l.ID.TopicID), uint32(l.ID.Partition))
	dst = bin.AppendUvarlong(bin.AppendUUID(dst, l.Recreated), uint64(l.Rewinds))
	dst = bin.AppendVarlong(bin.AppendUvarlong(dst, uint64(l.Sentinel.End)), int64(l.Sentinel.Sum))
	dst = bin.AppendUvarlong(dst, uint64(l.UnverifiedBelow))
	dst = bin.AppendUvarint(bin.AppendVarlong(dst, int64(l.SavingFrom)), uint32(len(l.List)))
	for _, r := range l.List {
		dst = bin.AppendUvarint(bin.AppendUvarint(dst, uint32(r.Cause)), uint32(r.State))
		dst = bin.AppendUvarlong(bin.AppendUvarlong(dst, uint64(r.From)), uint64(r.To))
		dst = bin.AppendVarlong(bin.AppendUvarlong(dst, uint64(r.Offsets)), int64(r.At))
	}
	return dst
}

func decodeLossRanges(_ uint8, r *bin.Reader) *LossRanges {
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID(r.UUID()), Partition: kafka.PartitionIndex(bounded(r, math.MaxInt32))}
	l := &LossRanges{ID: id, Recreated: kafka.TopicID(r.UUID()), Rewinds: natural(r),
		Sentinel: SentinelRecord{kafka.Offset(natural(r)), uint64(r.Varlong())}, UnverifiedBelow: kafka.Offset(natural(r)),
		SavingFrom: kafka.Offset(r.Varlong())}
	for range count(r, math.MaxInt32, 6) {
		x := LossRange{Cause: RangeCause(bounded(r, math.MaxUint8)), State: RangeState(bounded(r, uint32(RangeRewound))),
			From: kafka.Offset(natural(r)), To: kafka.Offset(natural(r)), Offsets: natural(r), At: kafka.Timestamp(r.Varlong())}
		if r.OK() && (!x.Cause.IsValid() || x.From >= x.To) {
			r.Fail(errValue)
		}
		l.List = append(l.List, x)
	}
	return l
}
