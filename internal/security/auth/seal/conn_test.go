package seal_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/auth/seal"
)

// channels are both ends of a channel, as a handshake makes them.
func channels(t *testing.T) (initiator, responder *auth.Channel) {
	t.Helper()
	secret := auth.NewSecret(env.NewSeededRand(1))
	hello := auth.Hello{Identity: auth.Identity{Broker: 1}, Nonce: auth.Nonce{1}, Sealed: true}
	challenge := auth.Challenge{Identity: auth.Identity{Broker: 2}, Nonce: auth.Nonce{2}}
	i := auth.Start(secret, hello, 2)
	r, err := auth.Answer(secret, challenge, hello)
	if err != nil {
		t.Fatal(err)
	}
	proof, err := i.Challenged(challenge)
	if err == nil {
		_, proof, err = r.Proved(proof)
	}
	if err == nil {
		_, err = i.Proved(proof)
	}
	if err != nil {
		t.Fatal(err)
	}
	return i.Channel(), r.Channel()
}

// encryption returns both ends of an encrypted connection.
type encryption func(t *testing.T, dialled, accepted net.Conn) (near, far *seal.Conn)

func withLegacy(t *testing.T, dialled, accepted net.Conn) (near, far *seal.Conn) {
	var policy seal.Policy
	a, b := channels(t)
	near, errNear := policy.Legacy(dialled, a, nil)
	far, errFar := policy.Legacy(accepted, b, nil)
	if err := errors.Join(errNear, errFar); err != nil {
		t.Fatal(err)
	}
	return near, far
}

func withTLS(t *testing.T, dialled, accepted net.Conn) (near, far *seal.Conn) {
	var theirs auth.Binding
	done := make(chan error)
	go func() {
		var err error
		far, theirs, err = new(seal.Policy).Server(accepted)
		done <- err
	}()
	near, own, err := new(seal.Policy).Client(dialled)
	if err := errors.Join(err, <-done); err != nil || own != theirs || own == (auth.Binding{}) {
		t.Fatalf("bindings %x and %x: %v", own, theirs, err)
	}
	return near, far
}

// inBubble runs a test with both ends of a sealed connection and the network below, once for each encryption.
func inBubble(t *testing.T, test func(t *testing.T, m *vnet.Mem, near, far *seal.Conn)) {
	t.Run("legacy", func(t *testing.T) { inBubbleWith(t, withLegacy, test) })
	t.Run("TLS", func(t *testing.T) { inBubbleWith(t, withTLS, test) })
}

func inBubbleWith(t *testing.T, encrypt encryption, test func(t *testing.T, m *vnet.Mem, near, far *seal.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		m := vnet.NewMem(clock.Real{}, 1)
		l, err := m.Host("b").Listen("b:1")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		below, err := m.Host("a").Dial("b:1", 0)
		if err != nil {
			t.Fatal(err)
		}
		above, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		near, far := encrypt(t, below, above)
		defer near.Close()
		defer far.Close()
		test(t, m, near, far)
	})
}

// TestConn_CarriesEverything in both directions at once, whatever the sizes of writes
// and reads.
func TestConn_CarriesEverything(t *testing.T) {
	inBubble(t, func(t *testing.T, _ *vnet.Mem, near, far *seal.Conn) {
		dice := rand.New(rand.NewPCG(1, 2))
		said := make([]byte, 3<<20)
		for i := range said {
			said[i] = byte(dice.Uint32())
		}
		sizes := []int{0, 1, 17, auth.ChunkMax - 1, auth.ChunkMax, auth.ChunkMax + 1, 300_000}
		done := make(chan error)
		for _, way := range [][2]*seal.Conn{{near, far}, {far, near}} {
			go func() {
				var list net.Buffers
				for i, rest := 0, said; len(rest) > 0; i++ {
					n := min(sizes[i%len(sizes)], len(rest))
					list, rest = append(list, rest[:n]), rest[n:]
					if i%3 > 0 {
						continue
					}
					if err := seal.WriteAll(way[0], slices.Clone(list)); err != nil {
						done <- err
						return
					}
					list = nil
				}
				done <- seal.WriteAll(way[0], list)
			}()
			go func() {
				got := make([]byte, len(said))
				for n, i := 0, 0; n < len(got); i++ {
					read, err := way[1].Read(got[n:min(len(got), n+sizes[(i*5)%len(sizes)])])
					if err != nil {
						done <- err
						return
					}
					n += read
				}
				if !bytes.Equal(got, said) {
					done <- errors.New("other bytes arrive")
					return
				}
				done <- nil
			}()
		}
		for range 4 {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
	})
}

// TestConn_Ends tells an end between chunks from one within, and from changed bytes.
func TestConn_Ends(t *testing.T) {
	for what, test := range map[string]struct {
		relay func([]byte) []byte
		want  error
	}{
		"whole":   {nil, io.EOF},
		"cut":     {func(sent []byte) []byte { return sent[:len(sent)-1] }, io.ErrUnexpectedEOF},
		"changed": {func(sent []byte) []byte { sent[7] ^= 1; return sent }, auth.ErrAltered},
	} {
		inBubble(t, func(t *testing.T, m *vnet.Mem, near, far *seal.Conn) {
			if _, err := near.Write([]byte("first")); err != nil {
				t.Fatal(err)
			}
			m.SetLink("a", "b", vnet.Link{Relay: test.relay})
			if _, err := near.Write([]byte("second")); err != nil {
				t.Fatal(err)
			}
			if err := near.Close(); err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(far)
			if err == nil {
				err = io.EOF
			}
			want := map[bool]string{true: "firstsecond", false: "first"}[test.relay == nil]
			if string(got) != want || !errors.Is(err, test.want) {
				t.Errorf("%s: %q, %v, want %q, %v", what, got, err, want, test.want)
			}
		})
	}
}

// TestConn_OneThatSaysLittleNeedsLittle: a broker has some for each of the others.
func TestConn_OneThatSaysLittleNeedsLittle(t *testing.T) {
	channel, _ := channels(t)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	all := make([]*seal.Conn, 100)
	for i := range all {
		all[i], _ = new(seal.Policy).Legacy(nil, channel, nil) // A new policy allows it.
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / uint64(len(all)); each > 16<<10 {
		t.Errorf("a new connection takes %d bytes", each)
	}
}
