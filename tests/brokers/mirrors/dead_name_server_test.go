package mirrors_test

import (
	"testing"
	"time"

	"holdfast/internal/platform/vnet"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestMirror_OutlastsADeadNameServer(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		network, source := s.Target.World.Network, s.Source.Brokers[0]
		network.SetAddress("ip-of-source", source.Host)
		network.SetName(source.Host, "ip-of-source")
		s.Source.Start()
		s.Target.Start()
		s.Topic("orders", 1)
		s.Write("orders", 0, 10)
		s.Mirror("orders")
		wantEqual(s, "orders", 10)

		network.SetDNS(s.Target.Brokers[0].Host, vnet.DNS{Delay: 5*time.Second + 10*time.Millisecond})
		s.Source.StopAll()
		s.Source.StartAll()
		s.Write("orders", 10, 20)
		wantEqual(s, "orders", 20)

		s.Topic("payments", 1)
		s.Write("payments", 0, 10)
		s.RestartTarget()
		s.Mirror("payments")
		wantEqual(s, "payments", 10)
	})
}
