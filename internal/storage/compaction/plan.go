package compaction

import (
	"math"

	"holdfast/internal/protocol/kafka"
)

// Settings are those of a topic that say when it is cleaned. Times are milliseconds.
type Settings struct {
	MinLag, MaxLag  int64
	DeleteRetention int64
	SegmentAge      int64 // segment.ms
	Ratio           float64
}

// Segment is what a plan needs to know of one.
type Segment struct {
	Base, End kafka.Offset
	Size      int64
	Begun     kafka.Timestamp // its first append
	Newest    kafka.Timestamp // its youngest record, as retention believes it
}

// View is a replica at one moment.
type View struct {
	Start    kafka.Offset
	Segments []Segment // ascending; the last one is being written
	Ledger   Ledger
	// Everywhere and Wanted: see Told.
	HighWatermark, LastStable, Everywhere, Wanted kafka.Offset
	Copied                                        bool // see Marks
	Now                                           kafka.Timestamp
	// Asked: somebody wants everything below it cleaned now, whatever the ratio.
	Asked kafka.Offset
	// CopyEnd: the records below it came from a mirror's source or a backup, and retention.bytes waits for their compaction.
	CopyEnd kafka.Offset
	// Full: the disk takes no appends, so whatever can be freed is worth a round.
	Full bool
}

// Never is a time that does not come.
const Never kafka.Timestamp = math.MaxInt64

// Plan says what is to be done with a log, and why not more.
type Plan struct {
	// Roll: the segment that is being written is to be closed first.
	Roll bool
	// Run says why a round is due; empty: none is.
	Run string
	// A round cleans the closed segments below Limit. The records from Dirty on are new to it.
	Dirty, Limit kafka.Offset
	// Tombstones in [ReapFrom, ReapBelow) may go.
	ReapFrom, ReapBelow kafka.Offset
	// Bytes below Dirty, between Dirty and Limit, and above Limit.
	CleanBytes, DirtyBytes, HeldBytes int64
	// Held is what protects the bytes above Limit.
	Held string
	// Unreaped: tombstones whose time is over wait for a replica.
	Unreaped bool
	// Next is when time alone changes the plan.
	Next kafka.Timestamp
}

// Ratio is the dirty share of what may be cleaned.
func (p *Plan) Ratio() float64 {
	return float64(p.DirtyBytes) / float64(max(p.CleanBytes+p.DirtyBytes, 1))
}

// later is a time plus milliseconds, Never where that overflows.
func later(t kafka.Timestamp, millis int64) kafka.Timestamp {
	if t = max(t, 0); millis >= int64(Never-t) {
		return Never
	}
	return t + kafka.Timestamp(millis)
}

// over reports whether a time has come, and notes it as the next one if not.
func (p *Plan) over(t, now kafka.Timestamp) bool {
	if t > now {
		p.Next = min(p.Next, t)
	}
	return t <= now
}

// Decide makes the plan.
func Decide(v View, s Settings) Plan {
	p := Plan{Next: Never, Dirty: max(v.Ledger.Cleaned, v.Start)}
	active := v.Segments[len(v.Segments)-1]
	copyEnd := min(v.CopyEnd, active.End)
	if active.Size > 0 {
		holds := func(end kafka.Offset) bool { return active.Base < end && end <= active.End }
		p.Roll = v.Full || holds(v.Asked) || holds(v.Wanted) || holds(copyEnd) ||
			p.over(later(active.Begun, min(s.MaxLag, s.SegmentAge)), v.Now)
	}
	oldest := p.measure(&v, s)
	tombstones := p.planReaping(&v, s)
	switch {
	case p.Limit <= v.Start:
	case p.DirtyBytes > 0 && p.Dirty < v.Asked:
		p.Run = "it was requested"
	case p.DirtyBytes > 0 && v.Full:
		p.Run = "the disk is full"
	case p.DirtyBytes > 0 && p.Ratio() >= s.Ratio:
		p.Run = "min.cleanable.dirty.ratio"
	case p.DirtyBytes > 0 && p.over(later(oldest, s.MaxLag), v.Now):
		p.Run = "max.compaction.lag.ms"
	case p.DirtyBytes > 0 && p.Dirty < v.Wanted && v.Wanted <= p.Limit:
		p.Run = "tombstones wait for this replica"
	case p.DirtyBytes > 0 && p.Dirty < copyEnd && copyEnd <= p.Limit:
		p.Run = "retention.bytes waits for the copied records"
	case tombstones:
		p.Run = "delete.retention.ms"
	}
	return p
}

// measure finds the limit and counts the bytes. It returns when the oldest dirty segment began.
func (p *Plan) measure(v *View, s Settings) (oldest kafka.Timestamp) {
	closed := v.Segments[:len(v.Segments)-1]
	m := Marks{HighWatermark: v.HighWatermark, LastStable: v.LastStable, Active: v.Segments[len(closed)].Base, Copied: v.Copied}
	m.Young = m.Active
	for _, x := range closed {
		if x.End > p.Dirty && s.MinLag > 0 && !p.over(later(x.Newest, s.MinLag), v.Now) {
			m.Young = x.Base
			break
		}
	}
	limit, held := m.Limit()
	p.Limit, p.Held, oldest = v.Segments[0].Base, held, Never
	for i, x := range v.Segments {
		switch {
		case x.End <= v.Start && i < len(closed): // retention takes it
			p.Limit = x.End
		case x.End > limit || i == len(closed):
			p.HeldBytes += x.Size
		case x.End > p.Dirty:
			p.Limit, p.DirtyBytes, oldest = x.End, p.DirtyBytes+x.Size, min(oldest, x.Begun)
		default:
			p.Limit, p.CleanBytes = x.End, p.CleanBytes+x.Size
		}
	}
	return oldest
}

// planReaping decides which tombstones may go, and reports whether they are worth a round.
//
// One goes only when an earlier round has removed the values that it deletes, delete.retention.ms
// has passed since, and that is so on every replica. The last record of a log stays: some clients wait
// until they have read it. Nothing goes while a replica copies what lies below Reaped, because it
// would have to begin anew.
func (p *Plan) planReaping(v *View, s Settings) (due bool) {
	waiting := waitsWithin(v.Ledger.Waiting, v.Start, v.Ledger.Cleaned)
	expired := min(v.Ledger.Cleaned, p.Limit, v.HighWatermark-1)
	for _, w := range waiting {
		if !p.over(later(w.Since, s.DeleteRetention), v.Now) {
			expired = min(expired, w.From)
			break
		}
	}
	if p.ReapBelow = max(0, min(expired, v.Everywhere)); v.Everywhere < v.Ledger.Reaped {
		p.ReapBelow = 0
	}
	p.ReapFrom = p.ReapBelow
	if len(waiting) == 0 || expired <= waiting[0].From {
		return false
	}
	p.ReapFrom = min(waiting[0].From, p.ReapBelow)
	if p.Unreaped = p.ReapBelow < min(expired, waiting[0].End); p.Unreaped {
		return false
	}
	// A round reads the whole log: one for each wait would be too many.
	all := expired > waiting[len(waiting)-1].From
	return all || p.Dirty < v.Asked || p.over(later(v.Ledger.Last.At, s.DeleteRetention/4), v.Now)
}
