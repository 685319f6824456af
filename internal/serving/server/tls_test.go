package server_test

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/certs/certstest"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/server"
)

// secured is a test server with a TLS listener.
type secured struct {
	*world
	authority *certstest.Authority
	config    *tls.Config
}

func startTLS(t *testing.T, auth tls.ClientAuthType, change func(*server.Limits)) *secured {
	t.Helper()
	w := &secured{world: start(t, change), authority: certstest.New(t)}
	own := w.authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour).TLS()
	w.config = &tls.Config{Certificates: []tls.Certificate{own},
		ClientAuth: auth, ClientCAs: w.authority.Pool()}
	l, err := w.net.Listen("broker:9093")
	if err != nil {
		t.Fatal(err)
	}
	user := func(c *x509.Certificate) (kafka.Principal, error) {
		if c.Subject.CommonName == "nobody" {
			return "", errors.New("no rule fits CN=nobody")
		}
		return kafka.Principal("User:" + c.Subject.CommonName), nil
	}
	w.server.Serve(server.Listener{Name: "SSL", Listener: l, TLS: func() *tls.Config { return w.config }, User: user})
	return w
}

func (w *secured) raw(t *testing.T) net.Conn {
	t.Helper()
	c, err := w.net.Dial("broker:9093", time.Second)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (w *secured) client(t *testing.T, shows ...tls.Certificate) *tls.Conn {
	t.Helper()
	return tls.Client(w.raw(t), &tls.Config{RootCAs: w.authority.Pool(), ServerName: "broker", Certificates: shows})
}

// send writes to a connection and ignores errors, because the server may have closed it.
func send(c net.Conn, b []byte) { _, _ = c.Write(b) }

func TestTLS_RequestsAndLongReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startTLS(t, tls.NoClientCert, nil)
		defer w.stop()
		c := w.client(t)
		defer c.Close()
		var all []byte
		for i, version := range []int16{0, 3, 1, 0, 3, 3} {
			all = append(all, request(version, int32(i), i*1000)...)
		}
		if _, err := c.Write(all); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		w.echo.release(0)
		if got := correlations(t, c, 6); got[5] != 5 {
			t.Fatalf("replies %v", got)
		}
		if n := w.server.Stats().Handshakes.Load(); n != 1 {
			t.Errorf("%d handshakes are counted", n)
		}
	})
}

// Peers that do not complete a TLS handshake must be disconnected, with a log message that identifies the kind of
// peer.
func TestTLS_WhoElseComes(t *testing.T) {
	hello := request(0, 7, 1)
	binary.BigEndian.PutUint16(hello[4:], uint16(wire.KeyBrokerHello))
	for _, tc := range []struct {
		name string
		send []byte
		says string
	}{
		{"a client without TLS", request(0, 1, 0), "set security.protocol=SSL there"},
		{"a large request without TLS", request(0, 1, 60<<10)[:64], "bad request"},
		{"a browser", []byte("GET / HTTP/1.1\r\n\r\n"), "first byte 0x47"},
		{"a client that says nothing", nil, "does not end"},
		{"a client that stops in its handshake", []byte{firstOfHandshake, 3, 1, 0}, "does not end"},
		{"a broker that stops after its hello", hello, "set security.protocol=SSL there"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := startTLS(t, tls.NoClientCert, nil)
				defer w.stop()
				for range 2 {
					c := w.raw(t)
					send(c, tc.send)
					began := time.Now()
					if _, err := io.Copy(io.Discard, c); time.Since(began) > 12*time.Second {
						t.Errorf("closed after %v: %v", time.Since(began), err)
					}
					c.Close()
				}
				synctest.Wait()
				if !strings.Contains(w.said.String(), tc.says) {
					t.Errorf("the log says %s, want %q", w.said.String(), tc.says)
				}
			})
		})
	}
}

const firstOfHandshake = 0x16

// alertsInClear wraps a client connection so that, like OpenSSL, it aborts a handshake with an unencrypted alert.
type alertsInClear struct{ net.Conn }

func (c alertsInClear) Write(b []byte) (int, error) {
	const alert, fatal, unknownAuthority = 21, 2, 48
	if b[0] == firstOfHandshake {
		return c.Conn.Write(b)
	}
	_, err := c.Conn.Write([]byte{alert, 3, 3, 0, 2, fatal, unknownAuthority})
	return len(b), err
}

