package reassignmentsvc

import (
	"testing"
	"time"

	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

func TestScheduler_ChoosesTheTrafficToPlanWith(t *testing.T) {
	const period = 5 * time.Minute
	settings := config.Growth{Continuous: config.ContinuousBalance{Window: 24 * time.Hour}}
	idle, _, err := meta.Empty().Apply(0, []meta.Record{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax}})
	if err != nil {
		t.Fatal(err)
	}
	balancing, _, err := idle.Apply(1, []meta.Record{&meta.Balancing{On: true}})
	if err != nil {
		t.Fatal(err)
	}
	var c Scheduler
	for i, step := range []struct {
		image    *meta.Image
		at       time.Duration
		reported float32 // With 0, no broker reports.
		want     int64   // With 0, the traffic is unknown.
	}{
		{balancing, 0, 0, 0},   // A new controller takes over a balance,
		{balancing, 0, 50, 50}, // and uses the figures as soon as it has them.
		{balancing, 0, 70, 50},
		{idle, 0, 100, 100},
		{idle, period - 1, 0, 100}, // The last figures replace a late report,
		{idle, period, 0, 0},       // but not for long.
		{balancing, period, 200, 200},
		{balancing, 2 * period, 300, 200}, // A balance keeps its first figures.
		{idle, 2 * period, 300, 300},
		{balancing, 4 * period, 0, 0}, // A balance that began without figures keeps the plan that the operator saw.
		{balancing, 4 * period, 400, 0},
	} {
		now, reports := time.Unix(0, 0).Add(step.at), map[kafka.BrokerID]*loadmeter.Report{}
		if step.reported > 0 {
			reports[1] = &loadmeter.Report{MeasuredMs: time.Hour.Milliseconds(), Partitions: []loadmeter.PartitionRate{{In: step.reported}}}
		}
		s, why := View{Input: c.Observe(step.image, settings, now), Now: now}, ""
		s.Traffic, why = c.traffic(s.Input, &datedFigures{loadmeter.Combine(reports, period), now})
		if s.Traffic[kafka.TopicIDPartition{}].In != step.want || (why != "") != (step.want == 0) || (s.Traffic == nil) != (why != "") {
			t.Errorf("step %d: the traffic is %v (%s), want %d", i, s.Traffic, why, step.want)
		}
		c.Commands(s)
	}
}
