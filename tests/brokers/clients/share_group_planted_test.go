//go:build faults

package clients_test

import "testing"

// With a deliberate bug that skips the controller's confirmation, each case must give its stale result. That proves
// that the leader's settings really are stale in these cases.
func TestQueue_StaleSettingsAreSeenWhenPlanted(t *testing.T) {
	for name, c := range staleCases {
		t.Run(name, func(t *testing.T) {
			withStaleRig(t, "queue-begins-unconfirmed", func(y staleRig) {
				if got := c.run(y); got != c.stale {
					y.T.Errorf("got %q, want %q", got, c.stale)
				}
			})
		})
	}
}
