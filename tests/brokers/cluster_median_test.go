package brokers_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
)

const month = 30 * 24 * time.Hour

// bootWith restarts a broker with a wall clock that is off by `skew`. It calls `meanwhile` while the broker is
// down.
func (b *box) bootWith(skew time.Duration, meanwhile func()) {
	b.f.t.Helper()
	if err := b.stop(); err != nil {
		b.f.t.Fatal(err)
	}
	meanwhile()
	wall := &clock.Wall{}
	wall.Set(skew)
	b.ground.Clock = wall
	b.f.startAll()
}

// startWhenLedBy elects the preferred leader of partition 0, which must be b, lets retention run, and returns the
// log start offset.
func (f *flock) startWhenLedBy(c *kgo.Client, b *box, topic string) int64 {
	f.t.Helper()
	f.awaitISR(c, topic, 0, 3)
	adm := kadm.NewClient(c)
	if _, err := adm.ElectLeaders(context.Background(), kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}}); err != nil {
		f.t.Fatal(err)
	}
	<-time.After(10 * time.Second)
	starts, err := adm.ListStartOffsets(context.Background(), topic)
	start, _ := starts.Lookup(topic, 0)
	if err != nil || start.Err != nil || f.leader(c, topic, 0) != b {
		f.t.Fatalf("broker %d does not lead: %+v, %v", b.id, start, err)
	}
	return start.Offset
}

func newClocked(t *testing.T) (*flock, *kgo.Client) {
	f := newFlock(t, 73, 3, "log.retention.check.interval.ms", "2000", "log.retention.ms", "90000")
	f.doors = true
	f.startAll()
	c := f.client()
	f.createOn(c, "orders", 1, "2", 3, 1, 2)
	return f, c
}

func TestClocks_ABrokerBootsAMonthAhead(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, c := newClocked(t)
		defer f.stopAll()
		defer c.Close()
		f.produce(c, "orders", 0, 0, 3)
		wrong := f.boxes[2]
		wrong.bootWith(month, func() {})
		if start := f.startWhenLedBy(c, wrong, "orders"); start != 0 {
			t.Errorf("the log starts at %d", start)
		}
		for _, b := range f.boxes {
			_, status := f.get(b, "/v1/status")
			if warns := strings.Contains(status, "clock is 720h0m0s ahead of the time that retention goes by"); warns != (b == wrong) {
				t.Errorf("broker %d says %s", b.id, status)
			}
		}
		<-time.After(90 * time.Second)
		if start := f.startWhenLedBy(c, wrong, "orders"); start != 3 {
			t.Errorf("when the records are old, the log starts at %d", start)
		}
	})
}

func TestClocks_ABrokerCopiesAMonthBehind(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, c := newClocked(t)
		defer f.stopAll()
		defer c.Close()
		wrong := f.boxes[2]
		wrong.bootWith(-month, func() {
			f.produce(c, "orders", 0, 0, 3)
			<-time.After(5 * time.Second)
		})
		f.awaitISR(c, "orders", 0, 3)
		wrong.bootWith(0, func() {})
		if start := f.startWhenLedBy(c, wrong, "orders"); start != 0 {
			t.Errorf("the log starts at %d", start)
		}
	})
}

// Crash recovery assigns append times to the records written after the last checkpoint, and a wrong clock must not
// make them expire. Each broker has the wrong clock once, so the controller is covered too.
func TestClocks_ABrokerRecoversAMonthBehind(t *testing.T) {
	for id := range int32(3) {
		bubble(t, func(t *testing.T) {
			f, c := newClocked(t)
			defer f.stopAll()
			defer c.Close()
			wrong := f.boxes[id]
			f.createOn(c, "late", 1, "2", id+1, (id+1)%3+1, (id+2)%3+1)
			f.produce(c, "late", 0, 0, 3)
			for _, b := range f.boxes {
				b.powerCut(1)
			}
			wall := &clock.Wall{}
			wall.Set(-month)
			wrong.ground.Clock = wall
			f.startAll()
			if start := f.startWhenLedBy(c, wrong, "late"); start != 0 {
				t.Errorf("broker %d: the log starts at %d", wrong.id, start)
			}
		})
	}
}
