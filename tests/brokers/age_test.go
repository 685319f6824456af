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

func (f *flock) produceAt(c *kgo.Client, topic string, written time.Time) {
	f.t.Helper()
	if err := c.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Timestamp: written}).FirstErr(); err != nil {
		f.t.Fatal(err)
	}
}

// The age of a record with an old timestamp counts from its append time, also on a replica with a new disk. The
// first record must expire after 90 s and the second after 130 s.
func TestAge_ANewDiskKeepsTheAgeOfRecords(t *testing.T) {
	for _, crashes := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 74, 3, "log.retention.check.interval.ms", "2000", "log.retention.ms", "90000", "log.roll.ms", "30000")
			f.startAll()
			defer f.stopAll()
			c, fresh := f.client(), f.boxes[2]
			defer c.Close()
			f.createOn(c, "orders", 1, "2", 3, 1, 2)
			began := time.Now()
			f.produceAt(c, "orders", began.Add(-month))
			<-time.After(40 * time.Second)
			f.produceAt(c, "orders", began.Add(-month))
			fresh.powerCut(1)
			fresh.ground = f.world.Host(fresh.host, 99)
			<-time.After(20 * time.Second)
			f.startAll()
			f.awaitISR(c, "orders", 0, 3)
			if crashes {
				fresh.powerCut(2)
				f.startAll()
			}
			for want, at := range []time.Duration{75 * time.Second, 85 * time.Second, 125 * time.Second} {
				<-time.After(time.Until(began.Add(at)))
				if start := f.startWhenLedBy(c, fresh, "orders"); start != int64(want) {
					t.Errorf("crash %v: after %v the log starts at %d, want %d", crashes, time.Since(began), start, want)
				}
			}
			for _, b := range f.boxes {
				if left := b.files("orders-0", ".log"); len(left) != 1 || !strings.HasSuffix(left[0], "02.log") {
					t.Errorf("broker %d still has %q", b.id, left)
				}
			}
		})
	}
}

func TestAge_MostClocksStartAMonthBehind(t *testing.T) {
	for _, x := range []struct{ brokers, slow int }{{1, 1}, {2, 2}, {3, 2}} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 75, x.brokers, "log.retention.check.interval.ms", "2000")
			f.doors = true
			f.startAll()
			defer f.stopAll()
			reboot := func(skew time.Duration) {
				for _, b := range f.boxes {
					b.powerCut(1)
				}
				for _, b := range f.boxes[:x.slow] {
					wall := &clock.Wall{}
					wall.Set(skew)
					b.ground.Clock = wall
				}
				f.startAll()
				<-time.After(10 * time.Second)
			}
			c, topics := f.client(), []string{"recovered", "back-fill", "meanwhile"}
			defer c.Close()
			for _, topic := range topics {
				f.createTopic(c, topic, 1, int16(x.brokers))
			}
			<-time.After(2 * time.Second)
			f.produceAt(c, "recovered", time.Now())
			f.produceAt(c, "back-fill", time.Now().Add(-2*month))
			reboot(-month)
			f.produceAt(c, "meanwhile", time.Now().Add(-month)) // the producer shares the broker's wrong clock
			if said := f.boxes[0].check("clock").Reason; !strings.Contains(said, "earlier than one that this broker has seen") {
				t.Errorf("%+v: health says %q", x, said)
			}
			f.stopAll()
			f.startAll()
			reboot(0)
			starts, err := kadm.NewClient(c).ListStartOffsets(context.Background(), topics...)
			for _, topic := range topics {
				if start, ok := starts.Lookup(topic, 0); err != nil || !ok || start.Offset != 0 {
					t.Errorf("%+v: %+v, %v", x, start, err)
				}
			}
		})
	}
}

func TestAge_TheOnlyClockStartsAMonthAhead(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 76, 1, "log.retention.check.interval.ms", "2000")
		f.doors = true
		f.startAll()
		defer f.stopAll()
		c, b := f.client(), f.boxes[0]
		defer c.Close()
		f.createTopic(c, "orders", 1, 1)
		f.produce(c, "orders", 0, 0, 3)
		for _, skew := range []time.Duration{0, month, month, 0} {
			b.bootWith(skew, func() {})
			<-time.After(10 * time.Second)
			if said := b.check("clock").Reason; strings.Contains(said, "an hour after a start") != (skew > 0) {
				t.Errorf("%v ahead, health says %q", skew, said)
			}
		}
		wantValues(t, f.readAll("orders", 0, 3), numbers(0, 3))
	})
}

// The clocks jump ahead at boot, as when the hardware clock holds local time. In a rolling reboot the last broker
// never stops, so the other brokers must report to it that the median time is unreliable.
func TestAge_MostClocksStartHoursAhead(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 77, brokers, "log.retention.check.interval.ms", "2000", "log.retention.hours", "6")
			f.doors = true
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			f.createOn(c, "orders", 1, "1", []int32{3, 2, 1}[3-brokers:]...)
			f.produce(c, "orders", 0, 0, 3)
			ahead := f.boxes[:brokers/2+1]
			for _, b := range ahead {
				b.bootWith(8*time.Hour, func() {})
			}
			<-time.After(20 * time.Second)
			for _, b := range ahead {
				if said := b.check("clock").Reason; said != "" {
					t.Errorf("broker %d of %d warns: %s", b.id, brokers, said)
				}
			}
			wantValues(t, f.readAll("orders", 0, 3), numbers(0, 3))
		})
	}
}

func TestAge_ABackFillDoesNotGoWithTheRecordsBeforeIt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, c := newClocked(t)
		defer f.stopAll()
		defer c.Close()
		f.produceAt(c, "orders", time.Now())
		<-time.After(85 * time.Second)
		f.produceAt(c, "orders", time.Now().Add(-month))
		if start := f.startWhenLedBy(c, f.boxes[2], "orders"); start != 1 {
			t.Errorf("the log starts at %d", start)
		}
	})
}
