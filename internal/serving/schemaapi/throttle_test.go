package schemaapi

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/schema"
)

// timeQuota limits request time if it is true, and makes a caller wait for as long as the caller's work has taken.
type timeQuota bool

func (q timeQuota) LimitsTime(schema.Caller) bool { return bool(q) }

func (timeQuota) Admit(_ schema.Caller, _ int64, spent time.Duration) time.Duration { return spent }

func TestChargeQuotas_CountsWorkButNotTheWaitForASlot(t *testing.T) {
	for isLimited, want := range map[timeQuota]time.Duration{true: time.Second, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			r := &request{s: New(t.Context(), Options{Quotas: isLimited, Clock: clock.Real{}})}
			if !r.s.decodeSlots.TryAcquire(cpuSlotsMax) {
				t.Fatal("the slots are not free")
			}
			time.AfterFunc(time.Minute, func() { r.s.decodeSlots.Release(cpuSlotsMax) })
			err := withSlot(r.timeWork(t.Context()), r.s.decodeSlots, func() error {
				time.Sleep(time.Second)
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			err = r.chargeQuotas(0)
			if r.retryAfter != want || (schema.CodeOf(err) == schema.Throttled) != bool(isLimited) {
				t.Errorf("limited %v: charged %s (%v), want %s", isLimited, r.retryAfter, err, want)
			}
		})
	}
}
