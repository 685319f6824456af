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

// RangeCause says what is known of some offsets of a mirror. The numbers are on disk.
type RangeCause uint8

// The causes of ranges.
const (
	// RangeEarlier: the source had deleted them when the mirror was made. That is no loss.
	RangeEarlier RangeCause = 1
	// RangeSkipped: the source deleted them before they were copied.
	RangeSkipped RangeCause = 2
	// RangeUnchecked: the source no longer had the copy's last record, so it may have had other records than these.
	RangeUnchecked RangeCause = 3
	// RangeTombstones: the source may have removed tombstones there before they were copied.
	RangeTombstones RangeCause = 4
	// RangeUncopied: the source was known to have them at a forced promotion.
	RangeUncopied RangeCause = 5
	// RangeLate: the source has records there that the promoted topic lacks.
	RangeLate RangeCause = 6
	// RangeRecreated: the same in a topic that the source has made anew.
	RangeRecreated RangeCause = 7
	// RangeDeleted: late records that nobody had saved when the source made their topic anew.
	RangeDeleted RangeCause = 8
	// RangeUncertain: the source differs behind them, and the promoted topic no longer has these records to compare.
	RangeUncertain RangeCause = 9
)

// String is the word that users see.
func (c RangeCause) String() string {
	names := [...]string{"unknown", "earlier", "skipped", "unchecked", "tombstones", "uncopied", "late", "recreated", "deleted",
		"uncertain"}
	if int(c) >= len(names) {
		return names[0]
	}
	return names[c]
}

// IsValid reports whether it is one of the causes.
func (c RangeCause) IsValid() bool { return RangeEarlier <= c && c <= RangeUncertain }

// IsAtSource reports whether the source has the records, so that they can be saved.
func (c RangeCause) IsAtSource() bool { return c == RangeLate || c == RangeRecreated }

// RangeState says what an operator has done about a range. The numbers are on disk.
type RangeState uint8

// The states of ranges.
const (
	RangeOpen     RangeState = 0
	RangeAccepted RangeState = 1
	RangeSaved    RangeState = 2
	// RangeRewound: the source has lost these offsets after they were copied, accepted or saved. It may give them to other records.
	RangeRewound RangeState = 3
)

// String is the word that users see.
func (s RangeState) String() string {
	return [...]string{"open", "accepted", "saved", "rewound"}[min(s, RangeRewound)]
}

// LossRange is the source's offsets [From, To) of one partition.
type LossRange struct {
	Cause    RangeCause
	State    RangeState
	From, To kafka.Offset
	// Offsets is how many of them it is about: fewer than all once ranges were joined.
	Offsets int64
	At      kafka.Timestamp // the last of them became known
}

// IsSettled reports whether an operator has dealt with the records that the source has there.
func (r LossRange) IsSettled() bool { return r.State == RangeAccepted || r.State == RangeSaved }

// RangesMax is how many ranges of one cause and state a partition keeps apart. Beyond that, the nearest two are joined.
const RangesMax = 8

// LossRanges are those of one partition of a mirror. As a record they replace the partition's earlier ones.
type LossRanges struct {
	ID   kafka.TopicIDPartition
	List []LossRange // by cause, then by From
	// SavingFrom is the offset here from which saved records may be that no range accounts for yet; NoOffset: there are none.
	SavingFrom kafka.Offset
	// Recreated is the id of the source's topic that the ranges of RangeRecreated are about.
	Recreated kafka.TopicID
	// Rewinds counts how often the source has begun to use late offsets again.
	Rewinds int64
	// Witness is the last late record that was saved. A source that has another one there has used the offsets again.
	Witness Witness
	// Doubted: late records below it may have been saved before the last rewind.
	Doubted kafka.Offset
}

// Witness is a record of the source. The zero value is none.
type Witness struct {
	End kafka.Offset // behind it
	Sum uint64       // see convert.Digest
}

// LossRangesOf has an empty list for a partition without any.
func (t *Topic) LossRangesOf(index kafka.PartitionIndex) LossRanges {
	if r, has := ordered.Get(t.losses, index); has {
		return *r
	}
	return LossRanges{ID: kafka.TopicIDPartition{TopicID: t.ID, Partition: index}, SavingFrom: kafka.NoOffset}
}

