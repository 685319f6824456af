package cluster_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops"
	"holdfast/internal/ops/health"
	"holdfast/internal/platform/vnet"
	"holdfast/tests/harness/brokertest"
)

// enterNames gives each broker an address that only the DNS knows, and then the addresses `more`.
func enterNames(f *brokertest.Cluster, more ...string) {
	for _, b := range f.Brokers {
		f.World.Network.SetAddress("ip-of-"+b.Host, b.Host)
		f.World.Network.SetName(b.Host, append([]string{"ip-of-" + b.Host}, more...)...)
	}
}

func (m *mesh) setDNS(d vnet.DNS) {
	for _, b := range m.Brokers {
		m.World.Network.SetDNS(b.Host, d)
	}
}

func (m *mesh) warnsOfDenial() (warns bool) {
	m.ask(m.Brokers[0], func(ctx context.Context, c *ops.Conn, adm *kadm.Client) error {
		h, err := health.Check(ctx, c, adm)
		warns = strings.Contains(strings.Join(h.Warnings, "\n"), `the DNS answers "no such host" for broker2:9092, broker3:9092`)
		return err
	})
	return warns
}

func TestDNS_WritesSurviveDeniedNamesAndTheDeathOfAnyBroker(t *testing.T) {
	for victim := range 3 {
		meshOf(t, 3, func(f *brokertest.Cluster) { enterNames(f) }, func(m *mesh) {
			m.setDNS(vnet.DNS{Denies: true})
			<-time.After(20 * time.Second)
			m.wantHealth(m.Brokers[0])
			if !m.warnsOfDenial() {
				m.T.Error("health does not name the DNS, want a warning")
			}
			m.Brokers[victim].Kill(1)
			m.mustWrite(m.Brokers[(victim+1)%3])

			m.setDNS(vnet.DNS{})
			m.StartAll()
			m.wantAllWritten()
			<-time.After(5 * time.Second)
			if m.warnsOfDenial() {
				m.T.Error("health still warns after the repair of the DNS")
			}
		})
	}
}

func TestDNS_AnAddressWithoutARouteDoesNotSlowAFailover(t *testing.T) {
	prepare := func(f *brokertest.Cluster) {
		enterNames(f, vnet.NoRoute)
		f.Settings = append(f.Settings, brokertest.Setting("broker.session.timeout.ms", "15000"))
	}
	meshOf(t, 3, prepare, func(m *mesh) {
		active, rest := m.controller()
		rest[0].Kill(1)
		<-time.After(2 * time.Second)
		if leader := m.leaderAt(active, "orders", int32(rest[0].ID)-1); leader == rest[0] {
			m.T.Errorf("broker %d still leads 2 s after its death, want another leader", leader.ID)
		}
		m.mustWrite(active)
	})
}
