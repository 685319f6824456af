//go:build faults

package brokers_test

import "testing"

// In each case the leader is really stale when it decides.
func TestQueue_StaleSettingsAreSeenWhenPlanted(t *testing.T) {
	for name, c := range staleCases {
		t.Run(name, func(t *testing.T) {
			inStaleYard(t, "queue-begins-unconfirmed", func(y staleYard) {
				if got := c.run(y); got != c.stale {
					y.t.Errorf("got %q, want %q", got, c.stale)
				}
			})
		})
	}
}
