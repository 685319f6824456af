package failback

import (
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Fetch reads a partition in one cluster, starting at the offset `from`.
type Fetch func(from kafka.Offset) (mirrorsource.Fetched, error)

// unpackedMax limits the decompressed size of one batch's records. A broker accepts no larger batch.
const unpackedMax = record.LengthMax

// batchReader reads the batches in [next, end) of a partition in one cluster.
type batchReader struct {
	fetch     Fetch
	next, end kafka.Offset
	// gone builds the error for an offset that the log no longer has.
	gone    func(at kafka.Offset) error
	fetched []mirror.VerifiedBatch
}

// batch returns the next batch and the offset `due` at which that batch was expected. The batch may begin below or
// above that offset. The boolean is false at the end of the range.
func (l *batchReader) batch() (b mirror.VerifiedBatch, due kafka.Offset, _ bool, _ error) {
	if due = l.next; due >= l.end {
		return b, due, false, nil
	}
	if len(l.fetched) == 0 {
		if err := l.fill(); err != nil {
			return b, due, false, err
		}
	}
	b, l.fetched = l.fetched[0], l.fetched[1:]
	l.next = b.End()
	return b, due, true, nil
}

// fill fetches more batches. An empty response is an error and not an offset gap, because only a later batch proves
// a gap.
func (l *batchReader) fill() error {
	f, err := l.fetch(l.next)
	if err != nil {
		return err
	}
	if f.OutOfRange {
		return l.gone(l.next)
	}
	for b, err := range mirror.EachBatch(f) {
		if err != nil {
			return err
		}
		if b.End() > l.next {
			l.fetched = append(l.fetched, b)
		}
	}
	if len(l.fetched) == 0 {
		return mirrorsource.Errorf(mirrorsource.Failed, "a fetch from offset %d has brought nothing, although the log ends at %d",
			l.next, l.end)
	}
	return nil
}

// recordsOf returns the records of a batch that lie in [from, end). It returns none for an aborted batch or a
// transaction marker.
func recordsOf(b mirror.VerifiedBatch, from, end kafka.Offset) (list []record.Record, _ error) {
	if b.IsAbortedOrMarker || b.IsEmpty() {
		return nil, nil
	}
	err := record.Iterate(b.Bytes, unpackedMax, func(r record.Record) error {
		if from <= r.Offset && r.Offset < end {
			list = append(list, r)
		}
		return nil
	})
	if err != nil {
		return nil, mirrorsource.Errorf(mirrorsource.Corrupt, "%v", err)
	}
	return list, nil
}