// AllLossRanges goes over the partitions that have some, in their order.
func (t *Topic) AllLossRanges() iter.Seq[*LossRanges] { return ordered.Values(t.losses) }

// FirstOpen is the lowest range of a cause that waits for an operator.
func (l LossRanges) FirstOpen(cause RangeCause) (LossRange, bool) {
	for _, r := range l.List {
		if r.Cause == cause && r.State == RangeOpen {
			return r, true
		}
	}
	return LossRange{}, false
}

// Uncovered are the parts of a range that none of the list tells of.
func (l LossRanges) Uncovered(r LossRange) (parts []LossRange) {
	for _, known := range l.List { // what is earlier lies below what is skipped, so they come in ascending order
		tells := known.Cause == r.Cause || known.Cause == RangeEarlier && r.Cause == RangeSkipped
		if !tells || known.State == RangeRewound || known.To <= r.From || r.To <= known.From {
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

// With adds what is new of a range.
func (l LossRanges) With(r LossRange) LossRanges {
	l.List = tidied(slices.Concat(l.List, l.Uncovered(r)))
	return l
}

// Settled gives the offsets of a range the state of that range, as far as they are in a lower one.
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
	l.List = tidied(list)
	return l
}

// Rewound notes that the source uses late offsets again.
func (l LossRanges) Rewound() LossRanges {
	l.Rewinds, l.SavingFrom, l.Witness = l.Rewinds+1, kafka.NoOffset, Witness{}
	return l
}

// InTopic ends the late ranges if the source's topic is another one than they are about.
func (l LossRanges) InTopic(id kafka.TopicID) LossRanges {
	if id == l.Recreated {
		return l
	}
	l.List, l.Recreated, l.Doubted = slices.Clone(l.List), id, 0
	for i, r := range l.List {
		if r.Cause.IsAtSource() && r.State == RangeOpen {
			l.List[i].Cause = RangeDeleted
		} else if r.Cause == RangeRecreated {
			l.List[i].State = RangeRewound
		}
	}
	l.List = tidied(l.List)
	return l.Rewound()
}

// tidied sorts ranges, and joins those that touch or are too many.
func tidied(list []LossRange) (tidy []LossRange) {
	slices.SortFunc(list, func(a, b LossRange) int {
		return cmp.Or(cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.State, b.State), cmp.Compare(a.From, b.From))
	})
	for len(list) > 0 {
		n := 1
		for n < len(list) && list[n].Cause == list[0].Cause && list[n].State == list[0].State {
			n++
		}
		tidy, list = append(tidy, joined(list[:n:n])...), list[n:]
	}
	slices.SortStableFunc(tidy, func(a, b LossRange) int { return cmp.Or(cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.From, b.From)) })
	return tidy
}

// joined takes ascending ranges of one cause and state.
func joined(alike []LossRange) []LossRange {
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
	dst = bin.AppendVarlong(bin.AppendUvarlong(dst, uint64(l.Witness.End)), int64(l.Witness.Sum))
	dst = bin.AppendUvarlong(dst, uint64(l.Doubted))
	dst = bin.AppendUvarint(bin.AppendVarlong(dst, int64(l.SavingFrom)), uint32(len(l.List)))
	for _, r := range l.List {
		dst = bin.AppendUvarint(bin.AppendUvarint(dst, uint32(r.Cause)), uint32(r.State))
		dst = bin.AppendUvarlong(bin.AppendUvarlong(dst, uint64(r.From)), uint64(r.To))
		dst = bin.AppendVarlong(bin.AppendUvarlong(dst, uint64(r.Offsets)), int64(r.At))
	}
	return dst
}

func decodeLossRanges(r *bin.Reader) *LossRanges {
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID(r.UUID()), Partition: kafka.PartitionIndex(bounded(r, math.MaxInt32))}
	l := &LossRanges{ID: id, Recreated: kafka.TopicID(r.UUID()), Rewinds: natural(r),
		Witness: Witness{kafka.Offset(natural(r)), uint64(r.Varlong())}, Doubted: kafka.Offset(natural(r)),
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
