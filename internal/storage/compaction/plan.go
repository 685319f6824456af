package compaction

import (
	"math"

	"holdfast/internal/protocol/kafka"
)

// Settings are the topic configs that control when a log is compacted. All durations are in milliseconds.
type Settings struct {
	MinLag, MaxLag  int64
	DeleteRetention int64
	SegmentAge      int64 // segment.ms
	Ratio           float64
}

// Segment describes one log segment for planning a compaction round.
type Segment struct {
	Base, End kafka.Offset
	Size      int64
	Begun     kafka.Timestamp // the time of the first append to the segment
	Newest    kafka.Timestamp // the time of the newest record, as used for retention.ms
}

// View is a snapshot of the state of one replica, from which Decide makes a Plan.
type View struct {
	Start    kafka.Offset
	Segments []Segment // in offset order; the last is the active segment
	Ledger   Ledger
	// ReapableOnAll and CleanTarget come from the leader, and are described at the PeerState fields of the same
	// names.
	HighWatermark, LastStable, ReapableOnAll, CleanTarget kafka.Offset
	IsMirror                                              bool // true if the log mirrors another cluster; see Bounds.IsMirror
	Now                                                   kafka.Timestamp
	// RequestedEnd is the offset below which compaction was explicitly requested. Such a request overrides
	// min.cleanable.dirty.ratio.
	RequestedEnd kafka.Offset
	// CopyEnd is the offset below which the records came from a mirror's source cluster or from a backup.
	// retention.bytes does not count these records until they are compacted.
	CopyEnd kafka.Offset
	// Full is true if the disk is too full for appends. A round is then worthwhile however little space it frees.
	Full bool
}

// Never is a timestamp later than all others. It stands for an event that is not scheduled.
const Never kafka.Timestamp = math.MaxInt64

// Plan says whether and how far a log should be compacted now, and what prevents compacting further.
type Plan struct {
	// Roll is true if the active segment must be rolled first.
	Roll bool
	// Run is the reason why a compaction round is due. The string is empty if no round is due.
	Run string
	// A round compacts the closed segments below the offset Limit. Dirty is the first offset that no earlier round
	// has compacted.
	Dirty, Limit kafka.Offset
	// Tombstones with offsets in [ReapFrom, ReapBelow) may be removed.
	ReapFrom, ReapBelow kafka.Offset
	// These fields are the sizes of the log below Dirty, between Dirty and Limit, and above Limit.
	CleanBytes, DirtyBytes, HeldBytes int64
	// Held is a text for users that names what prevents compaction above Limit.
	Held string
	// Unreaped is true if tombstones have passed delete.retention.ms here, but must still wait for another replica.
	Unreaped bool
	// Next is the earliest time at which the plan changes even if nothing else happens.
	Next kafka.Timestamp
}

// Ratio returns the dirty ratio: the share of the cleanable bytes that is not yet compacted.
func (p *Plan) Ratio() float64 {
	return float64(p.DirtyBytes) / float64(max(p.CleanBytes+p.DirtyBytes, 1))
}

// addMillis returns the timestamp t plus `millis`, or Never if the sum overflows.
func addMillis(t kafka.Timestamp, millis int64) kafka.Timestamp {
	if t = max(t, 0); millis >= int64(Never-t) {
		return Never
	}
	return t + kafka.Timestamp(millis)
}

// isDue reports whether the time t has been reached. If t is still in the future, isDue lowers p.Next to at most t.
func (p *Plan) isDue(t, now kafka.Timestamp) bool {
	if t > now {
		p.Next = min(p.Next, t)
	}
	return t <= now
}

// Decide returns the compaction plan for a replica, given its current state and the topic's settings.
func Decide(v View, s Settings) Plan {
	p := Plan{Next: Never, Dirty: max(v.Ledger.Cleaned, v.Start)}
	active := v.Segments[len(v.Segments)-1]
	copyEnd := min(v.CopyEnd, active.End)
	if active.Size > 0 {
		holds := func(end kafka.Offset) bool { return active.Base < end && end <= active.End }
		p.Roll = v.Full || holds(v.RequestedEnd) || holds(v.CleanTarget) || holds(copyEnd) ||
			p.isDue(addMillis(active.Begun, min(s.MaxLag, s.SegmentAge)), v.Now)
	}
	oldest := p.measure(&v, s)
	tombstones := p.planReaping(&v, s)
	switch {
	case p.Limit <= v.Start:
	case p.DirtyBytes > 0 && p.Dirty < v.RequestedEnd:
		p.Run = "it was requested"
	case p.DirtyBytes > 0 && v.Full:
		p.Run = "the disk is full"
	case p.DirtyBytes > 0 && p.Ratio() >= s.Ratio:
		p.Run = "min.cleanable.dirty.ratio"
	case p.DirtyBytes > 0 && p.isDue(addMillis(oldest, s.MaxLag), v.Now):
		p.Run = "max.compaction.lag.ms"
	case p.DirtyBytes > 0 && p.Dirty < v.CleanTarget && v.CleanTarget <= p.Limit:
		p.Run = "tombstones wait for this replica"
	case p.DirtyBytes > 0 && p.Dirty < copyEnd && copyEnd <= p.Limit:
		p.Run = "retention.bytes waits for the copied records"
	case tombstones:
		p.Run = "delete.retention.ms"
	}
	return p
}

// measure sets the plan's cleaning limit and byte counts. It returns the time of the first append to the oldest
// dirty segment.
func (p *Plan) measure(v *View, s Settings) (oldest kafka.Timestamp) {
	closed := v.Segments[:len(v.Segments)-1]
	m := Bounds{HighWatermark: v.HighWatermark, LastStable: v.LastStable, Active: v.Segments[len(closed)].Base, IsMirror: v.IsMirror}
	m.Young = m.Active
	for _, x := range closed {
		if x.End > p.Dirty && s.MinLag > 0 && !p.isDue(addMillis(x.Newest, s.MinLag), v.Now) {
			m.Young = x.Base
			break
		}
	}
	limit, held := m.Limit()
	p.Limit, p.Held, oldest = v.Segments[0].Base, held, Never
	for i, x := range v.Segments {
		switch {
		case x.End <= v.Start && i < len(closed): // the segment is below the log start offset, so retention will delete it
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

// planReaping decides which tombstones may be removed, and reports whether removing them justifies a round.
//
// A tombstone may be removed only when, on every replica, an earlier round has removed the deleted values and
// delete.retention.ms has passed since that round. The last record of a log is always kept, because some clients
// wait until they have read it. No tombstone is removed while a replica is still copying offsets below
// Ledger.Reaped, because that replica would have to start over.
func (p *Plan) planReaping(v *View, s Settings) (due bool) {
	waiting := clipRanges(v.Ledger.Waiting, v.Start, v.Ledger.Cleaned)
	expired := min(v.Ledger.Cleaned, p.Limit, v.HighWatermark-1)
	for _, w := range waiting {
		if !p.isDue(addMillis(w.Since, s.DeleteRetention), v.Now) {
			expired = min(expired, w.From)
			break
		}
	}
	if p.ReapBelow = max(0, min(expired, v.ReapableOnAll)); v.ReapableOnAll < v.Ledger.Reaped {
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
	// A round reads the whole log, so running one round for each expired tombstone range would cost too much.
	all := expired > waiting[len(waiting)-1].From
	return all || p.Dirty < v.RequestedEnd || p.isDue(addMillis(v.Ledger.Last.At, s.DeleteRetention/4), v.Now)
}
