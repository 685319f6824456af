package lifecycle

import (
	"context"
	"errors"
	"strings"
	"testing"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/config"
	"holdfast/internal/protocol/wire"
)

func TestOwnAddresses_AreOnlyThoseThatTheListenerBinds(t *testing.T) {
	for bind, want := range map[string]string{
		"":          "127.0.0.1:9093 [::1]:9093 localhost:9093",
		"127.0.0.1": "127.0.0.1:9093 localhost:9093",
		"localhost": "127.0.0.1:9093 localhost:9093",
		"127.0.0.2": "127.0.0.2:9093",
		"::1":       "[::1]:9093",
		"192.0.2.1": "192.0.2.1:9093",
	} {
		own := OwnAddresses([]config.Listener{{Bind: config.Endpoint{Host: bind}}}, []int{9093})
		if got := strings.Join(own, " "); got != want {
			t.Errorf("addresses of a listener on %q = %s, want %s", bind, got, want)
		}
	}
}

func TestNamesOnlyItself_CountsAddressesThatLeadBack(t *testing.T) {
	ask := func(_ context.Context, address string, _ *wire.FoundingProbeRequest, _ *wire.FoundingProbeResponse) error {
		if address == "alias:9093" {
			return peer.ErrSelf
		}
		return errors.New("connection refused")
	}
	for bootstrap, want := range map[string]bool{"": false, "a:9093": true, "a:9093 alias:9093": true, "a:9093 b:9093": false} {
		f := &Founder{o: FounderOptions{Own: []string{"a:9093"}, Ask: ask}}
		f.mu.state.Addresses = strings.Fields(bootstrap)
		f.know(t.Context(), f.state().Addresses)
		if got := f.NamesOnlyItself(); got != want {
			t.Errorf("NamesOnlyItself() with bootstrap %q = %v, want %v", bootstrap, got, want)
		}
	}
}
