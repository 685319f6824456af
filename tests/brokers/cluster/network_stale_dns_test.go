package cluster_test

import (
	"context"
	"net/netip"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/reach"
	"holdfast/tests/harness/brokertest"
)

// fixedDNS resolves every name to one address, on a machine whose own address is 10.0.0.9.
type fixedDNS string

func (d fixedDNS) Lookup(context.Context, string) ([]netip.Addr, error) {
	return []netip.Addr{netip.MustParseAddr(string(d))}, nil
}

func (fixedDNS) IsOwn(a netip.Addr) bool { return a == netip.MustParseAddr("10.0.0.9") }

// A broker returns, and nobody can connect to its advertised name, as after the replacement of a pod. The broker's own
// DNS cache may be outdated too, or not. Only a wait that outlasts any cache gets the usual advice.
func TestReady_NamesAnOutdatedDNSAnswer(t *testing.T) {
	for dns, evidence := range map[fixedDNS]string{
		"10.0.0.5": "the advertised name replaced resolves to 10.0.0.5",
		"10.0.0.9": "other brokers answer, but none of them has connected to replaced:9092",
	} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 22, AdminListeners: true})
			back := f.Brokers[2]
			if err := back.Stop(); err != nil {
				t.Fatal(err)
			}
			back.Advertised, back.DNS = "replaced:9092", dns
			refuse := func(on bool) {
				f.World.Network.Refuse("broker1", back.Host, on)
				f.World.Network.Refuse("broker2", back.Host, on)
			}
			refuse(true)
			started := make(chan error, 1)
			go func() { started <- back.Start(context.Background()) }()
			for waited := 2 * time.Second; waited < 30*time.Second; waited += 2 * time.Second {
				<-time.After(2 * time.Second)
				_, body := back.Get("/readyz")
				isExplained := strings.Contains(body, evidence) && strings.Contains(body, "DNS cache")
				if strings.Contains(body, "cluster recover") || strings.Contains(body, "firewall") ||
					waited > 8*time.Second && !isExplained {
					t.Errorf("after %v: %s", waited, body)
				}
			}
			<-time.After(reach.DNSCacheMax)
			if _, body := back.Get("/readyz"); strings.Contains(body, "DNS cache") {
				t.Errorf("a cache is still blamed: %s", body)
			}
			refuse(false)
			if err := <-started; err != nil {
				t.Fatal(err)
			}
		})
	}
}
