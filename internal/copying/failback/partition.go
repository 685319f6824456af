package failback

import (
	"bytes"
	"errors"
	"math"
	"slices"

	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Side is a partition's log in one cluster: its offset range and a way to read it.
type Side struct {
	Start, End kafka.Offset // for the local cluster, End is the last stable offset
	Fetch      Fetch        // uses read_committed for the local cluster
}

// Partition is a partition of a promoted topic, as it exists in this cluster and at the source. It may have been
// added after the promotion.
type Partition struct {
	// Base is the source's end offset at the promotion. First is the lowest offset that a local producer could get
	// after the promotion.
	Base, First kafka.Offset
	Here, There Side
	// Producer is the producer id with which every run of the failback writes to the source. It is NoProducerID
	// before the first run.
	Producer kafka.ProducerID
	// Compaction is the state of the local log. The caller must verify after a walk that the state still holds.
	Compaction Compaction
}

// Cursor is a position in a failback: a local offset (Here), and the source offset (There) that the first committed
// record from Here on gets.
type Cursor struct {
	Here, There kafka.Offset
	// Epoch is the producer epoch of the source's batch that ends at There. Sequence numbers continue only within
	// one epoch.
	Epoch kafka.ProducerEpoch
}

// firstEpoch is the producer epoch with which a failback starts, chosen so high that no client has it. A source
// that comes back with an older disk can give the failback's producer id to a client. With the same epoch, the
// source would acknowledge and drop that client's first batch as a duplicate. With this epoch, it rejects the
// batch.
const firstEpoch kafka.ProducerEpoch = 30_000

// Beginning returns the cursor at the promotion, where a failback starts.
func (p Partition) Beginning() Cursor { return Cursor{p.First, p.Base, firstEpoch} }

// Record is a committed local record that was written after the promotion. There is the offset that it gets at the
// source.
type Record struct {
	record.Record
	There     kafka.Offset
	IsPresent bool                // true if the source already has the record
	Epoch     kafka.ProducerEpoch // producer epoch of the source's batch, if IsPresent
	Codec     record.Codec
	Bytes     int // the record's share of the size of its local batch
}

func (p Partition) sequenceAt(there kafka.Offset) kafka.Sequence {
	return kafka.Sequence((there - p.Base) % (math.MaxInt32 + 1))
}

func removed(at kafka.Offset) error {
	return mirrorsource.Errorf(Removed,
		"retention or a trim has removed offset %d here, which was written after the promotion", at)
}

func trimmed(at kafka.Offset) error {
	return mirrorsource.Errorf(Trimmed, "the source no longer has offset %d, which was written there after the promotion", at)
}

func written(at kafka.Offset) error {
	return mirrorsource.Errorf(Written, "somebody else has written at the source since the promotion, at offset %d or just before", at)
}

// checkEnds returns an error if the start and end offsets of the two logs alone rule out a failback from the cursor
// `from`.
func (p Partition) checkEnds(from Cursor) error {
	switch {
	case p.There.End < p.Base:
		return mirrorsource.Errorf(Diverged, "the source ends at offset %d, and ended at %d at the promotion", p.There.End, p.Base)
	case p.There.End > p.Base && p.Producer == kafka.NoProducerID:
		return written(p.Base)
	case p.There.Start > p.Base:
		return trimmed(p.Base)
	case p.Here.Start > p.First:
		return removed(p.First)
	case p.There.End < from.There:
		return mirrorsource.Errorf(mirrorsource.Shorter, "the source ends at offset %d, and has acknowledged up to %d",
			p.There.End, from.There)
	}
	return nil
}

// Walk calls `visit` for each committed local record from the cursor `from` on, in order. Records that the source
// already has are compared with the source's records first. The comparison is complete only if Walk returns nil.
func (p Partition) Walk(from Cursor, visit func(Record) error) error {
	return p.walk(from, &unseenKeys{}, visit)
}

func (p Partition) walk(from Cursor, unseen *unseenKeys, visit func(Record) error) error {
	if err := p.checkEnds(from); err != nil {
		return err
	}
	here := batchReader{fetch: p.Here.Fetch, next: from.Here, end: p.Here.End, gone: removed}
	t := sourceTail{of: p, unseen: unseen, log: batchReader{fetch: p.There.Fetch, next: from.There, end: p.There.End, gone: trimmed}}
	for there := from.There; ; {
		b, due, more, err := here.batch()
		switch {
		case err != nil:
			return err
		case !more:
			return t.finish(there)
		// Missing offsets mean that records were removed. A gap batch is exempt, because the loss ledger already
		// records its offsets as lost.
		case b.BaseOffset > due, int64(b.Count) <= int64(b.LastOffsetDelta) && !b.IsGap():
			if err := p.Compaction.checkHole(due); err != nil {
				return err
			}
			t.hasLocalHole = true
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

// sourceTail reads the records that the source has after the promotion's end offset.
type sourceTail struct {
	of  Partition
	log batchReader
	// The source's offsets below `proven` are known to have been written by a failback. `records` holds the records
	// at those offsets that still exist and have not been compared yet.
	proven      kafka.Offset
	records     []record.Record
	isRestamped bool // true if the source replaced the timestamps (LogAppendTime)
	epoch       kafka.ProducerEpoch
	// hasLocalHole is true once the walk has skipped local offsets that compaction has removed.
	hasLocalHole bool
	unseen       *unseenKeys
}

// compare checks that the source's record at x.There equals the local record x. A record that compaction has
// removed at the source is accepted if the sequence number of a later batch accounts for it, and checkUnseen later
// finds its key.
func (t *sourceTail) compare(x *Record) error {
	for x.IsPresent && t.proven <= x.There {
		if err := t.read(x.There); err != nil {
			return err
		}
	}
	if x.Epoch = t.epoch; !x.IsPresent {
		return t.checkUnseen()
	}
	if len(t.records) == 0 || t.records[0].Offset > x.There {
		// The source may have removed an expired tombstone. After a local hole, a missing tombstone may instead
		// never have been sent.
		t.unseen.add(x.Record, x.Value == nil && !t.hasLocalHole)
		return nil
	}
	r := t.records[0]
	if t.records = t.records[1:]; t.isRestamped {
		x.Timestamp = r.Timestamp
	}
	switch {
	case isSame(r, x.Record):
		t.unseen.settle(x.Key)
		return nil
	case t.of.Compaction != NotCompacted:
		return recompacted(x.There)
	}
	return mirrorsource.Errorf(Written, "offset %d at the source is not the record that offset %d has here", x.There, x.Offset)
}

// checkUnseen returns an error if a record that the source lacks has no later record with the same key there. The
// caller must have compared all of the source's records. Too many keys to check are accepted only without a local
// hole, because then no record can have moved to a lower offset.
func (t *sourceTail) checkUnseen() error {
	if t.unseen.isFull && !t.hasLocalHole || !t.unseen.isFull && len(t.unseen.values) == 0 {
		return nil
	}
	return recompacted(t.of.There.End - 1)
}

// finish returns an error unless the source's records end at the offset `there`, where the local records end.
func (t *sourceTail) finish(there kafka.Offset) error {
	if there >= t.of.There.End {
		return t.checkUnseen()
	}
	// The source has more records. If the failback wrote them, the local log has shrunk since.
	for t.hasLocalHole && t.proven <= there {
		if err := t.read(there); err != nil {
			return err
		}
	}
	if t.hasLocalHole {
		return recompacted(there)
	}
	return written(there)
}

func (t *sourceTail) read(wanted kafka.Offset) error {
	b, _, more, err := t.log.batch()
	switch {
	case err != nil:
		return err
	case !more:
		return mirrorsource.Errorf(Trimmed, "compaction at the source has left nothing from offset %d on, so its writer is not known",
			wanted)
	case b.IsFiller():
		return nil
	case !t.isFailedBack(b):
		return written(max(b.BaseOffset, wanted))
	}
	t.proven, t.isRestamped, t.epoch = b.End(), b.Attributes.LogAppendTime(), b.ProducerEpoch
	t.records, err = recordsOf(b, wanted, t.of.There.End)
	return err
}

func (t *sourceTail) isFailedBack(b mirror.VerifiedBatch) bool {
	return b.ProducerID == t.of.Producer && !b.IsAbortedOrMarker && b.BaseOffset >= t.of.Base &&
		b.BaseSequence == t.of.sequenceAt(b.BaseOffset)
}

func isSame(a, b record.Record) bool {
	return a.Timestamp == b.Timestamp && isSameBytes(a.Key, b.Key) && isSameBytes(a.Value, b.Value) &&
		slices.EqualFunc(a.Headers, b.Headers, func(a, b record.KeyValue) bool { return a.Key == b.Key && isSameBytes(a.Value, b.Value) })
}

func isSameBytes(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

// anchorSpan is how many offsets just below the promotion's end are compared between the two clusters.
const anchorSpan = 16

// CheckAnchor compares the last records from before the promotion that both clusters still have. Equal end offsets
// are not enough, because the source may have lost records and accepted just as many new ones.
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
			return mirrorsource.Errorf(Diverged, "offset %d at the source is no longer the record that was copied", r.Offset)
		}
	}
	return err
}

// recordsIn returns the committed records in [from, end) that a single fetch from s yields.
func recordsIn(s Side, from, end kafka.Offset) (list []record.Record, _ error) {
	f, err := s.Fetch(from)
	if err != nil {
		return nil, err
	}
	for b, unread := range mirror.EachBatch(f) {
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

// FirstOnlyHere returns the first offset at or after `from` whose record this cluster has and the source has
// deleted, or NoOffset if there is none.
func (p Partition) FirstOnlyHere(from kafka.Offset) (kafka.Offset, error) {
	here := batchReader{fetch: p.Here.Fetch, next: max(from, p.Here.Start), end: min(p.There.Start, p.Base),
		gone: func(at kafka.Offset) error {
			return mirrorsource.Errorf(mirrorsource.Failed, "offset %d has just been deleted here", at)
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

// Survey is the result of comparing a whole partition with the source before a failback writes to it.
type Survey struct {
	RecordStats
	// Matches maps each requested local offset to the corresponding offset at the source.
	Matches map[kafka.Offset]kafka.Offset
	// End says where the records that the source already has end.
	End End
	// LastExpired is the local offset of the last failed-back tombstone that compaction at the source has already
	// removed, or NoOffset. A group at or below that offset would never learn of the deletion there.
	LastExpired kafka.Offset
}

// Survey compares all records that the source already has, counts the remaining records, and translates the given
// local offsets to source offsets. After an error, the result's Present counts the records that were found at the
// source before the error.
func (p Partition) Survey(l Limits, offsets []kafka.Offset) (Survey, error) {
	s := Survey{Matches: map[kafka.Offset]kafka.Offset{}}
	offsets = slices.Sorted(slices.Values(offsets))
	for ; len(offsets) > 0 && offsets[0] <= p.First; offsets = offsets[1:] {
		s.Matches[offsets[0]] = min(max(offsets[0], p.There.Start), p.Base) // Below the start, auto.offset.reset would decide.
	}
	var last *Record
	var unseen unseenKeys
	err := p.walk(p.Beginning(), &unseen, func(x Record) error {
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
	s.End, s.LastExpired = p.endAfter(last), unseen.lastExpired()
	return s, err
}

var errNotPresent = errors.New("the source's records end here")

// Present returns the End of the failed-back records that the source is found to have. After an error, the End
// covers the records verified before the error.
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
	return p.endAfter(last), err
}
