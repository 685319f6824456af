package overview

import (
	"slices"
	"time"

	"holdfast/internal/serving/admin"
)

// pastPoints are those of the time in which nobody has looked; the last one is now. Brokers tell their past by
// its age, so their clocks need not agree.
func (s sample) pastPoints(now time.Time, span time.Duration) (points []point) {
	const step = admin.TrafficStep
	if !s.hasPast() {
		return []point{{now, between(nil, nil, 0)}}
	}
	for age := span.Truncate(step) - step; age >= 0; age -= step {
		after := s.ago(age)
		if len(after) == 0 { // of the time before the brokers began, one point stays, as a gap in the line
			points = nil
		}
		points = append(points, point{now.Add(-age), between(s.ago(age+step), after, step)})
	}
	return points
}

// hasPast is false with an older broker: without its share, the past would look calmer than it was.
func (s sample) hasPast() bool {
	for _, t := range s {
		if len(t.Past) == 0 {
			return false
		}
	}
	return len(s) > 0
}

// ago is the sample that would have been taken then.
func (s sample) ago(age time.Duration) sample {
	then := sample{}
	for id, t := range s {
		if counters, known := countersAt(t, t.Up-age.Milliseconds()); known {
			then[id] = counters
		}
	}
	return then
}

// countersAt are those of a broker that had been up for so many milliseconds. Between two notes, traffic counts as even.
func countersAt(t admin.Traffic, up int64) (_ admin.Traffic, known bool) {
	past := t.Past
	t.Past = nil
	next := slices.IndexFunc(past, func(note admin.Traffic) bool { return note.Up > up })
	switch {
	case up >= t.Up:
		return t, true
	case len(past) == 0:
		return admin.Traffic{}, false
	case next == 0: // a step earlier too, so that the first seconds of a broker are plotted
		return past[0], past[0].Up-up < admin.TrafficStep.Milliseconds()
	case next < 0:
		return partWay(past[len(past)-1], t, up), true
	}
	return partWay(past[next-1], past[next], up), true
}

// partWay leaves the times of requests and flushes as they were at a: their shares would be no counts.
func partWay(a, b admin.Traffic, up int64) admin.Traffic {
	share := float64(up-a.Up) / float64(b.Up-a.Up)
	a.RecordsIn += int64(share * float64(b.RecordsIn-a.RecordsIn))
	a.BytesIn += int64(share * float64(b.BytesIn-a.BytesIn))
	a.BytesOut += int64(share * float64(b.BytesOut-a.BytesOut))
	return a
}
