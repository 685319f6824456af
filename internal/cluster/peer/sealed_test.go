package peer_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
)

// relay is somebody between brokers 1 and 2 who sees and may change what they say.
type relay struct {
	sync.Mutex
	seen bytes.Buffer
	// change, when set, gets what a broker sends, and returns what arrives.
	change func(from kafka.BrokerID, sent []byte) []byte
}

// between makes two brokers with a relay between them.
func between(t *testing.T, trusted [2]bool) (a, b *node, r *relay) {
	network := env.NewTest(1)
	r = &relay{}
	pass := func(from kafka.BrokerID) vnet.Link {
		return vnet.Link{Relay: func(sent []byte) []byte {
			r.Lock()
			defer r.Unlock()
			r.seen.Write(sent)
			if r.change != nil {
				return r.change(from, sent)
			}
			return sent
		}}
	}
	network.Network.SetLink("b1", "b2", pass(1))
	network.Network.SetLink("b2", "b1", pass(2))
	a, b = startOn(t, network, 1, x, secretOf(1), trusted[0]), startOn(t, network, 2, x, secretOf(1), trusted[1])
	a.peers.SetAddress(2, "b2:9092")
	return a, b, r
}

func (r *relay) set(change func(from kafka.BrokerID, sent []byte) []byte) {
	r.Lock()
	defer r.Unlock()
	r.change = change
}

// TestPeers_SpeakPlainlyOnlyWhenBothTrust the network.
func TestPeers_SpeakPlainlyOnlyWhenBothTrust(t *testing.T) {
	for _, trusted := range [][2]bool{{false, false}, {true, false}, {false, true}, {true, true}} {
		synctest.Test(t, func(t *testing.T) {
			a, _, r := between(t, trusted)
			large := strings.Repeat("a word among brokers ", 20_000)
			for _, said := range []string{"a word", large} {
				if got, err := a.submit(2, said, time.Second); got != strings.ToUpper(said) || err != nil {
					t.Fatalf("trusted %v: %.20q, %v", trusted, got, err)
				}
			}
			for _, word := range []string{"a word", "A WORD"} {
				if plain := bytes.Contains(r.seen.Bytes(), []byte(word)); plain != (trusted == [2]bool{true, true}) {
					t.Errorf("trusted %v: whoever is on the way reads %q: %t", trusted, word, plain)
				}
			}
		})
	}
}

// TestPeers_ARelayChangesNothing: one changed bit ends the connection, nobody
// believes it, and the brokers go on with another. Where both trust the network it is
// believed, which shows that this test can fail.
func TestPeers_ARelayChangesNothing(t *testing.T) {
	for _, trusted := range []bool{false, true} {
		for _, from := range []kafka.BrokerID{1, 2} {
			synctest.Test(t, func(t *testing.T) {
				a, b, r := between(t, [2]bool{trusted, trusted})
				if _, err := a.submit(2, "first", time.Second); err != nil {
					t.Fatal(err)
				}
				r.set(func(by kafka.BrokerID, sent []byte) []byte {
					if by == from {
						r.change = nil
						sent[len(sent)-4] ^= 1
					}
					return sent
				})
				got, err := a.submit(2, "0123456789", time.Second)
				if trusted {
					if err != nil || got == "0123456789" {
						t.Fatalf("the relay changes nothing: %q, %v", got, err)
					}
					return
				}
				if !errors.Is(err, peer.ErrLost) || from == 2 && !errors.Is(err, auth.ErrAltered) {
					t.Errorf("changed by the relay on the way from broker %d: %q, %v", from, got, err)
				}
				if want := int(from); b.submits != want {
					t.Errorf("broker 2 has carried out %d commands, want %d", b.submits, want)
				}
				if got, err := a.submit(2, "next", time.Second); got != "NEXT" || err != nil {
					t.Errorf("afterwards: %q, %v", got, err)
				}
				if lost := a.losses(); len(lost) != 1 || lost[0].Refused {
					t.Errorf("losses %+v", lost)
				}
			})
		}
	}
}

// TestPeers_ARelayTalksNobodyIntoPlainWords: it tells each broker that the other one
// wants nothing sealed.
func TestPeers_ARelayTalksNobodyIntoPlainWords(t *testing.T) {
	for trusted, want := range map[[2]bool]error{
		{false, false}: kafka.ErrSaslAuthenticationFailed, // The proofs cover the wishes.
		{false, true}:  kafka.ErrUnsupportedVersion,       // Broker 2 agrees to no TLS.
		{true, false}:  context.DeadlineExceeded,          // Broker 2 expects TLS and gets a plain proof, so the command times out.
	} {
		synctest.Test(t, func(t *testing.T) {
			a, b, r := between(t, trusted)
			changed := 0
			r.set(func(_ kafka.BrokerID, sent []byte) []byte {
				hello := binary.BigEndian.Uint16(sent[4:]) == uint16(wire.KeyBrokerHello)
				wish := &sent[len(sent)-2]
				if bytes.HasSuffix(sent, tlsOffer) {
					wish = &sent[len(sent)-len(tlsOffer)-1]
				}
				if (hello || bytes.Contains(sent, []byte("PLAINTEXT"))) && *wish == 1 {
					*wish = 0
					changed++
				}
				return sent
			})
			if _, err := a.submit(2, "x", time.Second); !errors.Is(err, want) {
				t.Errorf("trusted %v: the command fails with %v, want %v", trusted, err, want)
			}
			if changed == 0 || b.submits > 0 {
				t.Errorf("trusted %v: the relay has changed %d wishes, and %d commands came", trusted, changed, b.submits)
			}
		})
	}
}

// TestPeers_NothingSlipsInBehindTheProof: what arrives together with the last plain message of the handshake, and is
// not sealed, is not the broker's.
func TestPeers_NothingSlipsInBehindTheProof(t *testing.T) {
	for _, trusted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			a, b, r := between(t, [2]bool{trusted, trusted})
			lastPlain := map[bool]kafka.APIKey{false: wire.KeyBrokerHello, true: wire.KeyBrokerProof}[trusted]
			r.set(func(_ kafka.BrokerID, sent []byte) []byte {
				if binary.BigEndian.Uint16(sent[4:]) != uint16(lastPlain) {
					return sent
				}
				r.change = nil
				h := wire.RequestHeader{Key: wire.KeyRaftMessages}
				frame := (&wire.RaftMessagesRequest{BrokerID: 1, Messages: []wire.RaftMessagesRequestMessage{{Bytes: []byte("forged")}}}).Append(h.Append(make([]byte, 4)), 0)
				binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
				return slices.Concat(sent, frame)
			})
			_, _ = a.submit(2, "x", time.Second) // with or without an answer
			synctest.Wait()
			if got, want := fmt.Sprint(b.raft), map[bool]string{false: "[]", true: "[1:forged]"}[trusted]; got != want {
				t.Errorf("trusted %t: broker 2 believes %s, want %s", trusted, got, want)
			}
			if got, err := a.submit(2, "next", time.Second); got != "NEXT" || err != nil {
				t.Errorf("afterwards: %q, %v", got, err)
			}
		})
	}
}
