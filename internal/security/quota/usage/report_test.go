package usage

import (
	"testing"
	"time"

	"holdfast/internal/security/quota"
)

// Usage reported by one broker reduces the other broker's share of the quota until the report expires. Request time
// quotas are not shared.
func TestReport_BrokersShare(t *testing.T) {
	now := time.Unix(1000, 0)
	here, there := NewTracker(), NewTracker()
	a, b := here.Account(quota.ProducedBytes, user("ann"), now), there.Account(quota.ProducedBytes, user("ann"), now)
	here.Account(quota.RequestTime, user("ann"), now).Spend(5, 10, now)
	here.Report(2, now)
	if got := here.Report(2, now.Add(time.Second)); len(got) != 0 {
		t.Errorf("nothing was given, and reported is %+v", got)
	}
	a.Spend(30, 100, now)
	list := here.Report(2, now.Add(2*time.Second))
	if len(list) != 1 || list[0].Consumed != 30 || list[0].Throttled {
		t.Fatalf("%+v", list)
	}
	there.Receive(1, list, now)
	there.Receive(1, list, now) // a repeated report must not count twice
	if got := b.Share(100, now); got != 70 {
		t.Errorf("the other broker gives %g, want 70", got)
	}
	a.Spend(5000, 100, now.Add(2*time.Second))
	list = here.Report(2, now.Add(3*time.Second))
	there.Receive(1, list, now)
	if got := b.Share(100, now); !list[0].Throttled || got != 50 {
		t.Errorf("the other broker gives %g of what both want, want 50", got)
	}
	if got := b.Share(100, now.Add(peerReportTTL+1)); got != 100 {
		t.Errorf("alone, the other broker gives %g, want 100", got)
	}
}

func TestReport_IsBounded(t *testing.T) {
	b, now := NewTracker(), time.Unix(1000, 0)
	for n := range ReportMax + 10 {
		b.Account(quota.ProducedBytes, user(string(rune('a'+n))), now).Spend(float64(n+1), 1e6, now)
	}
	list := b.Report(2, now)
	if len(list) != ReportMax || list[0].Consumed < list[1].Consumed || list[ReportMax-1].Consumed < 10 {
		t.Errorf("%d accounts, the first gave %v", len(list), list[0])
	}
}

// The burst allowance is shared: an idle client that resumes gets no more from three brokers together than it would
// from one.
func TestReport_BrokersSaveTogether(t *testing.T) {
	now, free := time.Unix(1000, 0), 0.0
	for range 3 {
		b := NewTracker()
		b.Report(3, now)
		for a := b.Account(quota.ConsumedBytes, user("ann"), now); a.Spend(1, 30, now) == 0; {
			free++
		}
	}
	if want := 30 * quota.Window.Seconds(); free != want {
		t.Errorf("%g bytes at once from three brokers, want %g", free, want)
	}
}
