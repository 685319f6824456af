package overview

import (
	"slices"
	"time"

	"holdfast/internal/serving/report"
)

// pastPoints returns the chart points for the last `span`, in which no samples were taken, using the traffic
// history that the brokers keep. The last point is at `now`. The history is addressed by age, so the brokers'
// clocks need not agree.
func (s sample) pastPoints(now time.Time, span time.Duration) (points []point) {
	const step = report.TrafficStep
	if !s.hasPast() {
		return []point{{now, trafficBetween(nil, nil, 0)}}
	}
	for age := span.Truncate(step) - step; age >= 0; age -= step {
		after := s.ago(age)
		if len(after) == 0 { // For the time before any broker started, keep a single point, which is drawn as a gap.
			points = nil
		}
		points = append(points, point{now.Add(-age), trafficBetween(s.ago(age+step), after, step)})
	}
	return points
}

// hasPast reports whether every broker in the sample included its traffic history. Without one broker's share,
// past traffic would appear too low.
func (s sample) hasPast() bool {
	for _, t := range s {
		if len(t.Past) == 0 {
			return false
		}
	}
	return len(s) > 0
}

// ago reconstructs the sample that would have been taken `age` earlier.
func (s sample) ago(age time.Duration) sample {
	then := sample{}
	for id, t := range s {
		if counters, known := countersAt(t, t.Up-age.Milliseconds()); known {
			then[id] = counters
		}
	}
	return then
}

// countersAt returns a broker's traffic counters at an uptime of `up` milliseconds, interpolating linearly between
// the entries of its history. `known` is false if the history does not go back that far.
func countersAt(t report.Traffic, up int64) (_ report.Traffic, known bool) {
	past := t.Past
	t.Past = nil
	next := slices.IndexFunc(past, func(note report.Traffic) bool { return note.Up > up })
	switch {
	case up >= t.Up:
		return t, true
	case len(past) == 0:
		return report.Traffic{}, false
	case next == 0: // The oldest entry also covers the step before it, so that a broker's first seconds are charted.
		return past[0], past[0].Up-up < report.TrafficStep.Milliseconds()
	case next < 0:
		return interpolate(past[len(past)-1], t, up), true
	}
	return interpolate(past[next-1], past[next], up), true
}

// interpolate returns the record and byte counters at the uptime `up`, between the entries a and b. The request and
// flush latencies keep the values of a, because interpolating them would give fractional counts.
func interpolate(a, b report.Traffic, up int64) report.Traffic {
	share := float64(up-a.Up) / float64(b.Up-a.Up)
	a.RecordsIn += int64(share * float64(b.RecordsIn-a.RecordsIn))
	a.BytesIn += int64(share * float64(b.BytesIn-a.BytesIn))
	a.BytesOut += int64(share * float64(b.BytesOut-a.BytesOut))
	return a
}
