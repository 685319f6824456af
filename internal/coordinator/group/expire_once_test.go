package group

import "testing"

// The coordinator calls Expire slightly late, because it first waits for the controller. The state machine must not
// start its own sweep in the meantime.
func TestExpire_IsTheOnlySweepOfItsInterval(t *testing.T) {
	s := testSettings()
	r := newRig(t, s)
	interval := millis(s.RetentionCheck)
	r.take(r.m.Expire(r.now, s.OffsetRetention))
	next, ok := r.m.Next()
	if !ok || next <= r.now+interval+interval/2 {
		t.Errorf("the machine sweeps by itself after %d ms (%t), and the interval is %d", next-r.now, ok, interval)
	}
	if next > r.now+2*interval {
		t.Errorf("without Expire, empty groups stay for %d ms", next-r.now)
	}
}