func TestTLS_AClientDistrustsTheCertificate(t *testing.T) {
	for name, of := range map[string]func(net.Conn) net.Conn{
		"an encrypted alert": func(c net.Conn) net.Conn { return c },
		"one in the clear":   func(c net.Conn) net.Conn { return alertsInClear{c} },
	} {
		synctest.Test(t, func(t *testing.T) {
			w := startTLS(t, tls.NoClientCert, nil)
			defer w.stop()
			c := tls.Client(of(w.raw(t)), &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "broker"})
			defer c.Close()
			if c.Handshake() == nil {
				t.Fatal("the client trusts everybody")
			}
			time.Sleep(time.Second)
			if said := w.said.String(); !strings.Contains(said, "does not accept the certificate of this broker") {
				t.Errorf("%s: the log says %s", name, said)
			}
		})
	}
}

// A broker's hello is accepted on a TLS listener without TLS, and gets a plaintext response.
func TestTLS_BrokersPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startTLS(t, tls.RequireAndVerifyClientCert, nil)
		defer w.stop()
		c := w.raw(t)
		defer c.Close()
		hello := request(0, 7, 1)
		binary.BigEndian.PutUint16(hello[4:], uint16(wire.KeyBrokerHello))
		send(c, hello)
		if got := correlations(t, c, 1); got[0] != 7 {
			t.Errorf("reply %v", got)
		}
		send(c, request(0, 8, 0)) // the peer has not authenticated yet
		if n, _ := io.Copy(io.Discard, c); n != 0 {
			t.Errorf("%d bytes for who has only said hello", n)
		}
	})
}

func TestTLS_WhoTheCertificateNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startTLS(t, tls.VerifyClientCertIfGiven, nil)
		defer w.stop()
		other := certstest.New(t)
		shown := func(by *certstest.Authority, name string, valid time.Duration) []tls.Certificate {
			return []tls.Certificate{by.Issue(t, pkix.Name{CommonName: name}, valid).TLS()}
		}
		for _, tc := range []struct {
			shows []tls.Certificate
			who   kafka.Principal // empty if the client is rejected
			says  string
		}{
			{nil, kafka.Anonymous, ""},
			{shown(w.authority, "ann", time.Hour), "User:ann", ""},
			{shown(w.authority, "nobody", time.Hour), "", "no rule fits"},
			{shown(other, "ann", time.Hour), "", "the certificate of the client is not accepted"},
			{shown(w.authority, "ann", -time.Minute), "", "the certificate of the client is not accepted"},
		} {
			var who kafka.Principal
			w.echo.asks = func(c *api.Conn) { who = c.Principal }
			c := w.client(t, tc.shows...)
			send(c, request(0, 1, 0))
			_, _ = io.ReadFull(c, make([]byte, 8))
			c.Close()
			synctest.Wait()
			if who != tc.who || !strings.Contains(w.said.String(), tc.says) {
				t.Errorf("the client is %q, want %q; the log says %s", who, tc.who, w.said.String())
			}
		}
	})
}

// The size of a client's handshake must be limited, because it is buffered outside all memory pools.
func TestTLS_LongHandshakes(t *testing.T) {
	for _, tc := range []struct {
		name         string
		auth         tls.ClientAuthType
		hello, chain int    // sizes in bytes
		says         string // expected log text; empty if accepted
	}{
		{"a hello of 10 KiB", tls.NoClientCert, 10 << 10, 0, ""},
		{"a hello of 20 KiB", tls.NoClientCert, 20 << 10, 0, "more than 16 KiB"},
		{"certificates of 40 KiB", tls.RequireAndVerifyClientCert, 0, 40 << 10, ""},
		{"certificates of 80 KiB", tls.RequireAndVerifyClientCert, 0, 80 << 10, "more than 64 KiB"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := startTLS(t, tc.auth, nil)
				defer w.stop()
				shown := w.authority.Issue(t, pkix.Name{CommonName: "ann"}, time.Hour).TLS()
				between := w.authority.Cert.Raw
				shown.Certificate = append(shown.Certificate[:1], slices.Repeat([][]byte{between}, tc.chain/len(between))...)
				protocol := strings.Repeat("x", 255)
				c := tls.Client(w.raw(t), &tls.Config{RootCAs: w.authority.Pool(), ServerName: "broker",
					Certificates: []tls.Certificate{shown}, NextProtos: slices.Repeat([]string{protocol}, tc.hello/256)})
				defer c.Close()
				send(c, request(0, 1, 0))
				_, err := io.ReadFull(c, make([]byte, 8))
				synctest.Wait()
				if (err == nil) != (tc.says == "") || !strings.Contains(w.said.String(), tc.says) {
					t.Errorf("reading the reply: %v; the log says %s, want %q", err, w.said.String(), tc.says)
				}
			})
		})
	}
}

