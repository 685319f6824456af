package cluster_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
	"holdfast/tests/harness/brokertest"
)

const month = 30 * 24 * time.Hour

// startWhenLedBy elects the preferred leader of partition 0, which must be b, lets retention run, and returns the
// log start offset.
func startWhenLedBy(f *brokertest.Cluster, c *kgo.Client, b *brokertest.Broker, topic string) int64 {
	f.T.Helper()
	f.AwaitISR(c, topic, 0, 3)
	adm := kadm.NewClient(c)
	if _, err := adm.ElectLeaders(context.Background(), kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}}); err != nil {
		f.T.Fatal(err)
	}
	<-time.After(10 * time.Second)
	starts, err := adm.ListStartOffsets(context.Background(), topic)
	start, _ := starts.Lookup(topic, 0)
	if err != nil || start.Err != nil || f.Leader(c, topic, 0) != b {
		f.T.Fatalf("broker %d does not lead: %+v, %v", b.ID, start, err)
	}
	return start.Offset
}

func newClocked(t *testing.T) (*brokertest.Cluster, *kgo.Client) {
	f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 73, AdminListeners: true,
		Settings: []string{"log.retention.check.interval.ms", "2000", "log.retention.ms", "90000"}})
	c := f.Client()
	f.CreateOn(c, "orders", 1, "2", 3, 1, 2)
	return f, c
}

func TestClocks_ABrokerBootsAMonthAhead(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, c := newClocked(t)
		f.Produce(c, "orders", 0, 0, 3)
		wrong := f.Brokers[2]
		wrong.BootWith(month, func() {})
		if start := startWhenLedBy(f, c, wrong, "orders"); start != 0 {
			t.Errorf("the log starts at %d", start)
		}
		for _, b := range f.Brokers {
			_, status := b.Get("/v1/status")
			if warns := strings.Contains(status, "clock is 30d ahead of the time that retention goes by"); warns != (b == wrong) {
				t.Errorf("broker %d says %s", b.ID, status)
			}
		}
		<-time.After(90 * time.Second)
		if start := startWhenLedBy(f, c, wrong, "orders"); start != 3 {
			t.Errorf("when the records are old, the log starts at %d", start)
		}
	})
}

func TestClocks_ABrokerCopiesAMonthBehind(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, c := newClocked(t)
		wrong := f.Brokers[2]
		wrong.BootWith(-month, func() {
			f.Produce(c, "orders", 0, 0, 3)
			<-time.After(5 * time.Second)
		})
		f.AwaitISR(c, "orders", 0, 3)
		wrong.BootWith(0, func() {})
		if start := startWhenLedBy(f, c, wrong, "orders"); start != 0 {
			t.Errorf("the log starts at %d", start)
		}
	})
}

// Crash recovery assigns append times to the records written after the last checkpoint, and a wrong clock must not
// make them expire. Each broker has the wrong clock once, so the controller is covered too.
func TestClocks_ABrokerRecoversAMonthBehind(t *testing.T) {
	for id := range int32(3) {
		brokertest.Bubble(t, func(t *testing.T) {
			f, c := newClocked(t)
			wrong := f.Brokers[id]
			f.CreateOn(c, "late", 1, "2", id+1, (id+1)%3+1, (id+2)%3+1)
			f.Produce(c, "late", 0, 0, 3)
			for _, b := range f.Brokers {
				b.PowerCut(1)
			}
			wall := &clock.Wall{}
			wall.Set(-month)
			wrong.Env.Clock = wall
			f.StartAll()
			if start := startWhenLedBy(f, c, wrong, "late"); start != 0 {
				t.Errorf("broker %d: the log starts at %d", wrong.ID, start)
			}
		})
	}
}
