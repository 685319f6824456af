package walltime_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/walltime"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	right   = kafka.Timestamp(1_000_000_000_000)
	month   = kafka.Timestamp(30 * 24 * 3600 * 1000)
	session = 3 * time.Second
)

// The test covers every cluster of up to five brokers in which each clock is correct, a month behind, or a month
// ahead.
func TestMedian_WrongClocksCostNothingUnlessTheyAreMost(t *testing.T) {
	now := time.Unix(0, 0)
	for n, worlds := 1, 3; n <= 5; n, worlds = n+1, worlds*3 {
		for world := range worlds {
			var readings walltime.Readings
			var live []kafka.BrokerID
			count, says := map[kafka.Timestamp]int{}, map[kafka.BrokerID]kafka.Timestamp{}
			for id, rest := kafka.BrokerID(0), world; int(id) < n; id, rest = id+1, rest/3 {
				says[id] = right + month*kafka.Timestamp(rest%3-1)
				count[says[id]]++
				readings.Add(id, walltime.Reading{Shown: says[id], Trusted: says[id]}, now)
				live = append(live, id)
			}
			m, ok := readings.Median(live, n, session, now)
			ahead, behind := count[right+month], count[right-month]
			switch {
			case !ok || says[m.Of] != m.Expiry:
				t.Errorf("%v: %+v, %v", says, m, ok)
			case 2*ahead <= n && m.Expiry > right, 2*behind <= n && m.Stamp < right:
				t.Errorf("%v: records go early by %+v", says, m)
			case 2*ahead < n && 2*behind < n && (m.Expiry != right || m.Stamp != right):
				t.Errorf("%v: a minority moves the time to %+v", says, m)
			}
		}
	}
}

func TestMedian_WaitsUntilEnoughAreHeard(t *testing.T) {
	var readings walltime.Readings
	now := time.Unix(0, 0)
	want := func(judge kafka.Timestamp, known bool, live ...kafka.BrokerID) {
		t.Helper()
		if m, ok := readings.Median(live, 3, session, now); ok != known || m.Expiry != judge {
			t.Errorf("%+v, %v, want %d, %v", m, ok, judge, known)
		}
	}
	readings.Add(1, walltime.Reading{Shown: right + month, Trusted: right + month}, now)
	want(0, false, 1) // broker 1 is the only live one of three voters
	readings.Add(2, walltime.Reading{Shown: right, Trusted: right}, now)
	want(0, false, 1, 2, 3)
	now = now.Add(time.Second)
	want(right+1000, true, 1)
	now = now.Add(session)
	want(0, false, 1)
}

func TestClock_ALeapStampsAtOnceAndJudgesAfterADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wall := &clock.Wall{}
		c := walltime.New(wall, slog.New(slog.DiscardHandler), true)
		if _, err := c.Now(); !errors.Is(err, walltime.ErrNoMedian) || c.Warning() != "" {
			t.Errorf("at the start: %v, %q", err, c.Warning())
		}
		<-time.After(2 * time.Minute)
		if !strings.Contains(c.Warning(), "nothing expires") {
			t.Errorf("without a median for long: %q", c.Warning())
		}
		wall.Set(30 * 24 * time.Hour)
		for _, lag := range []kafka.Timestamp{month, 0} {
			var readings walltime.Readings
			readings.Add(1, c.Read(), wall.Now())
			m, _ := readings.Median(nil, 1, session, wall.Now())
			c.SetMedian(m, wall.Now())
			shown := kafka.Timestamp(wall.Now().UnixMilli())
			if now, err := c.Now(); err != nil || now != shown-lag || c.Stamp(wall.Now()) != shown || (c.Warning() != "") != (lag > 0) {
				t.Errorf("the clock shows %d: now %d, %v, stamp %d, warning %q", shown, now, err, c.Stamp(wall.Now()), c.Warning())
			}
			<-time.After(clock.LeapTrust)
		}
	})
}

func TestClock_WithoutAMedianTheLaterOfTwoStamps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wall := &clock.Wall{}
		own := kafka.Timestamp(wall.Now().UnixMilli())
		for _, other := range []kafka.Timestamp{own - month, own + month} {
			c := walltime.New(wall, slog.New(slog.DiscardHandler), true)
			c.SetPeerStamp(other, wall.Now())
			if _, err := c.Now(); err == nil || c.Stamp(wall.Now()) != max(own, other) {
				t.Errorf("own %d, other %d: stamp %d, %v", own, other, c.Stamp(wall.Now()), err)
			}
		}
	})
}