// When all clients reconnect at once, TLS handshakes may use only half of the CPUs, which leaves the rest for
// established connections.
func TestTLS_HandshakesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startTLS(t, tls.NoClientCert, nil)
		defer w.stop()
		var now, most atomic.Int64
		w.config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			n := now.Add(1)
			for seen := most.Load(); n > seen && !most.CompareAndSwap(seen, n); {
				seen = most.Load()
			}
			<-time.After(time.Millisecond) // simulates CPU work
			now.Add(-1)
			return nil, nil
		}
		const clients = 100
		done := make(chan error)
		for range clients {
			c := w.client(t)
			defer c.Close()
			go func() { done <- c.Handshake() }()
		}
		for range clients {
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
		if share := max(1, int64(runtime.GOMAXPROCS(0)/2)); most.Load() != share {
			t.Errorf("%d handshakes calculate at once on %d processors, want %d", most.Load(), runtime.GOMAXPROCS(0), share)
		}
	})
}

// Clients that stall during a handshake must not lock others out: the oldest stalled connections are closed.
func TestTLS_StalledHandshakesMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startTLS(t, tls.NoClientCert, func(l *server.Limits) { l.Handshakes = 10 })
		defer w.stop()
		var stalled []net.Conn
		for range 30 {
			c := w.raw(t)
			defer c.Close()
			send(c, []byte{firstOfHandshake, 3, 1, 0})
			stalled = append(stalled, c)
		}
		synctest.Wait()
		if open := w.server.Stats().Open.Load(); open != 30 {
			t.Errorf("%d of 30 clients are let in that come at once", open)
		}
		<-time.After(3 * time.Second)
		if open := w.server.Stats().Open.Load(); open != 10 {
			t.Errorf("%d connections are in a handshake, want 10", open)
		}
		if _, err := stalled[0].Read(make([]byte, 1)); err == nil {
			t.Error("the oldest is still there")
		}
		c := w.client(t)
		defer c.Close()
		send(c, request(0, 3, 0))
		if got := correlations(t, c, 1); got[0] != 3 {
			t.Errorf("reply %v", got)
		}
	})
}

// A TLS client on a plaintext listener must cause a log message that explains the mismatch.
func TestTLS_OnAListenerWithoutIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		defer w.stop()
		if err := tls.Client(w.dial(t), &tls.Config{ServerName: "broker"}).Handshake(); err == nil {
			t.Error("a handshake succeeded")
		}
		synctest.Wait()
		if !strings.Contains(w.said.String(), "set security.protocol=PLAINTEXT there") {
			t.Errorf("the log says %s", w.said.String())
		}
	})
}

// Quiet must return false if another request has already arrived, whether it is in the same TLS record, in the next
// one, or beyond the read buffer.
func TestTLS_QuietKnowsWhatHasCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startTLS(t, tls.NoClientCert, nil)
		defer w.stop()
		var quiet []bool
		w.echo.asks = func(c *api.Conn) { quiet = append(quiet, c.Quiet()) }
		c := w.client(t)
		defer c.Close()
		small, large := request(0, 1, 0), request(0, 1, 30_000)
		for _, tc := range []struct {
			send []byte // sent in one TLS record, if it fits
			want []bool
		}{
			{small, []bool{true}},
			{large, []bool{true}},
			{slices.Concat(small, small), []bool{false, true}},
			{slices.Concat(large, small, large), []bool{false, false, true}},
			{request(0, 1, 4096-14), []bool{false}}, // fills the buffer, so more input cannot be ruled out
			{request(0, 1, 4095-14), []bool{true}},
			{slices.Concat(request(0, 1, 4096-14), small), []bool{false, true}},
		} {
			quiet = nil
			send(c, tc.send)
			correlations(t, c, len(tc.want))
			synctest.Wait()
			if !slices.Equal(quiet, tc.want) {
				t.Errorf("%d bytes: quiet %v, want %v", len(tc.send), quiet, tc.want)
			}
		}
	})
}
