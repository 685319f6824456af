package brokers_test

import (
	"testing"
	"time"

	"holdfast/internal/platform/vnet"
)

// The heartbeat round trip of a broker on another continent is longer than the heartbeat interval, but much shorter
// than the session timeout. The broker must not be fenced.
func TestCluster_ADistantBrokerKeepsItsSession(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 73, 3, "slow.broker.ms", "0")
		f.doors = true
		for _, b := range f.boxes {
			b.said = &journal{}
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		distant := f.boxes[activeOfThreeVoters(t, f)%3]
		for _, b := range f.boxes {
			if b != distant {
				f.world.Network.SetLink(b.host, distant.host, vnet.Link{Latency: 160 * time.Millisecond})
				f.world.Network.SetLink(distant.host, b.host, vnet.Link{Latency: 160 * time.Millisecond})
			}
		}
		<-time.After(10 * time.Second)
		f.wantNotLogged("broker fenced")
		f.wantNotLogged("no contact with the controller")
		f.awaitISR(c, "orders", 0, 3)
	})
}
