package cluster_test

import (
	"testing"
	"time"

	"holdfast/internal/platform/vnet"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

// The heartbeat round trip of a broker on another continent is longer than the heartbeat interval, but much shorter
// than the session timeout. The broker must not be fenced.
func TestCluster_ADistantBrokerKeepsItsSession(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 73, AdminListeners: true, Settings: []string{"slow.broker.ms", "0"}})
		for _, b := range f.Brokers {
			b.Log = &logtest.Buffer{}
		}
		f.StartAll()
		c := f.Client()
		f.CreateTopic(c, "orders", 1, 3)
		distant := f.Brokers[brokertest.ActiveOfThreeVoters(t, f)%3]
		for _, b := range f.Brokers {
			if b != distant {
				f.World.Network.SetLink(b.Host, distant.Host, vnet.Link{Latency: 160 * time.Millisecond})
				f.World.Network.SetLink(distant.Host, b.Host, vnet.Link{Latency: 160 * time.Millisecond})
			}
		}
		<-time.After(10 * time.Second)
		wantNotLogged(f, "broker fenced")
		wantNotLogged(f, "no contact with the controller")
		f.AwaitISR(c, "orders", 0, 3)
	})
}
