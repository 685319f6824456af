package seal_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"testing/synctest"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/auth/seal"
)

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

// inBubble runs a test with both ends of a sealed connection and the network below.
func inBubble(t *testing.T, test func(t *testing.T, m *vnet.Mem, near, far *seal.Conn)) {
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
		near, far := withTLS(t, below, above)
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
		sizes := []int{0, 1, 17, 64<<10 - 1, 64 << 10, 64<<10 + 1, 300_000}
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

// TestConn_Ends tells an end between records from one within, and from changed bytes.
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
