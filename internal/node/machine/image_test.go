package machine

import (
	"bytes"
	"log/slog"
	"net"
	"path"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestSecretFor_OnlyABrokerAloneInTheImageDrawsItsOwn(t *testing.T) {
	image := path.Dir(config.ImageSecret)
	for _, c := range []struct {
		there, bootstrap []string
		want             string
	}{
		{nil, nil, "/usual"},
		{[]string{image}, nil, config.ImageSecret},
		{[]string{image, "/usual"}, nil, "/usual"},
		{[]string{image}, []string{"a:1"}, "/usual"},
	} {
		b := &config.Broker{Cluster: config.Cluster{Bootstrap: c.bootstrap}}
		if got := secretFor(b, "/usual", func(name string) bool { return slices.Contains(c.there, name) }); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestWarnUnheard_OnlyWhereNobodyListens(t *testing.T) {
	proxy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	// The local port of an open connection has no listener, and no other process can take the port during the test.
	conn, err := net.Dial("tcp", proxy.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var listeners []config.Listener
	for name, address := range map[string]net.Addr{"PROXIED": proxy.Addr(), "UNHEARD": conn.LocalAddr()} {
		at, err := config.ParseEndpoint(address.String())
		if err != nil {
			t.Fatal(err)
		}
		listeners = append(listeners, config.Listener{Name: name, Bind: config.Endpoint{Port: 1}, Advertised: at})
	}
	var log bytes.Buffer
	warnUnboundPorts(t.Context(), slog.New(slog.NewTextHandler(&log, nil)), listeners)
	if said := log.String(); strings.Contains(said, "PROXIED") || !strings.Contains(said, "advertised="+conn.LocalAddr().String()) {
		t.Errorf("the log has %q", said)
	}
}
