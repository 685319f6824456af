// Package polling makes a test wait for a condition, on the real clock or in a synctest bubble.
//
//	polling.Until(t, "the group is empty", isEmpty)
//	polling.Within(5*time.Second).Until(t, "a leader is elected", hasLeader)
package polling

import (
	"cmp"
	"fmt"
	"testing"
	"time"
)

// Wait says how long and how often a condition is checked.
type Wait struct {
	timeout  time.Duration
	interval time.Duration // Zero selects the intervals of Backoff.
	state    func() any
}

// Until waits until `done` returns true. It fails the test after two minutes, which is enough for a busy machine.
func Until(t testing.TB, what string, done func() bool) {
	t.Helper()
	Backoff(2*time.Minute).Until(t, what, done)
}

// Backoff returns a wait whose interval doubles from 1 ms to 250 ms. It suits the real clock.
func Backoff(timeout time.Duration) Wait { return Wait{timeout: timeout} }

// Within returns a wait that checks its condition a hundred times during the timeout.
func Within(timeout time.Duration) Wait { return Wait{timeout: timeout, interval: timeout / 100} }

// Every sets the interval between two checks.
func (w Wait) Every(interval time.Duration) Wait {
	w.interval = interval
	return w
}

// Showing adds the result of `state` to the message of a timeout.
func (w Wait) Showing(state func() any) Wait {
	w.state = state
	return w
}

// Until waits until `done` returns true, and fails the test at the timeout. `what` describes the condition.
func (w Wait) Until(t testing.TB, what string, done func() bool) {
	t.Helper()
	for began, backoff := time.Now(), time.Millisecond; !done(); backoff = min(2*backoff, 250*time.Millisecond) {
		if time.Since(began) > w.timeout {
			if w.state != nil {
				what = fmt.Sprintf("%s; last state: %+v", what, w.state())
			}
			t.Fatalf("not within %v: %s", w.timeout, what)
		}
		time.Sleep(cmp.Or(w.interval, backoff))
	}
}

// UntilNil waits until `try` returns no error. At the timeout, it fails the test with the last error.
func (w Wait) UntilNil(t testing.TB, what string, try func() error) {
	t.Helper()
	var err error
	w.Showing(func() any { return err }).Until(t, what, func() bool {
		err = try()
		return err == nil
	})
}
