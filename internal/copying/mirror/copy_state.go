package mirror

import (
	"math"
	"time"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// DivergenceDelay is how long the source must keep reporting a truncated or recreated log before the partition
// counts as diverged. One response is not enough, because a deposed leader may report once that the mirror's end is
// beyond its own.
const DivergenceDelay = time.Minute

// Tail describes the local log of a mirror partition: its start offset, its end offset and its last record.
type Tail struct {
	Start, End kafka.Offset
	Last       kafka.Offset // offset of the last record, or NoOffset if the log has none
	Cleaned    kafka.Offset // compaction may have removed records below this offset
}

// CopyState is the state of one mirror partition while the partition's leader copies from the source. Call Begin
// before using the zero value.
type CopyState struct {
	// DivergenceDelay overrides the constant of the same name if it is positive. Tests with shortened timeouts set
	// it.
	DivergenceDelay time.Duration
	// Expected is a record that the source must still have when copying reaches it. It applies only while the
	// mirror ends below Expected.End.
	Expected ExpectedRecord

	tail        Tail
	hasTopicIDs bool // true if the mirror and the source both know the source's topic id
	// checked is the offset that the divergence check has reached, or NoOffset once the check has passed.
	checked       kafka.Offset
	matched       bool         // matched is true if the divergence check has found one of the mirror's records at the source.
	deleted       kafka.Offset // deleted is the source's log start offset, as last reported while both logs agreed.
	sourceOffsets SourceOffsets
	hasCopied     bool
	skipped       int64
	suspicion     suspicionTimer
}

// ExpectedRecord identifies the source's record at offset End-1 by its hash. It is stored when consumer groups get
// committed offsets that the mirror has not reached yet, so that the mirror can verify later that the source has
// not rewritten those offsets. The zero value expects no record.
type ExpectedRecord struct {
	End kafka.Offset
	Sum uint64
}

const lostExpected = "the source has lost records below the offsets that groups here have inherited, so they would skip its new ones"

// SourceOffsets holds the log start offset, last stable offset and high watermark that the source reported last.
type SourceOffsets struct{ Start, Stable, End kafka.Offset }

// suspicionTimer measures how long the source has kept sending responses that suggest a divergence.
type suspicionTimer struct {
	first, last time.Time
	count       int
}

// observe counts one suspicious response, and reports whether such responses have persisted for `delay`. A pause of
// more than half the delay restarts the timer.
func (s *suspicionTimer) observe(now time.Time, delay time.Duration) bool {
	if s.count == 0 || now.Sub(s.last) > delay/2 {
		*s = suspicionTimer{first: now}
	}
	s.last, s.count = now, s.count+1
	return now.Sub(s.first) >= delay
}

func (c *CopyState) divergenceDelay() time.Duration {
	if c.DivergenceDelay > 0 {
		return c.DivergenceDelay
	}
	return DivergenceDelay
}

// Begin starts the divergence check. The check must follow every new connection, error, pause or leader change,
// because the source may have lost records meanwhile and written others at the same offsets.
//
// The check fetches again from the mirror's last record up to the mirror's log end offset. Comparing only the last
// record would prove little, because the mirror has fillers (batches without records) where the source had aborted
// records.
func (c *CopyState) Begin(t Tail, identified bool) {
	c.tail, c.hasTopicIDs, c.checked, c.matched = t, identified, max(t.Start, t.Last), false
	c.hasCopied = c.hasCopied || t.Last != kafka.NoOffset || t.Start > 0
	c.sourceOffsets = SourceOffsets{kafka.NoOffset, kafka.NoOffset, kafka.NoOffset}
}

// IsChecking reports whether the divergence check that Begin started is still in progress.
func (c *CopyState) IsChecking() bool { return c.checked != kafka.NoOffset }

// SourceOffsets returns the offsets that the source reported last. They are NoOffset until the source has responded
// after Begin.
func (c *CopyState) SourceOffsets() SourceOffsets { return c.sourceOffsets }

// Skipped returns the number of offsets that the source had deleted before they were copied.
func (c *CopyState) Skipped() int64 { return c.skipped }

// From returns the offset for the next fetch from the source.
func (c *CopyState) From() kafka.Offset {
	// Once the divergence check has read up to the source's last stable offset, it fetches at the mirror's end, to
	// learn whether the source's log reaches that far.
	if !c.IsChecking() || c.sourceOffsets.Stable != kafka.NoOffset && c.checked >= c.sourceOffsets.Stable {
		return c.tail.End
	}
	return c.checked
}

// IsStarved reports whether the source's last stable offset is beyond the records that the source has sent. However
// long this lasts, it does not prove an offset gap: Kafka returns empty responses without an error while its tiered
// storage is slow.
func (c *CopyState) IsStarved() bool { return c.From() < c.sourceOffsets.Stable }

// Outcome is the result of handling one fetch response, apart from the batches to append. If Pause or Diverged is
// set, the CopyState needs another Begin before copying continues.
type Outcome struct {
	Pause    *mirrorsource.Error
	Diverged *Difference
	// Skipped holds the offsets that the source deleted before they were copied. IsFirst is true if nothing had
	// been copied before those offsets.
	Skipped Span
	IsFirst bool
	// Unchecked holds the offsets of local records that may exist only in this cluster, because the divergence
	// check passed without finding a record to compare.
	Unchecked Span
	// Unmet holds the offsets up to the ExpectedRecord, if the source no longer has that record and copying was
	// interrupted. The source may have written other records at these offsets.
	Unmet Span
}

// Span is the half-open offset range [From, To).
type Span struct{ From, To kafka.Offset }

// IsEmpty reports whether the span contains no offset.
func (s Span) IsEmpty() bool { return s.To <= s.From }

// HandleFetch evaluates the source's response to a fetch at the offset From, and adds the batches that must be
// appended to `into`. If that append fails, the caller must call Begin again. The callback `own` reads the local
// batch that contains the offset Tail.Last.
func (c *CopyState) HandleFetch(now time.Time, f mirrorsource.Fetched, own func() ([]byte, error), into *AppendBuffer) Outcome {
	from := c.From()
	switch {
	case f.Error != nil:
		return Outcome{Pause: f.Error}
	case f.OutOfRange && f.Start <= from:
		return c.suspectDivergence(now, from, "the source's log ends below the end of the copy")
	case c.IsChecking() && !c.hasTopicIDs && f.Start != kafka.NoOffset && f.Start < c.tail.Start:
		return c.suspectDivergence(now, f.Start, "the source's log starts below where it had started, as that of a new topic does")
	case f.OutOfRange:
		return c.skipTo(f.Start, into)
	case c.tail.End < c.Expected.End && f.End != kafka.NoOffset && f.End < c.Expected.End:
		return c.suspectDivergence(now, c.Expected.End-1, lostExpected)
	}
	c.sourceOffsets = SourceOffsets{f.Start, f.Stable, f.End}
	if !c.IsChecking() {
		return c.add(f, into)
	}
	if from == c.tail.End {
		c.suspicion = suspicionTimer{} // The source's log reaches the mirror's end, whether or not those records are committed.
	}
	if from != c.checked {
		return Outcome{}
	}
	return c.compare(f, own)
}

// add copies the batches of a fetch response to `into`. If the response has something else at the offset of the
// ExpectedRecord, add copies nothing and reports a divergence.
func (c *CopyState) add(f mirrorsource.Fetched, into *AppendBuffer) (o Outcome) {
	from, at := c.tail.End, c.Expected.End-1
	end, err := into.Add(from, f)
	if from <= at && at < end {
		there, _ := DigestRangeOf(f, at, at+1, math.MaxInt) // an unreadable record counts as missing
		switch isThere := len(there.Records) > 0; {
		case isThere && there.Records[0].Sum != c.Expected.Sum, there.isAbortedOrMarker(at):
			into.Reset()
			return Outcome{Diverged: &Difference{at, lostExpected}}
		case !isThere && c.tail.Last != kafka.NoOffset:
			o.Unmet = Span{max(0, f.Start), at + 1}
		}
	}
	c.tail.End, c.hasCopied, c.deleted = end, c.hasCopied || end > from, max(c.deleted, f.Start)
	o.Pause = err
	return o
}

// suspectDivergence handles a response that suggests a divergence. It pauses the partition, and reports the
// divergence only once such responses have persisted for the divergence delay.
func (c *CopyState) suspectDivergence(now time.Time, at kafka.Offset, reason string) Outcome {
	if c.suspicion.observe(now, c.divergenceDelay()) {
		return Outcome{Diverged: &Difference{at, reason}}
	}
	return Outcome{Pause: mirrorsource.Errorf(mirrorsource.Shorter, "%s; if that lasts for a minute, the partition has diverged", reason)}
}

// skipTo continues at the source's log start offset, after the source has deleted the offsets that were to be
// fetched. Stopping instead would halt every repartition topic, which Kafka Streams purges twice a minute.
func (c *CopyState) skipTo(start kafka.Offset, into *AppendBuffer) Outcome {
	c.sourceOffsets.Start = start
	if c.IsChecking() {
		return c.checkedTo(start)
	}
	outcome := Outcome{Skipped: Span{c.tail.End, start}, IsFirst: !c.hasCopied}
	end := into.fill(c.tail.End, start)
	// If nothing was copied yet, a source log that starts at, say, offset 100 does not count as skipped offsets.
	if c.hasCopied {
		c.skipped += int64(end - c.tail.End)
	}
	c.tail.End, c.deleted = end, max(c.deleted, start)
	return outcome
}

// checkedTo advances the divergence check to `offset`, and finishes the check at the mirror's end. If no record
// could be compared, the local records are reported as unchecked: a source that has deleted or compacted the
// mirror's last record may have lost it first.
func (c *CopyState) checkedTo(offset kafka.Offset) Outcome {
	if c.checked = offset; offset < c.tail.End {
		return Outcome{}
	}
	c.checked, c.suspicion = kafka.NoOffset, suspicionTimer{}
	if c.matched {
		return Outcome{}
	}
	return Outcome{Unchecked: Span{max(c.tail.Start, c.deleted), c.tail.Last + 1}}
}

// compare continues the divergence check with one fetch response. The first response begins with the batch that
// contains the mirror's last record, and that whole batch is compared.
func (c *CopyState) compare(f mirrorsource.Fetched, own func() ([]byte, error)) Outcome {
	from, here := c.checked, DigestRange{From: c.checked, To: c.tail.End}
	if from == c.tail.Last && len(f.Batches) > 0 {
		ours, err := own()
		if err != nil {
			return Outcome{Pause: mirrorsource.Errorf(mirrorsource.Corrupt, "read the end of the copy: %v", err)}
		}
		from = max(c.tail.Start, f.Start, min(baseOf(ours), from), min(baseOf(f.Batches), from))
		var unread *mirrorsource.Error
		if here, unread = DigestRangeOf(mirrorsource.Fetched{Batches: ours}, from, c.tail.End, math.MaxInt); unread != nil {
			return Outcome{Pause: unread}
		}
		here.To = c.tail.End // after its last record, the mirror has only empty filler batches
	}
	there, unread := DigestRangeOf(f, from, c.tail.End, math.MaxInt)
	if unread != nil {
		return Outcome{Pause: unread}
	}
	if d := firstDifference(here, there, c.tail.Cleaned); d != nil {
		return Outcome{Diverged: d}
	}
	for x, y := range Pairs(here, there) {
		c.matched = c.matched || x != nil && y != nil
	}
	return c.checkedTo(max(c.checked, there.To))
}

// baseOf returns the base offset of the first batch, or 0 if that batch cannot be read.
func baseOf(batches []byte) kafka.Offset {
	b, _ := firstBatch(batches) // DigestRangeOf reports the error to the caller
	return b.BaseOffset
}
