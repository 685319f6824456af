package loadmeter

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
)

// Figures holds the traffic of a cluster. It must not be modified.
type Figures struct {
	// Traffic is the traffic of the leaders. It may be used for planning only if WhyIncomplete returns "".
	Traffic reassignment.Traffic
	period  time.Duration
	// measured is the longest time for which a broker has been measuring.
	measured time.Duration
	reports  map[kafka.BrokerID]Report // reports holds the reports without their partitions.
	// followerReads holds the bytes per second that consumers read from each follower.
	followerReads map[reassignment.Replica]int64
}

// Combine adds up the reports of the brokers that replied.
func Combine(reports map[kafka.BrokerID]*Report, period time.Duration) *Figures {
	f := &Figures{Traffic: reassignment.Traffic{}, period: period, reports: map[kafka.BrokerID]Report{}}
	sums := map[kafka.TopicIDPartition]average{}
	for _, id := range slices.Sorted(maps.Keys(reports)) {
		r := *reports[id]
		for _, p := range r.Partitions {
			sum := sums[p.Of]
			sums[p.Of] = average{in: sum.in + float64(p.In), out: sum.out + float64(p.Out-p.FollowerOut)}
		}
		r.Partitions = nil
		f.reports[id], f.measured = r, max(f.measured, time.Duration(r.MeasuredMs)*time.Millisecond)
	}
	// A moving average starts at zero. Without this correction, a cluster that has just started would show a
	// fraction of its traffic.
	weight := 1 - decay(max(f.measured, time.Second), period)
	for id, sum := range sums {
		rate := reassignment.Rate{In: int64(math.Round(sum.in / weight)), Out: int64(math.Round(sum.out / weight))}
		if rate.In > 0 || rate.Out > 0 {
			f.Traffic[id] = rate
		}
	}
	f.followerReads = map[reassignment.Replica]int64{}
	for id, r := range reports {
		for _, p := range r.Partitions {
			if out := int64(math.Round(float64(p.FollowerOut) / weight)); out > 0 {
				f.followerReads[reassignment.Replica{Of: p.Of, Broker: id}] = out
			}
		}
	}
	return f
}

// WhyIncomplete explains why the figures do not cover all traffic of the last smoothing period. It returns "" if
// they do. `down` holds how long each fenced broker has been down.
func (f *Figures) WhyIncomplete(image *meta.Image, down map[kafka.BrokerID]time.Duration) string {
	for _, b := range image.Hosts() {
		r, reported := f.reports[b.ID]
		switch {
		case image.LoadOf(b.ID).Replicas == 0, b.Fenced && down[b.ID] >= f.period:
		case b.Fenced:
			return fmt.Sprintf("broker %d has been down for less than %s", b.ID, f.period)
		case !reported:
			return fmt.Sprintf("broker %d does not answer, or has only just started", b.ID)
		case !r.BeganEmpty && r.MeasuredMs < f.period.Milliseconds():
			return fmt.Sprintf("broker %d has been running for less than %s", b.ID, f.period)
		}
	}
	if f.measured < f.period {
		return fmt.Sprintf("the brokers have been running for less than %s", f.period)
	}
	return ""
}
