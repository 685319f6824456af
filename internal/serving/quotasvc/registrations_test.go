package quotasvc

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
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
