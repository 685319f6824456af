package loadmeter

import (
	"maps"
	"math"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// timeConstants is the number of the moving average's time constants in one smoothing period. With three, the
	// last period makes up 95 % of the average.
	timeConstants = 3
	// idleRate is the rate, in bytes per second, below which a partition counts as idle.
	idleRate = 0.01
)

// Meter holds the smoothed traffic of the partitions that one broker has recently served. It is not safe for
// concurrent use.
type Meter struct {
	began, sampled, pruned time.Time
	averages               map[kafka.TopicIDPartition]average
	beganEmpty             bool
}

// average is a partition's traffic in bytes per second at a time.
type average struct {
	in, out, followerOut float64
	at                   time.Time
}

// Count is the number of bytes that producers wrote to a partition and consumers read from it since the last sample.
type Count struct {
	Of          kafka.TopicIDPartition
	In, Out     int64
	FollowerOut int64 // FollowerOut is the part of Out that the broker served as a follower.
}

// Report is what a broker tells other brokers about its load. It is sent as JSON.
type Report struct {
	// MeasuredMs is how long the broker has been measuring.
	MeasuredMs int64 `json:"measured_ms"`
	// BeganEmpty is true if the broker had no replicas at some time after its start. Such a broker has not lost any
	// figures in a restart.
	BeganEmpty bool            `json:"began_empty"`
	Partitions []PartitionRate `json:"partitions"`
	// DiskPercent is the usage of the broker's disk, or -1 if it is unknown.
	DiskPercent int `json:"disk_percent"`
}

// PartitionRate is one broker's part of a partition's smoothed traffic, in bytes per second.
type PartitionRate struct {
	Of  kafka.TopicIDPartition `json:"of"`
	In  float32                `json:"in"`
	Out float32                `json:"out"`
	// FollowerOut is the part of Out that the broker served as a follower.
	FollowerOut float32 `json:"follower_out,omitempty"`
}

// New returns a Meter that begins to measure at `now`.
func New(now time.Time) *Meter {
	return &Meter{began: now, sampled: now, pruned: now, averages: map[kafka.TopicIDPartition]average{}}
}

// NoteEmpty records that the broker has no replicas.
func (m *Meter) NoteEmpty() { m.beganEmpty = true }

// Sample adds the bytes that were counted since the last call. It touches only the partitions in `counts`, except
// that it removes the idle ones once per period while there is traffic.
func (m *Meter) Sample(counts []Count, now time.Time, period time.Duration) {
	elapsed := max(now.Sub(m.sampled), time.Millisecond)
	m.sampled = now
	if len(counts) == 0 {
		return
	}
	gain := (1 - decay(elapsed, period)) / elapsed.Seconds()
	for _, c := range counts {
		a := m.averages[c.Of].decayedTo(now, period)
		m.averages[c.Of] = average{a.in + gain*float64(c.In), a.out + gain*float64(c.Out), a.followerOut + gain*float64(c.FollowerOut), now}
	}
	if now.Sub(m.pruned) >= period {
		m.prune(now, period)
	}
}

// Report returns the traffic of the partitions that are not idle, in no particular order.
func (m *Meter) Report(now time.Time, period time.Duration) *Report {
	m.prune(now, period)
	r := &Report{MeasuredMs: now.Sub(m.began).Milliseconds(), BeganEmpty: m.beganEmpty, DiskPercent: -1}
	for id, a := range m.averages {
		a = a.decayedTo(now, period)
		r.Partitions = append(r.Partitions, PartitionRate{id, float32(a.in), float32(a.out), float32(a.followerOut)})
	}
	return r
}

func (m *Meter) prune(now time.Time, period time.Duration) {
	m.pruned = now
	maps.DeleteFunc(m.averages, func(_ kafka.TopicIDPartition, a average) bool {
		a = a.decayedTo(now, period)
		return max(a.in, a.out) < idleRate
	})
}

func (a average) decayedTo(now time.Time, period time.Duration) average {
	left := decay(max(now.Sub(a.at), 0), period)
	return average{a.in * left, a.out * left, a.followerOut * left, now}
}

// decay returns the fraction of an average that is left after a time without traffic.
func decay(elapsed, period time.Duration) float64 {
	return math.Exp(-timeConstants * elapsed.Seconds() / period.Seconds())
}
