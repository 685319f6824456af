package archivesvc

import (
	"testing"
	"time"
)

func TestReadSpeedup_TheDefaultsRead200MBASecondInTwoThirdsOfTheTime(t *testing.T) {
	const interval, limit, storeRate = 15 * time.Minute, 64 << 20, 400e6
	began := time.Unix(1, 0)
	now := began
	for left := 200e6 * interval.Seconds(); left > 0; now = now.Add(time.Second) {
		left -= min(limit*float64(readSpeedup(began, now, interval)), storeRate)
	}
	if took := now.Sub(began); took > interval*2/3 {
		t.Errorf("a restore point takes %v", took)
	}
	if readSpeedup(time.Time{}, now, interval) != 1 || readSpeedup(began, began.Add(59*time.Second), interval) != 1 {
		t.Error("a scrub or a short read-back exceeds the default limits")
	}
}

func TestBacklogTrend_ReportsOnlyLastingGrowth(t *testing.T) {
	const uploadedPerSecond = 100
	for name, c := range map[string]struct {
		backlog func(second int64) int64
		grows   bool
	}{
		"growing":             {func(s int64) int64 { return 10 * s }, true},
		"growing unevenly":    {func(s int64) int64 { return 10*s + s%120*100 }, true},
		"growing, but small":  {func(s int64) int64 { return s }, false},
		"ever larger bursts":  {func(s int64) int64 { return s % 200 * s }, false},
		"large and shrinking": {func(s int64) int64 { return 1e6 - s }, false},
		"just caught up":      {func(s int64) int64 { return s % 3500 * 10 }, false},
	} {
		var trend backlogTrend
		for s := int64(0); s < 3550; s += 10 {
			trend.add(time.Unix(s, 0), c.backlog(s), s*uploadedPerSecond)
		}
		if got := trend.growsFor(); got > 0 != c.grows {
			t.Errorf("%s: it has grown for %v", name, got)
		}
	}
}
