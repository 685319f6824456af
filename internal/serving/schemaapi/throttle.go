package schemaapi

import (
	"context"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/security/quota"
)

// Quotas applies the quotas of users to their registrations. Its methods must not block.
type Quotas interface {
	// LimitsTime reports whether request_percentage applies to the caller.
	LimitsTime(by schema.Caller) bool
	// Admit charges the caller for a new version that takes `bytes`, and whose parsing and comparing has taken `spent`.
	// If the result is not 0, the version must not be stored, and the caller has to wait for that long.
	Admit(by schema.Caller, bytes int64, spent time.Duration) (wait time.Duration)
}

// throttledBytesMax limits the memory of the registrations that wait for a quota. It is separate from heldBytesMax, so
// that they take nothing from other requests.
const throttledBytesMax = 16 << 20

// sendWithinQuota passes a call to the leader, and repeats it after the wait that the caller's quota demands. The
// leader itself does not wait, because that would hold up other calls from the same broker. The client gets the
// leader's refusal if the waits would exceed quota.Window, or if too many registrations wait.
func (s *Service) sendWithinQuota(ctx context.Context, call schema.Call) schema.Answer {
	for left := quota.Window; ; {
		a := s.admit(ctx, call, s.sendWithRetry)
		left -= a.RetryAfter
		if a.RetryAfter <= 0 || left < 0 || !s.throttled.TryAcquire(heldBytesOf(call)) {
			return a
		}
		hasWaited := clock.Wait(ctx, s.o.Clock, a.RetryAfter, nil)
		s.throttled.Release(heldBytesOf(call))
		if !hasWaited {
			return a
		}
	}
}

// chargeQuotas charges the caller for a new version, or refuses the version while the caller is throttled.
func (r *request) chargeQuotas(bytes int64) error {
	r.retryAfter = r.s.o.Quotas.Admit(r.By, bytes, r.work.spent)
	if r.retryAfter == 0 {
		return nil
	}
	r.skipConfirm = true
	return schema.Errorf(schema.Throttled, "%s registers new schemas faster than its producer_byte_rate or request_percentage "+
		"allows: try again in %d s, or raise the quota that `holdfast quota list` shows", r.By.Principal, wholeSeconds(r.retryAfter))
}

func wholeSeconds(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }

// workTimer adds up the time that a request spends in withSlot, without the waits for a slot.
type workTimer struct {
	clock clock.Clock
	spent time.Duration
}

type workTimerKey struct{}

// timeWork returns a context under which withSlot measures the request's work, if the caller's quota needs that.
func (r *request) timeWork(ctx context.Context) context.Context {
	if !r.s.o.Quotas.LimitsTime(r.By) {
		return ctx
	}
	r.work.clock = r.s.o.Clock
	return context.WithValue(ctx, workTimerKey{}, &r.work)
}

func (t *workTimer) addSince(began time.Time) { t.spent += t.clock.Since(began) }
