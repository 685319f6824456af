package cluster_test

import (
	"context"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/chart"
	"holdfast/tests/harness/brokertest"
)

func chartOf(t *testing.T, c *kgo.Client, via *brokertest.Broker, q chart.Query) (r chart.Report, err error) {
	t.Helper()
	body, err := brokertest.ReportOf(t, c.Broker(int(via.ID)), kafka.NoBroker, chart.Route+"?"+q.Encode())
	if err == nil {
		err = json.Unmarshal(body, &r)
	}
	return r, err
}

// lagsOf returns the lags in a group's chart without repetitions. A gap is -1.
func lagsOf(t *testing.T, c *kgo.Client, via *brokertest.Broker, group string) (lags []float64) {
	t.Helper()
	r, err := chartOf(t, c, via, chart.Query{IsGroup: true, Name: group})
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range r.Points {
		if lags = append(lags, p.Lag); !p.IsComplete {
			lags[len(lags)-1] = -1
		}
	}
	return slices.Compact(lags)
}

// The group has stopped, and its coordinator has no replica of the topic, so only the leader knows that the lag grows.
func TestCharts_RecordWhileNobodyLooks_AndHaveAGapAfterARestart(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 9201, Settings: []string{"offsets.topic.num.partitions", "1"}})
		c := f.Client()
		coordinator := f.Coordinator(c, "billing")
		leader := f.Brokers[int(coordinator.ID)%3]
		f.CreateOn(c, "orders", 1, "1", int32(leader.ID))
		f.Produce(c, "orders", 0, 0, 10)
		f.CommitOffset(c, "billing", "orders", 4)
		time.Sleep(4 * chart.Step)
		f.Produce(c, "orders", 0, 10, 70)
		time.Sleep(2 * chart.Step)
		if got := lagsOf(t, c, leader, "billing"); !slices.Equal(got, []float64{-1, 6, 66}) {
			t.Errorf("the lags are %v", got)
		}
		traffic := func() (records float64, measured int) {
			r, err := chartOf(t, c, coordinator, chart.Query{Name: "orders"})
			if err != nil {
				t.Fatal(err)
			}
			for _, p := range r.Points[len(r.Points)-5:] {
				if p.IsComplete {
					records, measured = records+p.RecordsIn*chart.Step.Seconds(), measured+1
				}
			}
			return records, measured
		}
		if records, measured := traffic(); records < 59.9 || records > 60.1 || measured != 5 {
			t.Errorf("the last steps have %v records in %d points, want 60 in 5", records, measured)
		}

		leader.Kill(1)
		time.Sleep(2 * chart.Step)
		if err := leader.Start(context.Background()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * chart.Step)
		if _, measured := traffic(); measured == 0 || measured > 3 {
			t.Errorf("%d of the last five points are complete, two minutes after the leader's restart", measured)
		}
		if got := lagsOf(t, c, coordinator, "billing"); !slices.Equal(got, []float64{-1, 6, 66, -1, 66}) {
			t.Errorf("after the leader's restart, the lags are %v", got)
		}
	})
}

func TestCharts_ShowOnlyWhatTheUserMayDescribe(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 9202, Settings: []string{"super.users", "User:ANONYMOUS",
			"offsets.topic.num.partitions", "1"}})
		c := f.Client()
		for topic, records := range map[string]int{"orders": 3, "salaries": 10} {
			f.CreateTopic(c, topic, 1, 1)
			f.Produce(c, topic, 0, 0, records)
			f.CommitOffset(c, "billing", topic, 1)
		}
		allow := kadm.NewACLs().Topics("orders").Groups("billing").Allow("User:ANONYMOUS").Operations(kadm.OpDescribe)
		if _, err := kadm.NewClient(c).CreateACLs(t.Context(), allow.ResourcePatternType(kadm.ACLPatternLiteral)); err != nil {
			t.Fatal(err)
		}
		f.SetSecurityMode(c, "enforce")
		f.StopAll()
		f.Settings = []config.Setting{brokertest.Setting("super.users", "User:root")}
		f.StartAll()
		user, b := f.Client(), f.Brokers[0]
		defer user.Close()
		time.Sleep(2 * chart.Step)
		if got := lagsOf(t, user, b, "billing"); !slices.Equal(got, []float64{-1, 2}) {
			t.Errorf("the lags are %v, want only the lag in orders", got)
		}
		for q, want := range map[chart.Query]error{
			{Name: "orders"}:               nil,
			{Name: "salaries"}:             kerr.TopicAuthorizationFailed,
			{Name: "none"}:                 kerr.TopicAuthorizationFailed,
			{IsGroup: true, Name: "audit"}: kerr.GroupAuthorizationFailed,
		} {
			if _, err := chartOf(t, user, b, q); err != want {
				t.Errorf("%+v: got %v, want %v", q, err, want)
			}
		}
		for _, route := range []string{"chart/part?group=billing", "chart?topic=orders&group=audit"} {
			if body, err := brokertest.ReportOf(t, user.Broker(1), b.ID, route); err == nil {
				t.Errorf("%s is answered: %s", route, body)
			}
		}
	})
}
