package cluster_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

func TestPermits_TheLogSaysWhatWentAndWhy(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 72, Settings: []string{"log.retention.check.interval.ms", "5000",
			"offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "5000", "offsets.topic.num.partitions", "1",
			"topic.delete.retention.ms", "0"}})
		b := f.Brokers[0]
		b.Log = &logtest.Buffer{}
		f.StartAll()
		c := f.Client()
		adm, ctx := kadm.NewClient(c), context.Background()
		made, err := adm.CreateTopic(ctx, 1, 1, map[string]*string{"retention.ms": new("10000")}, "orders")
		if err != nil {
			t.Fatal(err)
		}
		f.Produce(c, "orders", 0, 0, 3)
		f.CommitOffset(c, "idle", "orders", 2)
		<-time.After(70 * time.Second)
		f.Produce(c, "orders", 0, 3, 5)
		f.CommitOffset(c, "ended", "orders", 3)
		f.CommitOffset(c, "busy", "orders", 4)
		if _, err := adm.DeleteGroup(ctx, "ended"); err != nil {
			t.Fatal(err)
		}
		if _, err := adm.DeleteTopic(ctx, "orders"); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		topic := fmt.Sprint("topic=orders topic_id=", kafka.TopicID(made.ID))
		for _, want := range []string{
			`"removing records" ` + topic + ` partition=0 from=0 to=3 cause=retention.ms`,
			`"removing records" ` + topic + ` partition=0 from=3 to=5 cause="topic deleted"`,
			`"removing committed offsets" group=idle ` + topic + ` offsets=0:2 cause=expired`,
			`"removing committed offsets" group=ended ` + topic + ` offsets=0:3 cause="group deleted"`,
			`"removing committed offsets" group=busy ` + topic + ` offsets=0:4 cause="topic deleted"`,
		} {
			if n := strings.Count(b.Log.String(), want); n != 1 {
				t.Errorf("the log says %d times: %s", n, want)
			}
		}
		if t.Failed() {
			t.Log(b.Log.String())
		}
	})
}
