package convert

import (
	"math"
	"time"

	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// Patience is how long a source has to give the same answer before it is believed. A deposed leader says once that
// our end is beyond its own.
const Patience = time.Minute

// Tail is how the log of a mirror ends.
type Tail struct {
	Start, End kafka.Offset
	Last       kafka.Offset // of its last record; NoOffset: it has none
	Cleaned    kafka.Offset // below it, compaction may have removed records
}

// Course is one partition of a mirror, as its leader copies it. The zero value needs Begin.
type Course struct {
	// Patience stands for the constant where it is set, in a world whose time is short.
	Patience time.Duration
	// Expected counts while the copy ends below it.
	Expected Expected

	tail       Tail
	identified bool         // both sides have a topic id
	checked    kafka.Offset // the check has come so far; NoOffset: it has passed
	matched    bool         // the check has found a record of ours at the source
	deleted    kafka.Offset // the source's start, as last told while both sides agreed
	marks      Marks
	hasCopied  bool
	skipped    int64
	shorter    streak
}

// Expected is the record just below End, which the source had when groups got offsets that the copy had not reached yet.
// The zero value is none.
type Expected struct {
	End kafka.Offset
	Sum uint64
}

const lostExpected = "the source has lost records below the offsets that groups here have inherited, so they would skip its new ones"

// Marks are those of the source, as it has told them last.
type Marks struct{ Start, Stable, End kafka.Offset }

// streak is an answer that is given again and again.
type streak struct {
	first, last time.Time
	count       int
}

// note reports whether the answer has lasted. A break of half the patience begins the count anew.
func (s *streak) note(now time.Time, patience time.Duration) bool {
	if s.count == 0 || now.Sub(s.last) > patience/2 {
		*s = streak{first: now}
	}
	s.last, s.count = now, s.count+1
	return now.Sub(s.first) >= patience
}

func (c *Course) patience() time.Duration {
	if c.Patience > 0 {
		return c.Patience
	}
	return Patience
}

// Begin starts the check that comes after every new connection, error, pause or change of a leader: the source may have lost
// records meanwhile, and written others in their place. It fetches again from our last record up to our end. The last record
// alone would prove little, for we hold fillers where the source had aborted ones.
func (c *Course) Begin(t Tail, identified bool) {
	c.tail, c.identified, c.checked, c.matched = t, identified, max(t.Start, t.Last), false
	c.hasCopied = c.hasCopied || t.Last != kafka.NoOffset || t.Start > 0
	c.marks = Marks{kafka.NoOffset, kafka.NoOffset, kafka.NoOffset}
}

// IsChecking reports whether the check has not passed yet.
func (c *Course) IsChecking() bool { return c.checked != kafka.NoOffset }

// Marks are NoOffset until the source has answered after Begin.
func (c *Course) Marks() Marks { return c.marks }

// Skipped counts the offsets that the source had deleted before they were copied.
func (c *Course) Skipped() int64 { return c.skipped }

// From is the offset to fetch next.
func (c *Course) From() kafka.Offset {
	// A check that has read all that is committed asks whether the source's log reaches our end at all.
	if !c.IsChecking() || c.marks.Stable != kafka.NoOffset && c.checked >= c.marks.Stable {
		return c.tail.End
	}
	return c.checked
}

// IsStarved reports whether the source says that it has more than it has sent. However long that lasts, it proves no hole:
// Kafka answers with nothing, and without an error, while its tiered storage is slow.
func (c *Course) IsStarved() bool { return c.From() < c.marks.Stable }

// Outcome is what an answer means, besides the batches to append. With Pause or Diverged, the course needs Begin before it goes on.
type Outcome struct {
	Pause    *source.Error
	Diverged *Difference
	// Skipped are offsets that the source has deleted before they were copied. IsFirst: nothing was copied before them.
	Skipped Span
	IsFirst bool
	// Unchecked are records here that may be the only copy: the check has passed without one to compare.
	Unchecked Span
	// Unmet are the offsets up to the expected record, if that is gone and the copy was interrupted: they may have other records.
	Unmet Span
}

// Span is the offsets [From, To).
type Span struct{ From, To kafka.Offset }

// IsEmpty reports whether it has none.
func (s Span) IsEmpty() bool { return s.To <= s.From }

// Take judges the answer to a fetch at From, and adds to into what has to be appended. If that fails, the course needs
// Begin. own reads the batch that has Tail.Last.
func (c *Course) Take(now time.Time, f source.Fetched, own func() ([]byte, error), into *Copy) Outcome {
	from := c.From()
	switch {
	case f.Error != nil:
		return Outcome{Pause: f.Error}
	case f.OutOfRange && f.Start <= from:
		return c.doubt(now, from, "the source's log ends below the end of the copy")
	case c.IsChecking() && !c.identified && f.Start != kafka.NoOffset && f.Start < c.tail.Start:
		return c.doubt(now, f.Start, "the source's log starts below where it had started, as that of a new topic does")
	case f.OutOfRange:
		return c.skipTo(f.Start, into)
	case c.tail.End < c.Expected.End && f.End != kafka.NoOffset && f.End < c.Expected.End:
		return c.doubt(now, c.Expected.End-1, lostExpected)
	}
	c.marks = Marks{f.Start, f.Stable, f.End}
	if !c.IsChecking() {
		return c.add(f, into)
	}
	if from == c.tail.End {
		c.shorter = streak{} // the source's log reaches that far, committed or not
	}
	if from != c.checked {
		return Outcome{}
	}
	return c.compare(f, own)
}

// add goes on copying, unless the answer has another record in place of the expected one.
func (c *Course) add(f source.Fetched, into *Copy) (o Outcome) {
	from, at := c.tail.End, c.Expected.End-1
	end, err := into.Add(from, f)
	if from <= at && at < end {
		there, _ := SideOf(f, at, at+1, math.MaxInt) // a record that cannot be read is not met
		switch isThere := len(there.Records) > 0; {
		case isThere && there.Records[0].Sum != c.Expected.Sum, there.isVoid(at):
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

// doubt is an answer that means a divergence once it has lasted.
func (c *Course) doubt(now time.Time, at kafka.Offset, reason string) Outcome {
	if c.shorter.note(now, c.patience()) {
		return Outcome{Diverged: &Difference{at, reason}}
	}
	return Outcome{Pause: source.Errorf(source.Shorter, "%s; if that lasts for a minute, the partition has diverged", reason)}
}

// skipTo goes on where the source starts. Stopping would halt every repartition topic, which Kafka Streams purges twice a minute.
func (c *Course) skipTo(start kafka.Offset, into *Copy) Outcome {
	c.marks.Start = start
	if c.IsChecking() {
		return c.checkedTo(start)
	}
	outcome := Outcome{Skipped: Span{c.tail.End, start}, IsFirst: !c.hasCopied}
	end := into.fill(c.tail.End, start)
	if c.hasCopied { // a first copy that begins at 100 has skipped nothing
		c.skipped += int64(end - c.tail.End)
	}
	c.tail.End, c.deleted = end, max(c.deleted, start)
	return outcome
}

// checkedTo ends the check at our end. A source that has trimmed or compacted our last record away may have lost it first.
func (c *Course) checkedTo(offset kafka.Offset) Outcome {
	if c.checked = offset; offset < c.tail.End {
		return Outcome{}
	}
	c.checked, c.shorter = kafka.NoOffset, streak{}
	if c.matched {
		return Outcome{}
	}
	return Outcome{Unchecked: Span{max(c.tail.Start, c.deleted), c.tail.Last + 1}}
}

// compare goes on with the check. The first answer begins with the batch of our last record, and all of that is compared.
func (c *Course) compare(f source.Fetched, own func() ([]byte, error)) Outcome {
	from, here := c.checked, Side{From: c.checked, To: c.tail.End}
	if from == c.tail.Last && len(f.Batches) > 0 {
		ours, err := own()
		if err != nil {
			return Outcome{Pause: source.Errorf(source.Corrupt, "read the end of the copy: %v", err)}
		}
		from = max(c.tail.Start, f.Start, min(baseOf(ours), from), min(baseOf(f.Batches), from))
		var unread *source.Error
		if here, unread = SideOf(source.Fetched{Batches: ours}, from, c.tail.End, math.MaxInt); unread != nil {
			return Outcome{Pause: unread}
		}
		here.To = c.tail.End // behind its last record, the copy has only fillers
	}
	there, unread := SideOf(f, from, c.tail.End, math.MaxInt)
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

// baseOf is the first offset of the first batch, or none that matters where that cannot be read.
func baseOf(batches []byte) kafka.Offset {
	b, _ := firstBatch(batches) // SideOf reports it
	return b.BaseOffset
}
