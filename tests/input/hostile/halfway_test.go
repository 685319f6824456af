//go:build rig

package hostile_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/rig"
)

// halfway lists clients that stall while connecting. Each `stop` function runs up to its stalling point and reports
// whether it got there.
var halfway = []struct {
	name string
	stop func(ctx context.Context, c net.Conn, hello []byte, encryption *tls.Config) bool
}{
	{"begin a TLS handshake", func(_ context.Context, c net.Conn, hello []byte, _ *tls.Config) bool {
		_, err := c.Write(hello)
		return err == nil
	}},
	{"begin to log in", func(ctx context.Context, c net.Conn, _ []byte, encryption *tls.Config) bool {
		within := tls.Client(c, encryption)
		if within.HandshakeContext(ctx) != nil {
			return false
		}
		q := kmsg.NewPtrSASLHandshakeRequest()
		q.Version, q.Mechanism = 1, "PLAIN"
		_, err := within.Write(frame(q, 1))
		return err == nil
	}},
}

// firstHello returns a TLS ClientHello. All stalling clients send the same bytes, which the broker cannot detect.
func firstHello(t *testing.T, encryption *tls.Config) []byte {
	t.Helper()
	client, server := net.Pipe()
	defer client.Close()
	defer server.Close()
	go func() { _ = tls.Client(client, encryption).Handshake() }()
	hello := make([]byte, 16<<10)
	n, err := server.Read(hello)
	if err != nil {
		t.Fatal(err)
	}
	return hello[:n]
}

// Clients that stall during the TLS or SASL handshake must not lock out new clients, even if they exceed the
// broker's connection limit. A full run has 10,000 of them. A working client may then take at most twice as long as
// when they target another broker on the same machine, because their own CPU use is not the broker's fault.
func TestHalfwayIn(t *testing.T) {
	n, p, other := rig.Rounds(t, 300, 10_000), rig.NewPlace(t, t.TempDir()), rig.NewPlace(t, t.TempDir())
	if !rig.Full() { // A full run already reaches the default connection limit.
		p.Set = []string{fmt.Sprintf("max.connections=%d", n*2/3)}
	}
	proc, p, g := startGoodAt(t, p.Secured(t))
	if rig.Full() {
		_, other, _ = startGoodAt(t, other.Secured(t))
	}
	_ = g.p99(2 * time.Second) // warm-up
	encryption := rig.ClientTLS()
	encryption.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	hello := firstHello(t, encryption)
	for _, x := range halfway {
		t.Run(x.name, func(t *testing.T) {
			// among measures the working client's p99 latency, and a new client's time to its first write, while
			// the stalling clients connect to addr.
			among := func(addr string) (p99, entry time.Duration) {
				ctx, cancel := context.WithCancel(t.Context())
				var came atomic.Int64
				wait := crowd(ctx, addr, n, func(ctx context.Context, c net.Conn) {
					if x.stop(ctx, c, hello, encryption) {
						came.Add(1)
					}
					_, _ = io.Copy(io.Discard, c)
					pause(ctx, 5*time.Second+rand.N(10*time.Second)) // Wait and then reconnect, as real clients do.
				})
				defer wait()
				defer cancel()
				for until := time.Now().Add(2 * time.Minute); came.Load() < int64(n)*9/10; pause(ctx, 10*time.Millisecond) {
					if time.Now().After(until) {
						t.Fatalf("%d of %d clients came halfway in", came.Load(), n)
					}
				}
				entry = enter(t, addr)
				return g.p99(5 * time.Second), entry
			}
			var alone, elsewhere, here, entry time.Duration
			for range 3 {
				if alone = g.p99(3 * time.Second); rig.Full() {
					elsewhere, _ = among(other.Addr)
				}
				if here, entry = among(p.Addr); !rig.Full() || here <= 2*elsewhere+slack {
					break
				}
			}
			if !proc.Alive() {
				t.Fatalf("the broker ended: %s", proc.Tail(2000))
			}
			if rig.Full() && here > 2*elsewhere+slack {
				t.Errorf("p99 %v among them, %v while they are at another broker", here, elsewhere)
			}
			compared := ""
			if rig.Full() {
				compared = fmt.Sprintf(", %v while they stall at another broker", elsewhere.Round(10*time.Microsecond))
			}
			rig.Record(t, rig.Result{What: fmt.Sprintf("a client that behaves among %d others that %s and stop", n, x.name),
				Figures: fmt.Sprintf("a normal client's p99 latency is %v while other clients stall at this step%s, and %v "+
					"without them; a new client writes after %v",
					here.Round(10*time.Microsecond), compared, alone.Round(10*time.Microsecond), entry.Round(time.Millisecond))})
		})
	}
}

// enter returns the time that a new client needs to write its first record.
func enter(t *testing.T, addr string) time.Duration {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	began := time.Now()
	if err := rig.NewClient(t, addr).ProduceSync(ctx, &kgo.Record{Topic: "good", Value: []byte("new")}).FirstErr(); err != nil {
		t.Fatalf("a new client does not get in: %v", err)
	}
	return time.Since(began)
}
