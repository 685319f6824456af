package peer_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/auth/seal"
)

func TestPeers_ReplaceAConnectionBeforeItsKeysAreUsedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _ := between(t, [2]bool{})
		a.policy.SessionBytes = 10_000
		for range 30 {
			if _, err := a.submit(2, strings.Repeat("x", 1000), time.Second); err != nil {
				t.Fatal(err)
			}
		}
		if b.taken.Load() != 10 || b.submits != 30 || len(a.losses()) > 0 {
			t.Errorf("%d connections, %d commands, losses %v", b.taken.Load(), b.submits, a.losses())
		}
		if _, err := a.submit(2, strings.Repeat("x", 10_000), time.Second); err == nil {
			t.Error("a session carries more than its limit")
		}
	})
}

// tlsOffer is how a BrokerHello request or response ends whose only tag is TLS.
var tlsOffer = []byte{1, 2, 1, 1}

// stripOffer removes the tag TLS from a BrokerHello request or response that has no other tag.
func stripOffer(sent []byte) []byte {
	if frame, ok := bytes.CutSuffix(sent, tlsOffer); ok {
		binary.BigEndian.PutUint32(frame, uint32(len(frame)-3))
		return append(frame, 0)
	}
	return sent
}

// A side that offers no TLS is refused where the connection has to be encrypted, and only there.
func TestPeers_RefuseWhoOffersNoTLS(t *testing.T) {
	for _, c := range []struct {
		lacks     kafka.BrokerID // whose offer does not arrive
		isTrusted bool
		want      error
	}{
		{lacks: 1, want: kafka.ErrInconsistentClusterID}, {lacks: 2, want: kafka.ErrUnsupportedVersion}, {lacks: 1, isTrusted: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, b, r := between(t, [2]bool{c.isTrusted, c.isTrusted})
			r.set(func(from kafka.BrokerID, sent []byte) []byte {
				if from != c.lacks {
					return sent
				}
				return stripOffer(sent)
			})
			_, err := a.submit(2, "a record", time.Second)
			isReadable := bytes.Contains(r.seen.Bytes(), []byte("a record"))
			if !errors.Is(err, c.want) || isReadable != c.isTrusted || (b.submits > 0) != c.isTrusted {
				t.Errorf("%+v: readable %t, %d commands came, error %v", c, isReadable, b.submits, err)
			}
			if err != nil && !strings.Contains(err.Error(), "to holdfast 0.7.0 first") {
				t.Errorf("%+v: the refusal names no remedy: %v", c, err)
			}
			if refused, ok := errors.AsType[*auth.RefusedError](err); ok && c.lacks == 1 && refused.Cluster != x {
				t.Errorf("an old `cluster recover` finds cluster %s in the refusal", refused.Cluster)
			}
			r.set(nil)
			if _, err := a.submit(2, "with the offer", time.Second); err != nil {
				t.Error(err)
			}
		})
	}
}

func passFrame(to, from net.Conn) error {
	var size uint32
	if err := binary.Read(io.TeeReader(from, to), binary.BigEndian, &size); err != nil {
		return err
	}
	_, err := io.CopyN(to, from, int64(size))
	return err
}

// relayProofs passes the hellos on, has a TLS session with each broker, and passes the proof and its response between those.
func relayProofs(dialler, answerer net.Conn) error {
	if err := errors.Join(passFrame(answerer, dialler), passFrame(dialler, answerer)); err != nil {
		return err
	}
	near, _, errNear := new(seal.Policy).Server(dialler)
	far, _, errFar := new(seal.Policy).Client(answerer)
	if err := errors.Join(errNear, errFar); err != nil {
		return err
	}
	return errors.Join(passFrame(far, near), passFrame(near, far))
}

func TestPeers_ARelayThatEndsTLSGetsNowhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _ := between(t, [2]bool{})
		host := a.ground.Network.Host("relay")
		l, errListen := host.Listen("relay:9092")
		answerer, errDial := host.Dial("b2:9092", 0)
		if err := errors.Join(errListen, errDial); err != nil {
			t.Fatal(err)
		}
		relayed := make(chan error)
		go func() {
			dialler, err := l.Accept()
			if err == nil {
				err = errors.Join(relayProofs(dialler, answerer), dialler.Close())
			}
			relayed <- errors.Join(err, answerer.Close(), l.Close())
		}()
		a.peers.SetAddress(2, "relay:9092")
		if _, err := a.submit(2, "x", time.Second); !errors.Is(err, kafka.ErrSaslAuthenticationFailed) || b.submits > 0 {
			t.Errorf("%d commands came: %v", b.submits, err)
		}
		if err := <-relayed; err != nil {
			t.Errorf("the relay has not passed the proof on: %v", err)
		}
	})
}

// After the hellos, the network carries only TLS 1.3, and no message of the handshake needs a large packet.
func TestPeers_SendOnlyTLSRecordsAfterTheHello(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, r := between(t, [2]bool{})
		var writes [][]byte
		r.set(func(_ kafka.BrokerID, sent []byte) []byte { writes = append(writes, slices.Clone(sent)); return sent })
		if _, err := a.submit(2, "x", time.Second); err != nil {
			t.Fatal(err)
		}
		if supportedVersion := []byte{0, 43, 0, 2, 3, 4}; !bytes.Contains(writes[3], supportedVersion) {
			t.Errorf("the ServerHello does not choose TLS 1.3: %x", writes[3])
		}
		for _, w := range writes[2:] {
			for ; len(w) > 0; w = w[5+binary.BigEndian.Uint16(w[3:]):] {
				if w[0] < 20 || w[0] > 23 || w[1] != 3 || len(w) > 1000 {
					t.Fatalf("not a small TLS record: %x", w)
				}
			}
		}
	})
}
