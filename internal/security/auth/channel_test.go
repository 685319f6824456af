package auth

// Goal: what a broker takes from a sealed connection is what the other one has said
// on it, from the start on, without a gap.
//
// Method: a relay between them that delivers chunks in every order: those of both
// directions and of a second connection between the same brokers, whole, changed in
// any part, cut short, any of them again.
//
// Bounds: three chunks of each side, four deliveries.

import (
	"bytes"
	"cmp"
	"crypto/cipher"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// worse is how a protocol differs from the real one; nil functions do not.
type worse struct {
	keys  func(*transcript) // what the keys do not know
	roles [2]role           // whose keys both sides take, instead of their own
	after func(*lane)       // what is forgotten after each chunk
	aead  func(cipher.AEAD) cipher.AEAD
}

// connect gives both ends of a connection whose proofs have succeeded.
func (w worse) connect(nonce int) (initiator, responder *Channel) {
	t := transcript{initiator: Identity{Broker: 1, Cluster: cluster}, responder: Identity{Broker: 2, Cluster: cluster}, nonces: [2]Nonce{nonceOf(nonce), nonceOf(nonce + 1)}, sealed: [2]bool{true, false}}
	if w.keys != nil {
		w.keys(&t)
	}
	lanes := func(own, other role) *Channel {
		c := &Channel{out: newLane(t.key(secret, own)), in: newLane(t.key(secret, other))}
		if w.aead != nil {
			c.in.aead = w.aead(c.in.aead)
		}
		return c
	}
	r := [2]role{cmp.Or(w.roles[0], roleInitiator), cmp.Or(w.roles[1], roleResponder)}
	return lanes(r[0], r[1]), lanes(r[1], r[0])
}

func (w worse) say(c *Channel, texts ...string) (chunks [][]byte) {
	for _, text := range texts {
		chunks = append(chunks, c.Seal(nil, []byte(text)))
		if w.after != nil {
			w.after(&c.out)
		}
	}
	return chunks
}

// relay tries everything and returns the first thing that was believed and not said.
func (w worse) relay() (deliveries int, err error) {
	a, b := w.connect(1)
	other, _ := w.connect(3)
	said := []string{"one", "two", "three"}
	whole := slices.Concat(w.say(a, said...), w.say(b, "yes", "no", "both"), w.say(other, "uno", "due", "tre"))
	pool := slices.Clone(whole)
	for _, at := range []int{3, ChunkHead, len(whole[0]) - 1} { // length, text, tag
		changed := bytes.Clone(whole[0])
		changed[at] ^= 1
		pool = append(pool, changed)
	}
	pool = append(pool, whole[0][:len(whole[0])-1], append(whole[0][:len(whole[0]):len(whole[0])], whole[0]...))
	var deliver func(end Channel, pending []byte, got []string, trace string) error
	deliver = func(end Channel, pending []byte, got []string, trace string) error {
		if strings.Count(trace, " ") == 4 {
			return nil
		}
		for i, chunk := range pool {
			deliveries++
			end, got, trace := end, slices.Clone(got), fmt.Sprintf("%s %d", trace, i)
			in := slices.Concat(pending, chunk)
			for {
				plain, used, err := end.Open(nil, in)
				if w.after != nil {
					w.after(&end.in)
				}
				if used == 0 && err == nil {
					break
				}
				if err != nil {
					in = nil
					break
				}
				got, in = append(got, string(plain)), in[used:]
			}
			if len(got) > len(said) || !slices.Equal(got, said[:len(got)]) {
				return fmt.Errorf("chunks%s are taken for %q", trace, got)
			}
			if err := deliver(end, in, got, trace); err != nil {
				return err
			}
		}
		return nil
	}
	return deliveries, deliver(*b, nil, nil, "")
}

// blind opens whatever comes, as a cipher without a tag does.
type blind struct{ cipher.AEAD }

func (b blind) Open(_, nonce, sealed, _ []byte) ([]byte, error) {
	n := len(sealed) - tagBytes
	return b.Seal(nil, nonce, sealed[:n], nil)[:n], nil
}

func TestChannel_ARelayChangesNothing(t *testing.T) {
	n, err := worse{}.relay()
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d deliveries, nothing was believed that was not said", n)
	mutants := map[string]worse{
		"chunks are not counted":              {after: func(l *lane) { l.chunks = 0 }},
		"a failure is forgotten":              {after: func(l *lane) { l.broken = false }},
		"one key for both directions":         {roles: [2]role{roleInitiator, roleInitiator}},
		"the keys do not know the connection": {keys: func(t *transcript) { t.nonces = [2]Nonce{} }},
		"the tag is not looked at":            {aead: func(a cipher.AEAD) cipher.AEAD { return blind{a} }},
	}
	for _, name := range slices.Sorted(maps.Keys(mutants)) {
		n, err := mutants[name].relay()
		if err == nil {
			t.Errorf("mutant %q was not refuted in %d deliveries", name, n)
			continue
		}
		t.Logf("mutant %q refuted after %d deliveries: %v", name, n, err)
	}
}

// TestChannel_IsThereWhenOneSideWantsIt goes through the whole handshake.
func TestChannel_IsThereWhenOneSideWantsIt(t *testing.T) {
	for _, wish := range [][2]bool{{false, false}, {false, true}, {true, false}, {true, true}} {
		hello := Hello{Identity{Broker: 1, Cluster: cluster}, nonceOf(1), wish[0], TLSUnsupported}
		challenge := Challenge{Identity: Identity{Broker: 2, Cluster: cluster}, Nonce: nonceOf(2), Sealed: wish[1]}
		i := Start(secret, hello, 2)
		r, err := Answer(secret, challenge, hello)
		if err != nil {
			t.Fatal(err)
		}
		proof, err := i.Challenged(challenge)
		if err != nil {
			t.Fatal(err)
		}
		_, proof, err = r.Proved(proof)
		if err == nil {
			_, err = i.Proved(proof)
		}
		if err != nil {
			t.Fatal(err)
		}
		a, b := i.Channel(), r.Channel()
		if want := wish[0] || wish[1]; (a != nil) != want || (b != nil) != want {
			t.Errorf("wishes %v: channels %v and %v", wish, a != nil, b != nil)
		}
		if a == nil || b == nil {
			continue
		}
		for _, way := range [][2]*Channel{{a, b}, {b, a}} {
			if got, _, err := way[1].Open(nil, way[0].Seal(nil, []byte("hello"))); string(got) != "hello" || err != nil {
				t.Errorf("got %q, %v", got, err)
			}
		}
	}
}

// TestChannel_ChangesItsKeys before one has protected too much, and both ends at the
// same chunk.
func TestChannel_ChangesItsKeys(t *testing.T) {
	a, b := worse{}.connect(1)
	first := a.out.key
	old := a.Seal(nil, []byte("text"))
	a.out.chunks, b.in.chunks = keyChunks-1, keyChunks-1
	for i := range 3 {
		sealed := a.Seal(nil, []byte("text"))
		if bytes.Equal(sealed, old) {
			t.Error("a key and a nonce were used again")
		}
		if got, _, err := b.Open(nil, sealed); string(got) != "text" || err != nil {
			t.Fatalf("chunk %d: %q, %v", i, got, err)
		}
	}
	if a.out.key == first || a.out.chunks != 2 || b.in.key != a.out.key {
		t.Errorf("the key is the old one, or the ends have different ones; chunk %d", a.out.chunks)
	}
}

// FuzzChannelOpen: whatever comes, only what was sealed opens, and in its order.
func FuzzChannelOpen(f *testing.F) {
	said := []string{"one", "two", strings.Repeat("three", 20)}
	a, _ := worse{}.connect(1)
	f.Add(slices.Concat(worse{}.say(a, said...)...), uint8(7))
	f.Add([]byte{0xff, 0xff, 0xff, 0xff}, uint8(1))
	f.Add(make([]byte, 100), uint8(50))
	f.Fuzz(func(t *testing.T, in []byte, step uint8) {
		_, b := worse{}.connect(1)
		var got []string
		for start, end := 0, 0; ; {
			plain, used, err := b.Open(nil, in[start:end])
			switch {
			case err != nil && (!errors.Is(err, ErrAltered) || used > 0 || plain != nil):
				t.Fatalf("%q, %d, %v", plain, used, err)
			case err != nil:
				if _, _, again := b.Open(nil, in[end:]); again == nil {
					t.Fatal("it goes on after a failure")
				}
				return
			case used > 0:
				start += used
				if got = append(got, string(plain)); !slices.Equal(got, said[:len(got)]) {
					t.Fatalf("%q was never said", got)
				}
			case end == len(in):
				return
			default:
				end = min(len(in), end+1+int(step))
			}
		}
	})
}

// BenchmarkChannel is the price of a chunk.
func BenchmarkChannel(b *testing.B) {
	one, two := worse{}.connect(1)
	buf := make([]byte, SealedMax)
	b.SetBytes(ChunkMax)
	for b.Loop() {
		if _, _, err := two.Open(nil, one.Seal(buf[:0], buf[ChunkHead:ChunkHead+ChunkMax])); err != nil {
			b.Fatal(err)
		}
	}
}
