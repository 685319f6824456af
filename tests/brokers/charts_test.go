package brokers_test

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
)

func chartOf(t *testing.T, c *kgo.Client, via *box, q chart.Query) (r chart.Report, err error) {
	t.Helper()
	body, err := reportOf(t, c.Broker(int(via.id)), kafka.NoBroker, chart.Route+"?"+q.Encode())
	if err == nil {
		err = json.Unmarshal(body, &r)
	}
	return r, err
}

// lagsOf returns the lags in a group's chart without repetitions. A gap is -1.
func lagsOf(t *testing.T, c *kgo.Client, via *box, group string) (lags []float64) {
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
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 9201, 3, "offsets.topic.num.partitions", "1")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		coordinator := f.coordinator(c, "billing")
		leader := f.boxes[int(coordinator.id)%3]
		f.createOn(c, "orders", 1, "1", int32(leader.id))
		f.produce(c, "orders", 0, 0, 10)
		f.commitOffset(c, "billing", "orders", 4)
		time.Sleep(4 * chart.Step)
		f.produce(c, "orders", 0, 10, 70)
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

		leader.kill(1)
		time.Sleep(2 * chart.Step)
		if err := leader.start(context.Background()); err != nil {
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
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 9202, 1, "super.users", "User:ANONYMOUS", "offsets.topic.num.partitions", "1")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		for topic, records := range map[string]int{"orders": 3, "salaries": 10} {
			f.createTopic(c, topic, 1, 1)
			f.produce(c, topic, 0, 0, records)
			f.commitOffset(c, "billing", topic, 1)
		}
		allow := kadm.NewACLs().Topics("orders").Groups("billing").Allow("User:ANONYMOUS").Operations(kadm.OpDescribe)
		if _, err := kadm.NewClient(c).CreateACLs(t.Context(), allow.ResourcePatternType(kadm.ACLPatternLiteral)); err != nil {
			t.Fatal(err)
		}
		f.setMode(c, "enforce")
		f.stopAll()
		f.extra = []config.Setting{setting("super.users", "User:root")}
		f.startAll()
		user, b := f.client(), f.boxes[0]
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
			if body, err := reportOf(t, user.Broker(1), b.id, route); err == nil {
				t.Errorf("%s is answered: %s", route, body)
			}
		}
	})
}
