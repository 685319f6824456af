package console

import (
	"testing"

	"holdfast/internal/config"
)

func TestClientAddress_PrefersAListenerForClients(t *testing.T) {
	all := []config.Listener{
		{Name: "INTERNAL", Advertised: config.Endpoint{Host: "inside", Port: 1}},
		{Name: "ANY_PORT", Advertised: config.Endpoint{Host: "outside"}},
		{Name: "CLIENTS", Advertised: config.Endpoint{Host: "outside", Port: 2}},
	}
	for listeners, want := range map[int]string{1: "inside:1", 2: "inside:1", 3: "outside:2"} {
		c := &config.Broker{}
		c.InterBrokerListener, c.Listeners = "INTERNAL", all[:listeners]
		if got := clientAddress(c, "inside:1"); got != want {
			t.Errorf("address with %d listeners = %s, want %s", listeners, got, want)
		}
	}
}
