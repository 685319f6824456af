package log

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// Reason is why Retain deleted a segment.
type Reason uint8

// The reasons.
const (
	BelowStart Reason = iota + 1 // DeleteRecords raised the log start above it
	TooOld                       // retention.ms
	TooMuch                      // retention.bytes
	Evicted                      // local.retention.ms or local.retention.bytes; the store has the records
)

// String names the setting or request behind the reason.
func (r Reason) String() string {
	return [...]string{"", "log start", "retention.ms", "retention.bytes", "local retention"}[min(r, Evicted)]
}

func (r Reason) cause() permit.Cause {
	return [...]permit.Cause{BelowStart: permit.BelowStart, TooOld: permit.RetentionMs, TooMuch: permit.RetentionBytes,
		Evicted: permit.Evicted}[r]
}

// Deleted is a segment that Retain took out of the log.
type Deleted struct {
	Base, End kafka.Offset
	Size      int64
	Reason    Reason
}

func (s *segmentState) expiredLocked(c *Config, now kafka.Timestamp) bool {
	from := s.ageFromLocked(now)
	if c.byTimestamp && s.maxTimestamp > 0 {
		from = min(from, s.maxTimestamp)
	}
	return c.RetentionMs >= 0 && s.size > 0 && int64(now-from) > c.RetentionMs
}

// Retain takes the oldest segments out of the log: those below the log start,
// those older than retention.ms and as many as retention.bytes demands. It never
// takes the active segment (see RollExpired) nor one that reaches above
// highWatermark or into an open transaction. The log start is durable before anything goes; the files are
// renamed, and Sweep removes them. With an error, too, it returns what is gone.
// It waits for the disk.
func (l *Log) Retain(now kafka.Timestamp, highWatermark kafka.Offset) ([]Deleted, error) {
	return l.RetainReleased(now, highWatermark, permit.Released{})
}

// RetainReleased is Retain for a log that may name groups. It stops at what they have not released.
func (l *Log) RetainReleased(now kafka.Timestamp, highWatermark kafka.Offset, released permit.Released) ([]Deleted, error) {
	return l.retain(new(l.settings()), now, min(highWatermark, max(l.Start(), l.ReleasedEnd(released))), released)
}

// Due is the end of what Retain would take out if no group were named, 0 where that is nothing.
func (l *Log) Due(now kafka.Timestamp, highWatermark kafka.Offset) kafka.Offset {
	c := l.settings()
	l.mu.Lock()
	defer l.mu.Unlock()
	if list := l.expendableLocked(&c, now, highWatermark); len(list) > 0 {
		return list[len(list)-1].End
	}
	return 0
}

func (l *Log) retain(c *Config, now kafka.Timestamp, highWatermark kafka.Offset, released permit.Released) ([]Deleted, error) {
	l.mu.Lock()
	some, err := len(l.expendableLocked(c, now, highWatermark)) > 0, l.usableLocked()
	l.mu.Unlock()
	if !some { // without the turn, which undoes a checkpoint that is prepared
		return nil, err
	}
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return nil, err
	}
	l.mu.Lock()
	deleted := l.expendableLocked(c, now, highWatermark)
	l.mu.Unlock()
	for from := 0; from < len(deleted); { // one permit for each run of one reason
		to := from + 1
		for to < len(deleted) && deleted[to].Reason == deleted[from].Reason {
			to++
		}
		allowed, err := l.grantReleased(deleted[from].Reason.cause(), deleted[from].Base, deleted[to-1].End, released)
		if err == nil {
			err = l.storeStart(allowed)
		}
		if err != nil {
			return deleted[:from], err
		}
		if err := l.takeOut(allowed, to-from, now); err != nil {
			return deleted[:to], err
		}
		from = to
	}
	return deleted, nil
}

// SweepIsDue reports whether Sweep would remove anything. Unlike that, it leaves a checkpoint that
// is prepared as it is.
func (l *Log) SweepIsDue(now kafka.Timestamp) bool {
	latest := now + kafka.Timestamp(l.settings().FileDeleteDelay.Milliseconds())
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.mu.dying { // the clock may have been a month ahead when the segment went
		l.mu.dying[i].due = min(l.mu.dying[i].due, latest)
	}
	return slices.ContainsFunc(l.mu.dying, func(d pendingDelete) bool { return d.due <= now })
}

