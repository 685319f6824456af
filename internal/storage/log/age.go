package log

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// Dates holds the append times of a segment. The leader sends them with fetched records, so that the follower's
// segments have the same age for retention.
type Dates = logfile.Dates

// These constants limit how far a record timestamp may differ from the segment's append times and still be used for
// retention.
const (
	plausibleBefore = 24 * 3600 * 1000 // milliseconds before the first append
	plausibleAfter  = 3600 * 1000      // milliseconds after the last append, or after now
)

// ageFromLocked returns the time from which a segment's age is measured for retention.ms. As in Kafka, this is the
// largest record timestamp. If that timestamp is more than a day before the first append, or still more than an
// hour in the future, the time of the last append is used instead. (Kafka deletes back-filled old records at the
// next retention check, and never deletes a record dated in the future.) A future timestamp counts once its time
// has come, because the broker's clock may have been behind.
func (s *segmentState) ageFromLocked(now kafka.Timestamp) kafka.Timestamp {
	if s.firstAppend == kafka.NoTimestamp {
		return s.maxTimestamp
	}
	return AgeFrom(s.maxTimestamp, s.firstAppend, s.lastAppend, now)
}

// AgeFrom returns the time from which retention counts the age of records with the largest timestamp `maxTimestamp`,
// in a segment with the given first and last append times. See segmentState.ageFromLocked.
func AgeFrom(maxTimestamp, firstAppend, lastAppend, now kafka.Timestamp) kafka.Timestamp {
	if maxTimestamp < firstAppend-plausibleBefore || maxTimestamp > max(lastAppend, now)+plausibleAfter {
		return lastAppend
	}
	return maxTimestamp
}

// dateLocked updates the segment's first and last append times for an append. The parameter `from` holds the
// leader's append times for these records, if the leader sent any.
func (s *segmentState) dateLocked(now kafka.Timestamp, from Dates) {
	switch {
	case !from.IsKnown():
		if s.firstAppend == kafka.NoTimestamp {
			s.firstAppend = now
		}
		s.lastAppend = max(s.lastAppend, now)
	case s.origin == from.Base:
		s.firstAppend, s.lastAppend = from.First, from.Last
	case s.firstAppend == kafka.NoTimestamp:
		// This segment holds only a part of the leader's segment. The records may be a back-fill of old timestamps,
		// which the leader's earlier First time would hide.
		s.firstAppend, s.lastAppend = from.Last, from.Last
	default:
		s.firstAppend, s.lastAppend = max(s.firstAppend, from.First), max(s.lastAppend, from.Last)
	}
}

// endsBeforeLocked reports whether the segment must be rolled for reasons of time before the next append. A
// follower rolls where the leader's segment ends, because old records that share a segment with newer records would
// be retained too long.
func (s *Segment) endsBeforeLocked(c *Config, written, now kafka.Timestamp, from Dates) bool {
	if from.IsKnown() {
		return s.end == from.Base
	}
	return s.oldLocked(c, now) || written < now-plausibleBefore && s.shortensLocked(c, now)
}

// Back-filled records may lose a sixteenth of retention.ms, or a minute if that is more, because they share a
// segment with older records. This tolerance limits how often a back-fill rolls the segment.
const (
	shortenedShare = 16
	shortenedLeast = 60_000
)

// shortensLocked reports whether back-filled records need a new segment to get their full retention. For example,
// with a week's retention, an old record loaded on Sunday into a segment dated Monday would be deleted the next
// day.
func (s *segmentState) shortensLocked(c *Config, now kafka.Timestamp) bool {
	age := int64(now - max(s.maxTimestamp, s.firstAppend))
	return c.RetentionMs >= 0 && s.ageFromLocked(now) == s.maxTimestamp && age > max(c.RetentionMs/shortenedShare, shortenedLeast)
}

// Ages groups the methods of a log that deal with append times, and that pass those times from one replica to
// another.
type Ages struct{ l *Log }

// Ages returns the accessor for the log's append times.
func (l *Log) Ages() Ages { return Ages{l} }

// Of returns the append times of the segment from which the range r was read, or the zero Dates if they are
// unknown.
func (a Ages) Of(r Range) Dates {
	s := r.Source
	if s == nil {
		return Dates{}
	}
	a.l.mu.Lock()
	defer a.l.mu.Unlock()
	if s.firstAppend == kafka.NoTimestamp {
		return Dates{}
	}
	epoch, _ := a.l.mu.epochs.At(s.end - 1)
	return Dates{Base: s.base, End: s.end, Epoch: epoch, First: s.firstAppend, Last: s.lastAppend}
}

// justWritten is the age, in milliseconds, below which a follower does not save the leader's append time of fetched
// records to disk first. After a crash, the follower dates such records as if they were appended during recovery, which
// is accurate enough for retention when the records are this recent.
const justWritten = 10_000

// MustStore reports whether the leader's append times d must be stored before the fetched records are appended.
// After a crash before the next checkpoint, recovery uses its own time as the append time. That would extend the
// retention of records whose timestamp, `written`, is too implausible to be used.
func (a Ages) MustStore(d Dates, written, now kafka.Timestamp) bool {
	believed := now-plausibleBefore/2 < written && written < now+plausibleAfter
	if !d.IsKnown() || believed || now-d.Last < justWritten {
		return false
	}
	a.l.mu.Lock()
	defer a.l.mu.Unlock()
	return !slices.Contains(a.l.mu.copied, d)
}

// Store makes the leader's append times durable before the matching records are appended. The call blocks on disk
// I/O.
func (a Ages) Store(d Dates) error {
	l := a.l
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	sealed := l.unsealed()[0].base
	l.mu.Lock()
	all := slices.DeleteFunc(slices.Clone(l.mu.copied), func(x Dates) bool { return x.End <= sealed || x.Base >= d.Base })
	all = append(all[:min(len(all), logfile.DatesMax-1)], d)
	l.mu.copied = all
	l.mu.Unlock()
	// Ignore a full disk, because the follower must keep copying transaction markers. Without the file, a crash
	// only makes these records stay longer.
	if err := logfile.StoreDates(l.fsys, l.dir, l.key, all); err != nil && !harmless(err) {
		return l.broken(fmt.Errorf("store the dates of copied records: %w", err))
	}
	return nil
}

// recover applies the stored append times to the segments that recovery has dated with the current time. Records
// that reuse the same offsets after a truncation have a later leader epoch, and do not get the stored times.
func (a Ages) recover(v *survey) {
	l := a.l
	l.mu.copied = logfile.ReadDates(v.files, l.dir, l.key)
	for _, p := range v.pieces[:v.used] {
		s := p.seg
		if p.side != nil || s.size == 0 {
			continue
		}
		epoch, known := l.mu.epochs.At(s.end - 1)
		at := slices.IndexFunc(l.mu.copied, func(d Dates) bool { return d.Base <= s.base && s.end <= d.End && epoch <= d.Epoch })
		if known && at >= 0 {
			s.firstAppend = kafka.NoTimestamp
			s.dateLocked(kafka.NoTimestamp, l.mu.copied[at])
		}
	}
}

// RollDeleted rolls the active segment if all its records are below the log start offset, so that the segment can
// be deleted. Only the log's writer may call it.
func (a Ages) RollDeleted() error {
	if a.l.Start() < a.l.End() || !a.l.files.mayRoll() {
		return nil
	}
	return a.l.Roll()
}
