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

// halfway are clients that stop on their way in. Each takes as many steps as it does and says
// whether it came that far.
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

// firstHello is what a client sends first. It is the same for all: the broker cannot know.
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

// TestHalfwayIn: clients that stop in the middle of a handshake or a login, more than the broker
// takes at once, keep no new client out. A full run has 10,000, and a client that works may
// need at most twice as long as while they do the same at another broker of the machine: what
// the 10,000 themselves take of its processors is not the broker's doing.
func TestHalfwayIn(t *testing.T) {
	n, p, other := rig.Rounds(t, 300, 10_000), rig.NewPlace(t, t.TempDir()), rig.NewPlace(t, t.TempDir())
	if !rig.Full() { // which has as many as a broker takes by default
		p.Set = []string{fmt.Sprintf("max.connections=%d", n*2/3)}
	}
	proc, p, g := startGoodAt(t, p.Secured(t))
	if rig.Full() {
		_, other, _ = startGoodAt(t, other.Secured(t))
	}
	_ = g.p99(2 * time.Second) // warm
	encryption := rig.ClientTLS()
	encryption.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	hello := firstHello(t, encryption)
	for _, x := range halfway {
		t.Run(x.name, func(t *testing.T) {
			// among is the good client's p99 while the others are at the broker with the address.
			among := func(addr string) (p99, entry time.Duration) {
				ctx, cancel := context.WithCancel(t.Context())
				var came atomic.Int64
				wait := crowd(ctx, addr, n, func(ctx context.Context, c net.Conn) {
					if x.stop(ctx, c, hello, encryption) {
						came.Add(1)
					}
					_, _ = io.Copy(io.Discard, c)
					pause(ctx, 5*time.Second+rand.N(10*time.Second)) // and try again, as programs do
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
				compared = fmt.Sprintf(", while they are at another broker %v", elsewhere.Round(10*time.Microsecond))
			}
			rig.Record(t, rig.Result{What: fmt.Sprintf("a client that behaves among %d others that %s and stop", n, x.name),
				Figures: fmt.Sprintf("p99 %v%s, alone %v; a new client writes after %v",
					here.Round(10*time.Microsecond), compared, alone.Round(10*time.Microsecond), entry.Round(time.Millisecond))})
		})
	}
}

// enter is how long a new client needs until its first record is written.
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
