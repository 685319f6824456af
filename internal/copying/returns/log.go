package returns

import (
	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Fetch reads one side of a partition from an offset on.
type Fetch func(from kafka.Offset) (source.Fetched, error)

// unpackedMax bounds the records of one batch. A broker takes none that is larger.
const unpackedMax = record.LengthMax

// log is the batches of one side in [next, end).
type log struct {
	fetch     Fetch
	next, end kafka.Offset
	// gone is the error for an offset that the log no longer has.
	gone    func(at kafka.Offset) error
	fetched []convert.Decided
}

// batch is the next one, which may begin below or above the offset that was due. It is false at the end.
func (l *log) batch() (b convert.Decided, due kafka.Offset, _ bool, _ error) {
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

// fill takes no silence for a hole: only a later batch proves one.
func (l *log) fill() error {
	f, err := l.fetch(l.next)
	if err != nil {
		return err
	}
	if f.OutOfRange {
		return l.gone(l.next)
	}
	for b, err := range convert.EachBatch(f) {
		if err != nil {
			return err
		}
		if b.End() > l.next {
			l.fetched = append(l.fetched, b)
		}
	}
	if len(l.fetched) == 0 {
		return source.Errorf(source.Failed, "a fetch from offset %d has brought nothing, although the log ends at %d", l.next, l.end)
	}
	return nil
}

// recordsOf are those of a batch that count, in [from, end).
func recordsOf(b convert.Decided, from, end kafka.Offset) (list []record.Record, _ error) {
	if b.IsVoid || b.IsEmpty() {
		return nil, nil
	}
	err := record.Iterate(b.Bytes, unpackedMax, func(r record.Record) error {
		if from <= r.Offset && r.Offset < end {
			list = append(list, r)
		}
		return nil
	})
	if err != nil {
		return nil, source.Errorf(source.Corrupt, "%v", err)
	}
	return list, nil
}
