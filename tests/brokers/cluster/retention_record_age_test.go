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

func produceAt(f *brokertest.Cluster, c *kgo.Client, topic string, written time.Time) {
	f.T.Helper()
	if err := c.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Timestamp: written}).FirstErr(); err != nil {
		f.T.Fatal(err)
	}
}

// The age of a record with an old timestamp counts from its append time, also on a replica with a new disk. The
// first record must expire after 90 s and the second after 130 s.
func TestAge_ANewDiskKeepsTheAgeOfRecords(t *testing.T) {
	for _, crashes := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 74, Settings: []string{"log.retention.check.interval.ms", "2000",
				"log.retention.ms", "90000", "log.roll.ms", "30000"}})
			c, fresh := f.Client(), f.Brokers[2]
			defer c.Close()
			f.CreateOn(c, "orders", 1, "2", 3, 1, 2)
			began := time.Now()
			produceAt(f, c, "orders", began.Add(-month))
			<-time.After(40 * time.Second)
			produceAt(f, c, "orders", began.Add(-month))
			fresh.PowerCut(1)
			fresh.Env = f.World.Host(fresh.Host, 99)
			<-time.After(20 * time.Second)
			f.StartAll()
			f.AwaitISR(c, "orders", 0, 3)
			if crashes {
				fresh.PowerCut(2)
				f.StartAll()
			}
			for want, at := range []time.Duration{75 * time.Second, 85 * time.Second, 125 * time.Second} {
				<-time.After(time.Until(began.Add(at)))
				if start := startWhenLedBy(f, c, fresh, "orders"); start != int64(want) {
					t.Errorf("crash %v: after %v the log starts at %d, want %d", crashes, time.Since(began), start, want)
				}
			}
			for _, b := range f.Brokers {
				if left := b.Files("orders-0", ".log"); len(left) != 1 || !strings.HasSuffix(left[0], "02.log") {
					t.Errorf("broker %d still has %q", b.ID, left)
				}
			}
		})
	}
}

func TestAge_MostClocksStartAMonthBehind(t *testing.T) {
	for _, x := range []struct{ brokers, slow int }{{1, 1}, {2, 2}, {3, 2}} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.Start(t, brokertest.Options{Brokers: x.brokers, Seed: 75, AdminListeners: true,
				Settings: []string{"log.retention.check.interval.ms", "2000"}})
			reboot := func(skew time.Duration) {
				for _, b := range f.Brokers {
					b.PowerCut(1)
				}
				for _, b := range f.Brokers[:x.slow] {
					wall := &clock.Wall{}
					wall.Set(skew)
					b.Env.Clock = wall
				}
				f.StartAll()
				<-time.After(10 * time.Second)
			}
			c, topics := f.Client(), []string{"recovered", "back-fill", "meanwhile"}
			defer c.Close()
			for _, topic := range topics {
				f.CreateTopic(c, topic, 1, int16(x.brokers))
			}
			<-time.After(2 * time.Second)
			produceAt(f, c, "recovered", time.Now())
			produceAt(f, c, "back-fill", time.Now().Add(-2*month))
			reboot(-month)
			produceAt(f, c, "meanwhile", time.Now().Add(-month)) // the producer shares the broker's wrong clock
			if said := f.Brokers[0].Check("clock").Reason; !strings.Contains(said, "earlier than one that this broker has seen") {
				t.Errorf("%+v: health says %q", x, said)
			}
			f.StopAll()
			f.StartAll()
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
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 76, AdminListeners: true,
			Settings: []string{"log.retention.check.interval.ms", "2000"}})
		c, b := f.Client(), f.Brokers[0]
		defer c.Close()
		f.CreateTopic(c, "orders", 1, 1)
		f.Produce(c, "orders", 0, 0, 3)
		for _, skew := range []time.Duration{0, month, month, 0} {
			b.BootWith(skew, func() {})
			<-time.After(10 * time.Second)
			if said := b.Check("clock").Reason; strings.Contains(said, "an hour after a start") != (skew > 0) {
				t.Errorf("%v ahead, health says %q", skew, said)
			}
		}
		brokertest.WantValues(t, f.ReadAll("orders", 0, 3), brokertest.Numbers(0, 3))
	})
}

// The clocks jump ahead at boot, as when the hardware clock holds local time. In a rolling reboot the last broker
// never stops, so the other brokers must report to it that the median time is unreliable.
func TestAge_MostClocksStartHoursAhead(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.Start(t, brokertest.Options{Brokers: brokers, Seed: 77, AdminListeners: true,
				Settings: []string{"log.retention.check.interval.ms", "2000", "log.retention.hours", "6"}})
			c := f.Client()
			f.CreateOn(c, "orders", 1, "1", []int32{3, 2, 1}[3-brokers:]...)
			f.Produce(c, "orders", 0, 0, 3)
			ahead := f.Brokers[:brokers/2+1]
			for _, b := range ahead {
				b.BootWith(8*time.Hour, func() {})
			}
			<-time.After(20 * time.Second)
			for _, b := range ahead {
				if said := b.Check("clock").Reason; said != "" {
					t.Errorf("broker %d of %d warns: %s", b.ID, brokers, said)
				}
			}
			brokertest.WantValues(t, f.ReadAll("orders", 0, 3), brokertest.Numbers(0, 3))
		})
	}
}

func TestAge_ABackFillDoesNotGoWithTheRecordsBeforeIt(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, c := newClocked(t)
		produceAt(f, c, "orders", time.Now())
		<-time.After(85 * time.Second)
		produceAt(f, c, "orders", time.Now().Add(-month))
		if start := startWhenLedBy(f, c, f.Brokers[2], "orders"); start != 1 {
			t.Errorf("the log starts at %d", start)
		}
	})
}
