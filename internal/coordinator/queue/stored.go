package queue

import "holdfast/internal/protocol/kafka"

// Stored is the whole state of a share-partition as it outlives its leader.
type Stored struct {
	// Epoch is a leader epoch of the partition. All offsets below Next were in the log when it ended.
	Epoch kafka.LeaderEpoch
	Next  kafka.Offset
	Counters
	// Written is when the pauses had what they have left.
	Written Moment
	// Unfinished are in order, and below Next.
	Unfinished []Unfinished
}

// Unfinished is stored records that follow each other, and fare alike. Their Count is of the deliveries that have failed.
type Unfinished struct {
	Delivery
	Pause     kafka.Timestamp // that is left
	IsSuspect bool
}

// Moment is a time on the monotonic clock of one process. No wall clock times a pause: one that is ahead would end it early.
type Moment struct {
	// Clock names the process. With 0 a state is written as brokers read it that know no pauses.
	Clock int64
	Now   kafka.Timestamp
}

// Start is the lowest unfinished offset.
func (s *Stored) Start() kafka.Offset {
	if len(s.Unfinished) > 0 {
		return s.Unfinished[0].First
	}
	return s.Next
}

// Restore makes the queue of a stored state. epochEnd is where the state's epoch ends in the log now. What lies beyond was lost,
// and the records that have those offsets today were never delivered. On another clock, what was left of a pause begins anew.
func Restore(s Stored, epochEnd kafka.Offset, m Moment) *Queue {
	q := &Queue{next: min(s.Next, epochEnd), counters: s.Counters, changed: epochEnd < s.Next, runs: make([]run, 0, len(s.Unfinished))}
	since := m.Now
	if s.Written.Clock == m.Clock {
		since = s.Written.Now
	}
	for _, u := range s.Unfinished {
		isSuspect := u.IsSuspect || m.Clock == 0 && u.Count > 0 // such a state cannot say it
		r := run{Range{u.First, min(u.End, q.next)}, fate{count: u.Count, isSuspect: isSuspect}}
		if r.Len() <= 0 {
			continue
		}
		if u.Pause > 0 && since+u.Pause > m.Now {
			r.state, r.until = paused, since+u.Pause
		}
		q.changed = q.changed || u.Pause > 0
		q.add(r)
	}
	return q
}

func (q *Queue) stored(epoch kafka.LeaderEpoch, m Moment) Stored {
	s := Stored{Epoch: epoch, Next: q.next, Counters: q.counters, Unfinished: make([]Unfinished, 0, len(q.runs))}
	if m.Clock == 0 {
		s.ExpiredLocks, s.Redeliveries = 0, 0
	}
	for i := range q.runs {
		u := q.runs[i].stored(m)
		if u.Pause > 0 {
			s.Written = m
		}
		if n := len(s.Unfinished); n > 0 && s.Unfinished[n-1].isContinuedBy(&u) {
			s.Unfinished[n-1].End = u.End
			continue
		}
		s.Unfinished = append(s.Unfinished, u)
	}
	return s
}

func (r *run) stored(m Moment) Unfinished {
	u := Unfinished{Delivery: Delivery{r.Range, r.count}, IsSuspect: r.isSuspect && m.Clock != 0}
	switch {
	case r.state == paused && m.Clock != 0:
		u.Pause = max(0, r.until-m.Now)
	case r.state != paused && r.state != available:
		u.Count--
	}
	return u
}

func (u *Unfinished) isContinuedBy(next *Unfinished) bool {
	return u.End == next.First && u.Count == next.Count && u.Pause == next.Pause && u.IsSuspect == next.IsSuspect
}

// Arrival is the moment at which a leader first hears that a queue has no state. "latest" and a time back count from it, or the
// jobs that come while the settings are being confirmed would be skipped. It is stored in the place of the state.
type Arrival struct {
	Wall         kafka.Timestamp
	High, Stable kafka.Offset
}