func TestClock_ATimeBelowTheFloorStampsAfterADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wall := &clock.Wall{}
		c := walltime.New(wall, slog.New(slog.DiscardHandler), false)
		c.Restore(kafka.Timestamp(wall.Now().Add(-walltime.CheckpointInterval).UnixMilli()) + month)
		for _, ahead := range []kafka.Timestamp{month, month, 0} {
			shown := kafka.Timestamp(wall.Now().UnixMilli())
			kept, err := c.Checkpoint()
			judged, _ := c.Now()
			if c.RecordTime(wall.Now()) != shown+ahead {
				t.Errorf("LogAppendTime is %d, want %d", c.RecordTime(wall.Now()), shown+ahead)
			}
			if err != nil || judged != shown || kept < shown+ahead-60_000 || c.Stamp(wall.Now()) != shown+ahead {
				t.Errorf("the clock shows %d: judges by %d, keeps %d, stamps %d, %v", shown, judged, kept, c.Stamp(wall.Now()), err)
			}
			<-time.After(clock.LeapTrust / 2)
		}
		wall.Set(30 * 24 * time.Hour)
		if kept, _ := c.Checkpoint(); kept != kafka.Timestamp(wall.Now().UnixMilli())-month {
			t.Errorf("a leap that is not believed moves the floor to %d", kept)
		}
	})
}

func TestClock_ALongStopJudgesAfterAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wall := &clock.Wall{}
		c := walltime.New(wall, slog.New(slog.DiscardHandler), false)
		c.Restore(kafka.Timestamp(wall.Now().UnixMilli()) - month)
		for _, lag := range []kafka.Timestamp{month, month, 0} {
			if now, err := c.Now(); err != nil || now != kafka.Timestamp(wall.Now().UnixMilli())-lag {
				t.Errorf("at %v it judges by %d, %v", wall.Now(), now, err)
			}
			<-time.After(30 * time.Minute)
		}
	})
}

func TestClock_AStopOfHoursJudgesAfterAnHourWithoutAWarning(t *testing.T) {
	const hour = kafka.Timestamp(3600_000)
	for name, x := range map[string]struct {
		stop      kafka.Timestamp
		corrected time.Duration // the clock correction applied after the first half hour
		lags      [3]kafka.Timestamp
	}{
		"under an hour": {hour - 1, 0, [3]kafka.Timestamp{}},
		"a night":       {8 * hour, 0, [3]kafka.Timestamp{8 * hour, 8 * hour, 0}},
		"a wrong clock": {8 * hour, -8 * time.Hour, [3]kafka.Timestamp{8 * hour, 0, 0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			wall := &clock.Wall{}
			c := walltime.New(wall, slog.New(slog.DiscardHandler), true)
			c.Restore(kafka.Timestamp(wall.Now().UnixMilli()) - x.stop)
			for _, lag := range x.lags {
				var readings walltime.Readings
				readings.Add(1, c.Read(), wall.Now())
				m, _ := readings.Median(nil, 1, session, wall.Now())
				c.SetMedian(m, wall.Now())
				shown := kafka.Timestamp(wall.Now().UnixMilli())
				now, err := c.Now()
				if err != nil || now != shown-lag || c.Warning() != "" {
					t.Errorf("%s: it judges %d ms behind its clock, want %d: %v, %q", name, shown-now, lag, err, c.Warning())
				}
				if kept, err := c.Checkpoint(); err != nil || kept != now {
					t.Errorf("%s: the next start would count from %d, and not from %d: %v", name, kept, now, err)
				}
				<-time.After(30 * time.Minute)
				wall.Set(x.corrected)
			}
		})
	}
}

func TestMedian_AStoppedBrokerStillHoldsAFastClockBack(t *testing.T) {
	var readings walltime.Readings
	now := time.Unix(0, 0)
	readings.Add(2, walltime.Reading{Shown: right, Trusted: right}, now)
	for _, want := range []kafka.BrokerID{2, 1} {
		now = now.Add(clock.LeapTrust - time.Hour)
		readings.Add(1, walltime.Reading{Shown: right + month, Trusted: right + month}, now)
		if m, ok := readings.Median([]kafka.BrokerID{1}, 1, session, now); !ok || m.Of != want {
			t.Errorf("%+v, %v, want the time of broker %d", m, ok, want)
		}
	}
}
