package lifecycle_test

import (
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/protocol/kafka"
)

// A flapping broker waits the full interval for preferred leader election, because each election would be followed
// by another failover.
func TestHomecoming_ABrokerThatComesAndGoesWaits(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newTeam(t, 1, 2, 3)
		defer m.close()
		const interval = 5 * time.Minute
		var h lifecycle.PreferredLeaderTimer
		here, now := view{m, 1}, time.Now()
		present := here.Image()
		m.end(3)
		if _, err := here.Submit(t.Context(), controller.FenceBroker{Broker: 3, Epoch: m.broker(kafka.BrokerID(3)).Epoch}); err != nil {
			t.Fatal(err)
		}
		absent := here.Image()
		look := func(want time.Duration) {
			t.Helper()
			due := h.NextScan(present, now, interval)
			if due.Sub(now) != want {
				t.Fatalf("the next look is due after %v, want %v", due.Sub(now), want)
			}
			now = due
			h.RecordScan(present, now)
		}
		look(30 * time.Second) // a new controller cannot know whether a broker has just returned
		h.NextScan(absent, now, interval)
		look(30 * time.Second)
		h.NextScan(absent, now, interval)
		look(interval)
		h.NextScan(absent, now, interval)
		look(30 * time.Second)
		look(interval)

		h = lifecycle.PreferredLeaderTimer{} // a broker's first join does not count as a return
		h.NextScan(absent, now, interval)
		look(30 * time.Second)
		h.NextScan(absent, now, interval)
		look(30 * time.Second)
	})
}
