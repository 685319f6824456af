package returns

import (
	"bytes"
	"errors"
	"math"
	"slices"

	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Side is a partition in one cluster.
type Side struct {
	Start, End kafka.Offset // here, End is the last stable offset
	Fetch      Fetch        // here, with read_committed
}

// Partition is one that was promoted, or added since.
type Partition struct {
	// Base is where the source had ended at the promotion, and First the lowest offset that a producer here could get.
	Base, First kafka.Offset
	Here, There Side
	// Producer is that of all runs; NoProducerID before the first.
	Producer kafka.ProducerID
}

// Place is an offset here, and the one at the source that gets the first committed record from there on.
type Place struct {
	Here, There kafka.Offset
	// Epoch is the producer's, in the batch that ends there. Sequence numbers go on only within one epoch.
	Epoch kafka.ProducerEpoch
}

// firstEpoch is one that no client has. A source that returns with an older disk can give the producer id to a client, and would
// acknowledge and drop that client's first batch as a duplicate of ours. With this epoch it refuses the batch.
const firstEpoch kafka.ProducerEpoch = 30_000

// Beginning is the place of the promotion.
func (p Partition) Beginning() Place { return Place{p.First, p.Base, firstEpoch} }

// Record is a committed record since the promotion.
type Record struct {
	record.Record
	There     kafka.Offset
	IsPresent bool                // the source has it
	Epoch     kafka.ProducerEpoch // of the source's batch, if it is present
	Codec     record.Codec
	Bytes     int // its share of the batch that it is stored in
}

func (p Partition) sequenceAt(there kafka.Offset) kafka.Sequence {
	return kafka.Sequence((there - p.Base) % (math.MaxInt32 + 1))
}

func removed(at kafka.Offset) error {
	return source.Errorf(Removed, "retention, a trim or compaction has removed offset %d here, which was written after the promotion", at)
}

func trimmed(at kafka.Offset) error {
	return source.Errorf(Trimmed, "the source no longer has offset %d, which was written there after the promotion", at)
}

func written(at kafka.Offset) error {
	return source.Errorf(Written, "somebody else has written at the source since the promotion, at offset %d or just before", at)
}

// checkEnds judges by the offsets alone.
func (p Partition) checkEnds(from Place) error {
	switch {
	case p.There.End < p.Base:
		return source.Errorf(Parted, "the source ends at offset %d, and ended at %d at the promotion", p.There.End, p.Base)
	case p.There.End > p.Base && p.Producer == kafka.NoProducerID:
		return written(p.Base)
	case p.There.Start > p.Base:
		return trimmed(p.Base)
	case p.Here.Start > p.First:
		return removed(p.First)
	case p.There.End < from.There:
		return source.Errorf(source.Shorter, "the source ends at offset %d, and has acknowledged up to %d", p.There.End, from.There)
	}
	return nil
}

// Walk visits the committed records from a place on, in order. It compares those that the source has.
func (p Partition) Walk(from Place, visit func(Record) error) error {
	if err := p.checkEnds(from); err != nil {
		return err
	}
	here := log{fetch: p.Here.Fetch, next: from.Here, end: p.Here.End, gone: removed}
	t := tail{of: p, log: log{fetch: p.There.Fetch, next: from.There, end: p.There.End, gone: trimmed}}
	for there := from.There; ; {
		b, due, more, err := here.batch()
		switch {
		case err != nil:
			return err
		case !more && there < p.There.End:
			return written(there)
		case !more:
			return nil
		case b.BaseOffset > due, int64(b.Count) <= int64(b.LastOffsetDelta) && !b.IsGap(): // the loss ledger has a gap's records
			return removed(due)
		}
		records, err := recordsOf(b, due, p.Here.End)
		if err != nil {
			return err
		}
		for _, r := range records {
			x := Record{Record: r, There: there, IsPresent: there < p.There.End, Codec: b.Attributes.Compression(),
				Bytes: len(b.Bytes)/int(b.Count) + 1}
			if err := t.compare(&x); err != nil {
				return err
			}
			if err := visit(x); err != nil {
				return err
			}
			there++
		}
	}
}

// tail is what the source has behind the promotion.
type tail struct {
	of  Partition
	log log
	// The offsets below proven were written by a way back. records are those of them that are left, and not compared yet.
	proven     kafka.Offset
	records    []record.Record
	isRestamps bool // the source has given them its own time
	epoch      kafka.ProducerEpoch
}

// compare accepts a record that compaction has removed at the source, if the sequence number of a later batch counts it.
func (t *tail) compare(x *Record) error {
	for x.IsPresent && t.proven <= x.There {
		if err := t.read(x.There); err != nil {
			return err
		}
	}
	if x.Epoch = t.epoch; !x.IsPresent || len(t.records) == 0 || t.records[0].Offset > x.There {
		return nil
	}
	r := t.records[0]
	if t.records = t.records[1:]; t.isRestamps {
		x.Timestamp = r.Timestamp
	}
	if !isSame(r, x.Record) {
		return source.Errorf(Written, "offset %d at the source is not the record that offset %d has here", x.There, x.Offset)
	}
	return nil
}

func (t *tail) read(wanted kafka.Offset) error {
	b, _, more, err := t.log.batch()
	switch {
	case err != nil:
		return err
	case !more:
		return source.Errorf(Trimmed, "compaction at the source has left nothing from offset %d on, so its writer is not known", wanted)
	case b.IsFiller():
		return nil
	case !t.isReturned(b):
		return written(max(b.BaseOffset, wanted))
	}
	t.proven, t.isRestamps, t.epoch = b.End(), b.Attributes.LogAppendTime(), b.ProducerEpoch
	t.records, err = recordsOf(b, wanted, t.of.There.End)
	return err
}

func (t *tail) isReturned(b convert.Decided) bool {
	return b.ProducerID == t.of.Producer && !b.IsVoid && b.BaseOffset >= t.of.Base && b.BaseSequence == t.of.sequenceAt(b.BaseOffset)
}

func isSame(a, b record.Record) bool {
	return a.Timestamp == b.Timestamp && isSameBytes(a.Key, b.Key) && isSameBytes(a.Value, b.Value) &&
		slices.EqualFunc(a.Headers, b.Headers, func(a, b record.KeyValue) bool { return a.Key == b.Key && isSameBytes(a.Value, b.Value) })
}

func isSameBytes(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

// anchorSpan is how many offsets below the promotion are compared.
const anchorSpan = 16

// CheckAnchor compares the last records from before the promotion that both sides still have. A source that has lost records and
// taken as many others has the same end.
func (p Partition) CheckAnchor() error {
	from := max(p.Here.Start, p.There.Start, p.Base-anchorSpan)
	if from >= min(p.Base, p.There.End) {
		return nil
	}
	here, err := recordsIn(p.Here, from, p.Base)
	if err != nil {
		return err
	}
	there, err := recordsIn(p.There, from, p.Base)
	for _, r := range there {
		if slices.ContainsFunc(here, func(x record.Record) bool { return x.Offset == r.Offset && !isSame(x, r) }) {
			return source.Errorf(Parted, "offset %d at the source is no longer the record that was copied", r.Offset)
		}
	}
	return err
}

// recordsIn are those of one fetch in [from, end).
func recordsIn(s Side, from, end kafka.Offset) (list []record.Record, _ error) {
	f, err := s.Fetch(from)
	if err != nil {
		return nil, err
	}
	for b, unread := range convert.EachBatch(f) {
		if unread != nil {
			return nil, unread
		}
		if b.BaseOffset >= end {
			break
		}
		records, err := recordsOf(b, from, end)
		if err != nil {
			return nil, err
		}
		list = append(list, records...)
	}
	return list, nil
}

// FirstOnlyHere is the first record from an offset on that the source has deleted and this cluster has; NoOffset: there is none.
func (p Partition) FirstOnlyHere(from kafka.Offset) (kafka.Offset, error) {
	here := log{fetch: p.Here.Fetch, next: max(from, p.Here.Start), end: min(p.There.Start, p.Base), gone: func(at kafka.Offset) error {
		return source.Errorf(source.Failed, "offset %d has just been deleted here", at)
	}}
	for {
		b, due, more, err := here.batch()
		if err != nil || !more {
			return kafka.NoOffset, err
		}
		records, err := recordsOf(b, due, here.end)
		if err != nil {
			return kafka.NoOffset, err
		}
		if len(records) > 0 {
			return records[0].Offset, nil
		}
	}
}

// Survey is what a walk over a whole partition has found.
type Survey struct {
	Tally
	// Matches has the source's offset for each offset here that was asked for.
	Matches map[kafka.Offset]kafka.Offset
	// End is that of the records which are present.
	End End
}

// Survey compares all that the source has, counts the rest, and finds the places of some offsets here. After an error, Present
// counts the records that were found at the source before it.
func (p Partition) Survey(l Limits, offsets []kafka.Offset) (Survey, error) {
	s := Survey{Matches: map[kafka.Offset]kafka.Offset{}}
	offsets = slices.Sorted(slices.Values(offsets))
	for ; len(offsets) > 0 && offsets[0] <= p.First; offsets = offsets[1:] {
		s.Matches[offsets[0]] = min(offsets[0], p.Base)
	}
	var last *Record
	err := p.Walk(p.Beginning(), func(x Record) error {
		if x.IsPresent {
			last = &x
		}
		for ; len(offsets) > 0 && offsets[0] <= x.Offset; offsets = offsets[1:] {
			s.Matches[offsets[0]] = x.There
		}
		return s.add(x, l)
	})
	for _, offset := range offsets {
		s.Matches[offset] = p.Base.Add(s.Records)
	}
	s.End = p.endBehind(last)
	return s, err
}

var errNotPresent = errors.New("the source's records end here")

// Present is the End of the records that the source is found to have. After an error, it is that of those before it.
func (p Partition) Present() (End, error) {
	var last *Record
	err := p.Walk(p.Beginning(), func(x Record) error {
		if !x.IsPresent {
			return errNotPresent
		}
		last = &x
		return nil
	})
	if errors.Is(err, errNotPresent) {
		err = nil
	}
	return p.endBehind(last), err
}
