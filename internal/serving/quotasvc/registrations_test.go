package quotasvc

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
	"holdfast/internal/security/quota/usage"
)

func newMeter() *Meter {
	return &Meter{Accounts: usage.NewTracker(), Clock: clock.Real{}, ThrottleTimes: &ThrottleTimes{},
		OnThrottle: func(Identity, quota.Kind, quota.Limit, time.Duration) {}}
}

func TestAdmitSchema_SharesTheQuotasOfTheUsersClients(t *testing.T) {
	for _, c := range []struct {
		kind  quota.Kind
		bytes int64
		spent time.Duration
	}{{kind: quota.ProducedBytes, bytes: 5}, {kind: quota.RequestTime, spent: 50 * time.Millisecond}} {
		synctest.Test(t, func(t *testing.T) {
			m, ann := newMeter(), Identity{User: "User:ann"}
			limits := quota.None().With(quota.Entity{User: quota.Everybody()}, c.kind, 10)
			m.QuotasFor(&Client{}, limits, Identity{User: ann.User, ClientID: "producer"}).Spend(c.kind, 103)
			if wait := m.AdmitSchema(limits, ann, c.bytes, c.spent); wait != 0 {
				t.Errorf("%s: the first schema of a throttled producer waits %s, want 0", c.kind, wait)
			}
			wait := m.AdmitSchema(limits, ann, c.bytes, 0)
			if want := 800 * time.Millisecond; wait != want {
				t.Errorf("%s: the second schema waits %s, want %s", c.kind, wait, want)
			}
			if wait := m.AdmitSchema(limits, Identity{User: "User:bob"}, c.bytes, c.spent); wait != 0 {
				t.Errorf("%s: another user waits %s, want 0", c.kind, wait)
			}
			time.Sleep(wait)
			if wait := m.AdmitSchema(limits, ann, c.bytes, c.spent); wait != 0 || len(m.registrants.throttled) != 1 {
				t.Errorf("%s: afterwards the wait is %s with %d users remembered, want 0 and 1", c.kind, wait, len(m.registrants.throttled))
			}
		})
	}
}

func TestAdmitSchema_WaitsUntilEarlierVersionsArePaidOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, ann := newMeter(), Identity{User: "User:ann"}
		for i, step := range []struct {
			after time.Duration
			rate  float64
			want  time.Duration
		}{
			{0, 1000, 0},
			{0, 1000, 890 * time.Second},                // The burst covers ten seconds.
			{90 * time.Second, 1000, 800 * time.Second}, // A refused version costs nothing.
			{0, 10_000, 71 * time.Second},               // A raised quota acts at once.
			{71 * time.Second, 10_000, 0},
			{0, 10_000, 90 * time.Second},
		} {
			time.Sleep(step.after)
			limits := quota.None().With(quota.Entity{User: quota.Everybody()}, quota.ProducedBytes, step.rate)
			if wait := m.AdmitSchema(limits, ann, 900_000, 0); wait != step.want {
				t.Errorf("step %d: the wait is %s, want %s", i, wait, step.want)
			}
		}
	})
}

func TestRegistrants_AreBounded(t *testing.T) {
	var all registrants
	for i := range registrantsMax + 5 {
		all.remember(kafka.Principal(fmt.Sprint("User:", i)), &registrant{})
	}
	if got := len(all.throttled); got != registrantsMax {
		t.Errorf("%d users are remembered, want %d", got, registrantsMax)
	}
}
