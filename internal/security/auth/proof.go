package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"

	"holdfast/internal/protocol/kafka"
)

// Nonce is drawn anew for every connection by each side.
type Nonce [32]byte

// Proof is what only a holder of the secret can compute.
type Proof [sha256.Size]byte

// role is whose proof it is.
type role byte

const (
	roleInitiator role = 1
	roleResponder role = 2
)

// context is the first thing that is signed: what the bytes are for. A change of
// what is signed needs another one.
const context = "holdfast broker connection, version 2"

// contextFounded is the first thing that is signed between brokers of a cluster that was
// founded anew. What others sign stays as it was, so that older versions understand it.
const contextFounded = "holdfast broker connection, version 3"

// contextTLS and the Binding come before all that inside TLS.
const contextTLS = "holdfast broker connection inside TLS, version 1\x00"

// transcript is what both sides know of one connection.
type transcript struct {
	initiator, responder Identity
	nonces               [2]Nonce // the initiator's, the responder's
	sealed               [2]bool  // who of them wants it
	listener             string
	tls                  bool
	binding              Binding
}

func (t transcript) isEncrypted() bool { return t.sealed != [2]bool{} }

// prove signs the transcript.
func (t transcript) prove(s Secret, r role) Proof {
	mac := hmac.New(sha256.New, s.key)
	mac.Write(t.bytes(r))
	return Proof(mac.Sum(nil))
}

// bytes are the transcript and whose turn it is. Every part has a fixed length or
// its length before it, so that no two transcripts are the same bytes.
func (t transcript) bytes(r role) []byte {
	b := make([]byte, 0, 256)
	if t.tls {
		b = append(append(b, contextTLS...), t.binding[:]...)
	}
	if founding := t.founding(); founding != 0 {
		b = append(b, contextFounded...)
		b = binary.BigEndian.AppendUint64(b, uint64(founding))
	} else {
		b = append(b, context...)
	}
	b = append(b, 0, byte(r), bit(t.sealed[0]), bit(t.sealed[1]))
	b = append(b, t.nonces[0][:]...)
	b = append(b, t.nonces[1][:]...)
	b = t.initiator.append(b)
	b = t.responder.append(b)
	b = binary.BigEndian.AppendUint32(b, uint32(len(t.listener)))
	return append(b, t.listener...)
}

// founding is what both sides belong to; zero where one of them belongs to no cluster yet.
func (t transcript) founding() kafka.Founding {
	if t.initiator.Cluster.IsZero() || t.responder.Cluster.IsZero() {
		return 0
	}
	return t.initiator.Founding // the machines let no other one pass
}

func bit(b bool) byte {
	if b {
		return 1
	}
	return 0
}

// Identity is who a broker says it is.
type Identity struct {
	Broker kafka.BrokerID
	// Cluster is zero for a broker that belongs to none yet.
	Cluster kafka.ClusterID
	// Founding is which one of the cluster the broker's directory belongs to.
	Founding kafka.Founding
}

func (i Identity) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(i.Broker))
	return append(b, i.Cluster[:]...)
}
