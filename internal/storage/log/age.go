package log

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// Dates travel with the records that a follower fetches, so that its segments are as old as its leader's.
type Dates = logfile.Dates

// How far a record's time may lie from when its segment was written and still
// decide how long it is kept.
const (
	believedBefore = 24 * 3600 * 1000 // milliseconds before the first append
	believedAfter  = 3600 * 1000      // milliseconds after the last append, or after now
)

// ageFromLocked is the time from which a segment's age counts for retention.ms.
// As in Kafka it is the largest timestamp of its records, unless that is absurd:
// more than a day before the segment's first append, or still in the future.
// Then it is the time of the last append. (Kafka deletes a back-fill
// of old records at the next pass, and never deletes a record from the future.)
// A timestamp that has come to pass counts: it may have been the broker's clock that was behind.
func (s *segmentState) ageFromLocked(now kafka.Timestamp) kafka.Timestamp {
	if s.firstAppend == kafka.NoTimestamp {
		return s.maxTimestamp
	}
	if s.maxTimestamp < s.firstAppend-believedBefore || s.maxTimestamp > max(s.lastAppend, now)+believedAfter {
		return s.lastAppend
	}
	return s.maxTimestamp
}

// dateLocked notes an append. from is what the leader has said of the records, if anything.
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
		// Only a part of the leader's segment. It may be a back-fill, which the earlier First would hide.
		s.firstAppend, s.lastAppend = from.Last, from.Last
	default:
		s.firstAppend, s.lastAppend = max(s.firstAppend, from.First), max(s.lastAppend, from.Last)
	}
}

// endsBeforeLocked reports whether time closes the segment before an append. A copy ends where the leader's segment does:
// in one segment with newer records, old ones would wait for those.
func (s *Segment) endsBeforeLocked(c *Config, written, now kafka.Timestamp, from Dates) bool {
	if from.IsKnown() {
		return s.end == from.Base
	}
	return s.oldLocked(c, now) || written < now-believedBefore && s.shortensLocked(c, now)
}

// A back-fill may lose a sixteenth of its retention, or a minute, to older records in its segment. That bounds how often it rolls.
const (
	shortenedShare = 16
	shortenedLeast = 60_000
)

// shortensLocked reports whether a back-fill needs a new segment. After a record of Monday, one that is loaded on Sunday would
// go on the next day.
func (s *segmentState) shortensLocked(c *Config, now kafka.Timestamp) bool {
	age := int64(now - max(s.maxTimestamp, s.firstAppend))
	return c.RetentionMs >= 0 && s.ageFromLocked(now) == s.maxTimestamp && age > max(c.RetentionMs/shortenedShare, shortenedLeast)
}

// Ages is the side of a log that passes the age of records from one replica to another.
type Ages struct{ l *Log }

// Ages returns that side.
func (l *Log) Ages() Ages { return Ages{l} }

// Of returns the dates of the segment that was read.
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

// justWritten is for how many milliseconds after an append its date is as good as the time of a recovery.
const justWritten = 10_000

// MustStore reports whether a crash before the next checkpoint would make copied records younger. Recovery dates by its own
// time, which matters where their timestamp, written, is not believed then.
func (a Ages) MustStore(d Dates, written, now kafka.Timestamp) bool {
	believed := now-believedBefore/2 < written && written < now+believedAfter
	if !d.IsKnown() || believed || now-d.Last < justWritten {
		return false
	}
	a.l.mu.Lock()
	defer a.l.mu.Unlock()
	return !slices.Contains(a.l.mu.copied, d)
}

// Store makes dates durable before their records are appended. It waits for the disk.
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
	// A full disk must go on copying markers. Without the file, a crash only makes these records stay longer.
	if err := logfile.StoreDates(l.fsys, l.dir, l.key, all); err != nil && !harmless(err) {
		return l.broken(fmt.Errorf("store the dates of copied records: %w", err))
	}
	return nil
}

// recover gives the stored dates to the segments that recovery has dated by its own time. After a cut, other records may
// have the same offsets: those have a later epoch.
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

// RollDeleted closes the active segment if all of it lies below the log start, so that its bytes can go. It is the writer's.
func (a Ages) RollDeleted() error {
	if a.l.Start() < a.l.End() || !a.l.files.mayRoll() {
		return nil
	}
	return a.l.Roll()
}
