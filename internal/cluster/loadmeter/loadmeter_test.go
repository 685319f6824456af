package loadmeter_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const period, step = 5 * time.Minute, 5 * time.Second

var (
	began  = time.Unix(1_800_000_000, 0)
	orders = kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}
	audit  = kafka.TopicID{2}
)

type reports = map[kafka.BrokerID]*loadmeter.Report

// The sum of two brokers' figures is right from the first sample on, and through a leader change.
func TestFigures_FollowAPartitionThroughALeaderChange(t *testing.T) {
	meters := []*loadmeter.Meter{loadmeter.New(began), loadmeter.New(began)}
	for elapsed := step; elapsed < 3*period; elapsed += step {
		now, leader := began.Add(elapsed), min(1, elapsed/period)
		meters[leader].Sample([]loadmeter.Count{{Of: orders, In: 5000}, {Of: orders, Out: 15000}}, now, period)
		meters[1-leader].Sample(nil, now, period)
		f := loadmeter.Combine(reports{1: meters[0].Report(now, period), 2: meters[1].Report(now, period)}, period)
		if got := f.Traffic[orders]; got.In != 1000 || got.Out != 3000 {
			t.Fatalf("after %s, the rates are %+v, want 1000 and 3000", elapsed, got)
		}
	}
}

func TestMeter_SmoothsABurstAndForgetsAnIdlePartition(t *testing.T) {
	m, now := loadmeter.New(began), began.Add(time.Hour)
	m.Sample(nil, now.Add(-step), period)
	m.Sample([]loadmeter.Count{{Of: orders, In: 5_000_000}}, now, period)
	if got := m.Report(now, period).Partitions[0].In; got < 25_000 || got > 75_000 {
		t.Errorf("five seconds at 1 MB/s give %.0f B/s, want about a twentieth", got)
	}
	if left := m.Report(now.Add(time.Hour), period).Partitions; len(left) > 0 {
		t.Errorf("an hour later, the report has %v", left)
	}
}

// cluster returns three brokers. Broker 1 leads orders, broker 2 leads audit, and broker 3 is empty.
func cluster(t *testing.T, fenced kafka.BrokerID) *meta.Image {
	t.Helper()
	records := []meta.Record{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax}}
	for id := kafka.BrokerID(1); id <= 3; id++ {
		records = append(records, &meta.Broker{ID: id, Fenced: id == fenced, Epoch: meta.EpochOfEntry, Starts: 1,
			Incarnation: kafka.UUID{1}, Directories: []kafka.DirectoryID{{byte(id)}}})
	}
	for i, name := range []string{"orders", "audit"} {
		id, on := kafka.TopicID{byte(i + 1)}, []kafka.BrokerID{kafka.BrokerID(i + 1)}
		records = append(records, &meta.TopicRecord{ID: id, Name: name}, &meta.PartitionRecord{TopicID: id, Replicas: on, ISR: on,
			Leader: on[0], Directories: []kafka.DirectoryID{{byte(i + 1)}}, MinISR: 1, LowestMinISR: 1, TargetReplicas: 1})
	}
	image, _, err := meta.Empty().Apply(0, records)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

func TestFigures_AreCompleteOnlyIfNoTrafficCanBeMissing(t *testing.T) {
	old, restarted := &loadmeter.Report{MeasuredMs: period.Milliseconds()}, &loadmeter.Report{MeasuredMs: 1000}
	added := &loadmeter.Report{MeasuredMs: 1000, BeganEmpty: true}
	for name, x := range map[string]struct {
		reports reports
		down    time.Duration // down is how long broker 2 has been fenced.
		want    string
	}{
		"a silent broker without replicas": {reports: reports{1: old, 2: old}},
		"a new broker with replicas":       {reports: reports{1: old, 2: added}},
		"a broker that is long down":       {reports: reports{1: old}, down: period},
		"a silent broker":                  {reports: reports{1: old}, want: "broker 2 does not answer"},
		"a restart":                        {reports: reports{1: old, 2: restarted}, want: "broker 2 has been running"},
		"a broker that has just failed":    {reports: reports{1: old}, down: time.Second, want: "broker 2 has been down"},
		"a new cluster":                    {reports: reports{1: added, 2: added}, want: "the brokers have been running"},
	} {
		fenced := kafka.NoBroker
		if x.down > 0 {
			fenced = 2
		}
		got := loadmeter.Combine(x.reports, period).WhyIncomplete(cluster(t, fenced), map[kafka.BrokerID]time.Duration{2: x.down})
		if !strings.HasPrefix(got, x.want) || (got == "") != (x.want == "") {
			t.Errorf("%s: %q, want %q", name, got, x.want)
		}
	}
}

func TestStatus_ASilentBrokerIsUnknownAndNotIdle(t *testing.T) {
	hour := time.Hour.Milliseconds()
	// Broker 3 led orders earlier, and has also measured a topic that is gone.
	rates := []loadmeter.PartitionRate{{Of: orders, In: 100, Out: 200}, {Of: kafka.TopicIDPartition{TopicID: kafka.TopicID{9}}, In: 5}}
	all := reports{1: {MeasuredMs: hour, DiskPercent: 40}, 3: {MeasuredMs: hour, Partitions: rates}}
	s, want := loadmeter.Combine(all, period).Status(cluster(t, kafka.NoBroker)), loadmeter.Rates{In: 100, Out: 200}
	if *s.OfTopic(orders.TopicID) != want || s.OfBroker(1).Rates != want || s.OfBroker(1).DiskPercent != 40 || s.OfBroker(3).In != 0 {
		t.Errorf("the traffic does not count for the topic and its leader: %+v", s)
	}
	if s.OfBroker(2) != nil || s.OfTopic(audit) != nil {
		t.Errorf("the silent broker or its topic has figures: %+v", s)
	}
	all[2] = &loadmeter.Report{MeasuredMs: hour}
	if s = loadmeter.Combine(all, period).Status(cluster(t, kafka.NoBroker)); *s.OfTopic(audit) != (loadmeter.Rates{}) {
		t.Errorf("the idle topic has traffic: %+v", s)
	}
}

func TestStatus_ReadsFromAFollowerCountForTheFollower(t *testing.T) {
	leader, follower, now := loadmeter.New(began), loadmeter.New(began), began.Add(step)
	leader.Sample([]loadmeter.Count{{Of: orders, In: 5000, Out: 500}}, now, period)
	follower.Sample([]loadmeter.Count{{Of: orders, Out: 15000, FollowerOut: 15000}}, now, period)
	f := loadmeter.Combine(reports{1: leader.Report(now, period), 2: follower.Report(now, period)}, period)
	if got := f.Traffic[orders].Out; got != 100 {
		t.Errorf("a balance plans with %d B/s of reads from the leader, want 100", got)
	}
	s := f.Status(cluster(t, kafka.NoBroker))
	if s.OfBroker(1).Out != 100 || s.OfBroker(2).Out != 3000 || s.OfTopic(orders.TopicID).Out != 3100 {
		t.Errorf("the brokers have %+v, and the topic has %+v", s.Brokers, s.OfTopic(orders.TopicID))
	}
}
