package jwks_test

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/login/jwks"
)

// fetchOnce fetches the key set once and returns the number of keys.
func fetchOnce(t *testing.T, o jwks.Options) int {
	t.Helper()
	o.Refresh, o.Net, o.Clock, o.Log = time.Hour, vnet.TCP{}, clock.NewSim(time.Unix(1000, 0)), slog.New(slog.DiscardHandler)
	k, err := jwks.New(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); k.Run(ctx) }()
	defer func() { cancel(); <-done }()
	return k.Refetch(nil).Len()
}

func TestKeys_OfKubernetes(t *testing.T) {
	set := keys(t, 1)
	r := start(t, func(w http.ResponseWriter, q *http.Request) {
		if !strings.Contains(q.Header.Get("Accept"), "application/jwk-set+json") {
			w.WriteHeader(http.StatusNotAcceptable)
		}
		serve(set)(w, q)
	})
	if n := r.refetch(); n != 1 {
		t.Errorf("%d keys", n)
	}
}

func TestKeys_BehindAnAuthorityAndAProxy(t *testing.T) {
	provider, plain := httptest.NewUnstartedServer(serve(keys(t, 1))), httptest.NewServer(serve(keys(t, 2)))
	provider.Config.ErrorLog = log.New(io.Discard, "", 0)
	provider.StartTLS()
	defer provider.Close()
	defer plain.Close()
	var tunnels atomic.Int64
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		tunnels.Add(1)
		there, err := net.Dial("tcp", provider.Listener.Addr().String())
		if err != nil {
			return
		}
		defer there.Close()
		if here, _, err := http.NewResponseController(w).Hijack(); err == nil {
			defer here.Close()
			_, _ = io.WriteString(here, "HTTP/1.1 200 OK\r\n\r\n")
			go func() { _, _ = io.Copy(there, here) }()
			_, _ = io.Copy(here, there)
		}
	}))
	defer proxy.Close()
	through := func(*http.Request) (*url.URL, error) { return url.Parse(proxy.URL) }
	own := x509.NewCertPool()
	own.AddCert(provider.Certificate())
	trusting := func(pool *x509.CertPool, err error) func() (*x509.CertPool, error) {
		return func() (*x509.CertPool, error) { return pool, err }
	}
	for what, c := range map[string]struct {
		o             jwks.Options
		keys, tunnels int
	}{
		"its authority":        {jwks.Options{URL: provider.URL, RootCAs: trusting(own, nil)}, 1, 0},
		"another authority":    {jwks.Options{URL: provider.URL, RootCAs: trusting(x509.NewCertPool(), nil)}, 0, 0},
		"a broken truststore":  {jwks.Options{URL: provider.URL, RootCAs: trusting(own, errors.New("damaged"))}, 0, 0},
		"through a proxy":      {jwks.Options{URL: provider.URL, RootCAs: trusting(own, nil), Proxy: through}, 1, 1},
		"no proxy without TLS": {jwks.Options{URL: plain.URL, Proxy: through}, 2, 0},
	} {
		tunnels.Store(0)
		if n := fetchOnce(t, c.o); n != c.keys || int(tunnels.Load()) != c.tunnels {
			t.Errorf("%s: %d keys, %d tunnels", what, n, tunnels.Load())
		}
	}
}