// DropBelowStart is Retain that goes by no setting: it takes only the segments below the log start.
func (l *Log) DropBelowStart(now kafka.Timestamp, highWatermark kafka.Offset) ([]Deleted, error) {
	return l.retain(&Config{RetentionMs: -1, RetentionBytes: -1}, now, highWatermark, permit.Released{})
}

// expendableLocked lists the leading segments that may go.
func (l *Log) expendableLocked(c *Config, now kafka.Timestamp, highWatermark kafka.Offset) []Deleted {
	var out []Deleted
	over, bound := int64(-1), l.transactions.retainableLocked(highWatermark)
	if c.RetentionBytes >= 0 {
		over = l.mu.size - c.RetentionBytes
	}
	if over >= 0 && c.Compacts {
		over -= l.uncountedLocked(c, now)
	}
	for _, s := range l.mu.segments[:len(l.mu.segments)-1] {
		d := Deleted{Base: s.base, End: s.end, Size: s.size}
		switch {
		case s.end > bound:
			return out
		case s.end <= l.mu.start:
			d.Reason = BelowStart
		case s.expiredLocked(c, now):
			d.Reason = TooOld
		case over >= s.size:
			d.Reason = TooMuch
		default:
			return out
		}
		if c.evicts && d.Reason != BelowStart {
			d.Reason = Evicted
		}
		over -= s.size
		out = append(out, d)
	}
	return out
}

// dropPrefix raises the log start to the end of a permit, durably, and takes the first n segments out.
// The caller has the turn.
func (l *Log) dropPrefix(allowed permit.Permit, n int, now kafka.Timestamp) error {
	if err := l.storeStart(allowed); err != nil {
		return err
	}
	return l.takeOut(allowed, n, now)
}

// storeStart is the first half of dropPrefix. After an error the log is as it was.
func (l *Log) storeStart(allowed permit.Permit) error {
	if start := max(l.Start(), allowed.To); start > l.disk.bounds.Start {
		return l.storeRaisedStart(allowed, start)
	}
	return nil
}

// storeRaisedStart stores a higher log start, after what must outlast the records below it.
func (l *Log) storeRaisedStart(_ permit.Permit, start kafka.Offset) error {
	if err := l.syncWindowFor(start); err != nil {
		return err
	}
	if err := l.storeEpochHistory(start); err != nil {
		return l.broken(err)
	}
	if err := l.storeBounds(logfile.Bounds{Start: start, Cut: l.disk.bounds.Cut}); err != nil {
		return l.broken(err)
	}
	return nil
}

// takeOut is the second half. Also after an error the segments are no longer part of the log.
func (l *Log) takeOut(allowed permit.Permit, n int, now kafka.Timestamp) error {
	l.mu.Lock()
	gone := l.exchangeLocked(0, n)
	l.raiseStartLocked(allowed.To)
	l.mu.Unlock()
	err := l.markDeleted(allowed, gone, now+kafka.Timestamp(l.settings().FileDeleteDelay.Milliseconds()))
	if err == nil {
		err = l.storeManifest()
	}
	if err != nil {
		return l.broken(err)
	}
	return nil
}

func (l *Log) raiseStartLocked(start kafka.Offset) {
	l.mu.start = max(l.mu.start, start)
	l.mu.epochs = l.mu.epochs.CutPrefix(l.mu.start)
	l.mu.epochHistory = l.mu.epochHistory.KeepBelow(l.mu.start, epochsBelowStart)
	l.changedLocked()
}

// broken takes the log offline after an error that cannot be tried again.
func (l *Log) broken(err error) error {
	if !harmless(err) {
		l.fail(err)
	}
	return fmt.Errorf("log %s: %w", l.dir, err)
}

// SetStart raises the log start offset (DeleteRecords). It is durable when
// SetStart returns. A start at or below the present one changes nothing; one
// above End is ErrOffsetOutOfRange. Segments below it go with the next Retain.
func (l *Log) SetStart(to kafka.Offset) error {
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.Lock()
	start, end := l.mu.start, l.mu.end
	l.mu.Unlock()
	if to <= start {
		return nil
	}
	if to > end {
		return fmt.Errorf("set start of log %s to %d, which ends at %d: %w", l.dir, to, end, ErrOffsetOutOfRange)
	}
	allowed, err := l.grant(permit.StartRaised, start, to)
	if err != nil {
		return err
	}
	if err := l.storeRaisedStart(allowed, to); err != nil {
		return err
	}
	l.mu.Lock()
	l.raiseStartLocked(to)
	l.mu.Unlock()
	return nil
}
