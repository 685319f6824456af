package connect

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

	"holdfast/internal/cli/command"
	"holdfast/internal/platform/clock"
	"holdfast/internal/security/certs/certstest"
	"holdfast/tests/harness/sizetest"
)

// frozen returns an address that accepts connections but never responds, like a broker suspended by SIGSTOP.
func frozen(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

func asks(t *testing.T, home string, said *bytes.Buffer, brokers ...string) *App {
	t.Helper()
	a := New(command.Program{Streams: command.Streams{
		Clock: clock.Real{}, Interrupts: func() <-chan os.Signal { return nil }, Err: said, Env: []string{"HOME=" + home},
	}})
	a.Brokers = brokers
	return a
}

// If the only bootstrap broker is frozen, the command falls back to another broker known from an earlier response
// or a profile. It never uses a broker of another cluster.
func TestPast(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.ClusterID("ours"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	stopped := frozen(t)
	for what, x := range map[string]struct {
		know  func(a *App)
		finds bool
	}{
		"an earlier answer": {func(a *App) {
			a.Remember("ours", append(c.ListenAddrs(), stopped), nil)
			a.Remember("ours", c.ListenAddrs(), nil) // a later response, without the frozen broker
		}, true},
		"another cluster that listens there now": {func(a *App) { a.Remember("older", append(c.ListenAddrs(), stopped), nil) }, false},
		"a profile": {func(a *App) {
			all := map[string]Profile{"prod": {Brokers: append(c.ListenAddrs(), stopped)}}
			if err := a.SaveProfiles(profiles{Profiles: all}); err != nil {
				t.Fatal(err)
			}
		}, true},
		"nobody": {func(*App) {}, false},
		"a torn file": {func(a *App) {
			_ = os.MkdirAll(filepath.Dir(a.knownFile()), 0o700)
			_ = os.WriteFile(a.knownFile(), []byte(`[{"id"`), 0o600)
		}, false},
	} {
		t.Run(what, func(t *testing.T) {
			var said bytes.Buffer
			a := asks(t, t.TempDir(), &said, stopped)
			x.know(a)
			got, err := a.ClientConfig()
			if err != nil {
				t.Fatal(err)
			}
			told := strings.Contains(said.String(), "another broker of the same cluster")
			if found := slices.Contains(c.ListenAddrs(), got.Brokers[0]); found != x.finds || found != told {
				t.Errorf("%v is asked, said %q", got.Brokers, said.String())
			}
		})
	}
}

// A listener that rejects a client without a certificate is not unresponsive, so the command must not fall back to
// a listener that requires none.
func TestPast_ARefusalIsAnAnswer(t *testing.T) {
	authority := certstest.New(t)
	own := authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour).TLS()
	var addresses []string
	for _, auth := range []tls.ClientAuthType{tls.RequireAnyClientCert, tls.NoClientCert} {
		c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ClusterID("ours"),
			kfake.TLS(&tls.Config{Certificates: []tls.Certificate{own}, ClientAuth: auth}))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, port, _ := net.SplitHostPort(c.ListenAddrs()[0])
		addresses = append(addresses, "localhost:"+port)
	}
	var said bytes.Buffer
	a := asks(t, t.TempDir(), &said, addresses[0])
	a.Remember("ours", addresses, nil)
	a.options = []string{"security.protocol=SSL", "ssl.truststore.type=PEM", "ssl.truststore.certificates=" + authority.PEM()}
	if got, err := a.ClientConfig(); err != nil || got.Brokers[0] != addresses[0] || said.Len() > 0 {
		t.Errorf("%v is asked instead of %s, %v; said %q", got.Brokers, addresses[0], err, said.String())
	}
}

// A client without TLS settings at a TLS listener must not fall back to a plaintext listener, which would hide the
// mistake.
func TestPast_StaysAtAListenerWithTLS(t *testing.T) {
	own := certstest.New(t).Issue(t, pkix.Name{CommonName: "broker"}, time.Hour).TLS()
	var addresses []string
	for _, options := range [][]kfake.Opt{{kfake.TLS(&tls.Config{Certificates: []tls.Certificate{own}})}, nil} {
		c, err := kfake.NewCluster(append(options, kfake.NumBrokers(1), kfake.ClusterID("ours"))...)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		addresses = append(addresses, c.ListenAddrs()...)
	}
	var said bytes.Buffer
	a := asks(t, t.TempDir(), &said, addresses[0])
	a.Remember("ours", addresses, nil)
	if got, err := a.ClientConfig(); err != nil || got.Brokers[0] != addresses[0] {
		t.Errorf("%v is asked instead of %s, %v; said %q", got.Brokers, addresses[0], err, said.String())
	}
}

// A successful command caches the cluster's broker addresses for later commands.
func TestAsk_RemembersTheBrokers(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	a := asks(t, t.TempDir(), &bytes.Buffer{}, c.ListenAddrs()[0])
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	for range 2 {
		if err := a.Ask(cmd, func(context.Context, *kadm.Client) error { return nil }); err != nil {
			t.Fatal(err)
		}
		if known := a.otherBrokers(c.ListenAddrs()[:1]); len(known.Brokers) != 2 || len(a.knownClusters()) != 1 {
			t.Errorf("known are %+v", a.knownClusters())
		}
	}
}

// A command gives up on an unresponsive broker at about the timeout that it announced, and not much earlier.
func TestAsk_WaitsAsLongAsItSays(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	var said bytes.Buffer
	a := asks(t, t.TempDir(), &said, frozen(t))
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	began := time.Now()
	done := make(chan error, 1)
	go func() { done <- a.Ask(cmd, func(context.Context, *kadm.Client) error { return nil }) }()
	// The upper bound counts timer steps instead of wall time, because on a busy machine the steps are delayed as
	// much as the command.
	const step = 10 * time.Millisecond
	var counted time.Duration
	var err error
	for ended := false; !ended; {
		select {
		case err = <-done:
			ended = true
		case <-time.After(step):
			counted += step
		}
	}
	took := time.Since(began)
	_, text, _ := strings.Cut(said.String(), "waiting for up to ")
	text, _, _ = strings.Cut(text, "\n")
	most, _ := time.ParseDuration(text)
	if err == nil || counted > most+2*time.Second || took < most/2 {
		t.Errorf("%v after %s; said %q", err, took, said.String())
	}
}
