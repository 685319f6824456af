package log

import (
	"errors"
	"fmt"
	"io"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// TimestampOffset is a record's time and place.
type TimestampOffset struct {
	Timestamp kafka.Timestamp
	Offset    kafka.Offset
}

// lookup is what a look-up saw of one segment. The segment is retained.
type lookup struct {
	l     *Log
	s     *Segment
	known segmentState
	from  kafka.Offset
	upTo  kafka.Offset
}

// OffsetForTimestamp finds the first record in [Start, upTo) whose time is ts or
// later. found is false when there is none.
func (l *Log) OffsetForTimestamp(ts kafka.Timestamp, upTo kafka.Offset) (at TimestampOffset, found bool, err error) {
	err = l.eachSegment(upTo, func(k lookup) (bool, error) {
		if k.known.maxTimestamp < ts {
			return true, nil
		}
		at, found, err = k.firstFrom(ts)
		return !found && err == nil, err
	})
	return at, found, err
}

// MaxTimestamp finds the first record with the largest time in [Start, upTo).
// found is false when there is no record.
func (l *Log) MaxTimestamp(upTo kafka.Offset) (at TimestampOffset, found bool, err error) {
	at.Timestamp = kafka.NoTimestamp
	err = l.eachSegment(upTo, func(k lookup) (bool, error) {
		if found && k.known.maxTimestamp <= at.Timestamp {
			return true, nil
		}
		highest, ok, err := k.highest()
		if err == nil && ok && (!found || highest > at.Timestamp) {
			var first TimestampOffset
			if first, ok, err = k.firstFrom(highest); ok {
				at, found = first, true
			}
		}
		return true, err
	})
	return at, found, err
}

// eachSegment calls fn with the segments that hold something of [Start, upTo),
// ascending, until it returns false or an error. It begins again where something went wrong
// while segments were replaced.
func (l *Log) eachSegment(upTo kafka.Offset, fn func(lookup) (bool, error)) error {
	for {
		again, err := l.tryEachSegment(upTo, fn)
		if !again {
			return err
		}
	}
}

func (l *Log) tryEachSegment(upTo kafka.Offset, fn func(lookup) (bool, error)) (again bool, err error) {
	l.mu.Lock()
	if l.mu.closed {
		l.mu.Unlock()
		return false, fmt.Errorf("look up in log %s: %w", l.dir, ErrClosed)
	}
	start, end, cuts, replaced := l.mu.start, min(upTo, l.mu.end), l.mu.cuts, l.mu.replaced
	var seen []lookup
	for _, s := range l.mu.segments {
		if s.end > start && s.base < end {
			s.Retain()
			seen = append(seen, lookup{l: l, s: s, known: s.segmentState, from: start, upTo: end})
		}
	}
	l.mu.Unlock()
	more := true
	for _, k := range seen {
		if more && err == nil {
			more, err = fn(k)
			err = outdated(k.s, err)
			l.takeDown(err)
		}
		k.s.Release()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil && l.mu.cuts != cuts {
		// What was cut underneath looks like rot, and is none.
		err = fmt.Errorf("look up in log %s, which was cut meanwhile: %w", l.dir, ErrOffsetOutOfRange)
		return l.mu.replaced != replaced, err
	}
	return false, err
}

// firstFrom finds the first record with a time of at least ts.
func (k *lookup) firstFrom(ts kafka.Timestamp) (TimestampOffset, bool, error) {
	older, ok, err := k.known.index.floorTime(k.s, func(e logfile.TimeEntry) bool { return e.Timestamp < ts })
	if err != nil {
		return TimestampOffset{}, false, err
	}
	begin, from := k.from, k.from
	if last := k.s.base.Add(int64(older.Last)); ok {
		begin, from = max(begin, last), max(from, last+1) // what is before is older
	}
	position, err := k.known.index.floorOffset(k.s, begin)
	if err != nil {
		return TimestampOffset{}, false, err
	}
	w := logfile.NewWalk(k.s, k.s.name, k.s.behindWounds(max(position, k.known.skip), from), k.known.size)
	defer w.Close()
	for {
		at := w.Position
		h, err := w.Next()
		if errors.Is(err, io.EOF) || (err == nil && h.End() > k.upTo) {
			return TimestampOffset{}, false, k.checkWay(w, at)
		}
		if err != nil {
			return TimestampOffset{}, false, err
		}
		if h.MaxTimestamp < ts || h.End() <= k.from || h.IsEmpty() {
			continue
		}
		found, ok, err := k.inBatch(h, at, ts)
		if err == nil && ok {
			err = k.checkWay(w, at)
		}
		if err != nil || ok {
			return found, ok && err == nil, err
		}
	}
}

// checkWay looks for rot in the headers that led a walk to a position: it could have gone past
// what was looked for.
func (k *lookup) checkWay(w *logfile.Walk, to int64) error {
	return k.l.checkRead(k.s, w.Began, min(to+1, k.known.size))
}

// inBatch finds the first record of one batch with a time of at least ts, at or
// above from.
func (k *lookup) inBatch(h record.Header, at int64, ts kafka.Timestamp) (TimestampOffset, bool, error) {
	if err := k.l.checkRead(k.s, at, at+int64(h.Size())); err != nil {
		return TimestampOffset{}, false, err
	}
	var unread error
	r, found, err := record.FirstFrom(h.Size(), func(batch []byte) error {
		unread = k.s.readFull(batch, at)
		return unread
	}, k.from, ts)
	if err != nil && unread == nil {
		err = &CorruptionError{File: k.s.name, Position: at, Offset: h.BaseOffset, Cause: err}
	}
	return TimestampOffset{Timestamp: r.Timestamp, Offset: r.Offset}, found, err
}

// highest is the largest batch timestamp of the segment below upTo.
func (k *lookup) highest() (kafka.Timestamp, bool, error) {
	if k.known.end <= k.upTo && k.s.base >= k.from {
		return k.known.maxTimestamp, k.known.size > 0, nil
	}
	// Part of the segment is out of bounds: what the indexes say of all of it
	// does not count. Start at the time entry that is in bounds, if from is not
	// what cuts the segment.
	best, found, begin := kafka.NoTimestamp, false, k.from
	if k.s.base >= k.from {
		e, ok, err := k.known.index.floorTime(k.s, func(e logfile.TimeEntry) bool { return k.s.base.Add(int64(e.Last)) < k.upTo })
		if err != nil {
			return 0, false, err
		}
		if ok {
			begin = k.s.base.Add(int64(e.Last))
		}
	}
	position, err := k.known.index.floorOffset(k.s, begin)
	if err != nil {
		return 0, false, err
	}
	w := logfile.NewWalk(k.s, k.s.name, max(position, k.known.skip), k.known.size)
	defer w.Close()
	for {
		at := w.Position
		h, err := w.Next()
		if errors.Is(err, io.EOF) || (err == nil && h.End() > k.upTo) {
			return best, found, k.checkWay(w, at)
		}
		if err != nil {
			return 0, false, err
		}
		if h.End() > k.from && !h.IsEmpty() && (!found || h.MaxTimestamp > best) {
			best, found = h.MaxTimestamp, true
		}
	}
}
