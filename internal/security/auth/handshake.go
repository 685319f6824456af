package auth

import (
	"crypto/hmac"
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// Hello opens a handshake.
type Hello struct {
	Identity
	Nonce Nonce // never used before
	// Sealed: the initiator says nothing plainly on this connection.
	Sealed bool
	// TLS: the initiator offers TLS. Without the offer, a connection that has to be sealed is refused.
	TLS bool
}

// Challenge answers a Hello.
type Challenge struct {
	Identity
	Listener string // name of the responder's listener
	Nonce    Nonce  // never used before
	// Sealed: the responder says nothing plainly on this connection.
	Sealed bool
	// TLS: the responder agrees to TLS.
	TLS bool
}

// ErrSameID is the code of a refusal because both sides have one broker id.
const ErrSameID = kafka.ErrDuplicateBrokerRegistration

// listenerMax bounds the name of a listener in bytes.
const listenerMax = 255

// RefusedError says why a handshake ends without a broker connection.
type RefusedError struct {
	Code   kafka.ErrorCode
	Reason string
	// Founding is that of whoever refuses, where the cluster was founded anew without this
	// side; zero for any other reason.
	Founding kafka.Founding
	// Cluster is that of whoever refuses with ErrInconsistentClusterID; zero: it has not said.
	Cluster kafka.ClusterID
}

// Error gives the reason.
func (e *RefusedError) Error() string { return e.Reason }

// Unwrap gives the protocol's code.
func (e *RefusedError) Unwrap() error { return e.Code }

func refuse(code kafka.ErrorCode, format string, args ...any) error {
	return &RefusedError{Code: code, Reason: fmt.Sprintf(format, args...)}
}

// ErrProof is what a wrong proof is answered with.
var ErrProof = &RefusedError{Code: kafka.ErrSaslAuthenticationFailed,
	Reason: "authentication failed: the other side has a different broker secret, or is not the broker that it claims to be"}

// Initiator is the side that has connected. It is used once: Start, Challenged,
// Bind if it NeedsTLS, Proved.
type Initiator struct {
	signing
	want kafka.BrokerID
}

// signing is what both machines are made of.
type signing struct {
	secret Secret
	t      transcript
	state  state
	prove  func(transcript, Secret, role) Proof // transcript.prove, but in tests of worse ones
}

func (s *signing) verify(r role, p Proof) bool {
	want := s.prove(s.t, s.secret, r)
	return hmac.Equal(want[:], p[:]) // in constant time
}

// state is how far a handshake has come.
type state uint8

const (
	fresh state = iota
	greeted
	unbound // TLS is agreed on, and has not begun
	proven
	over
)

// Start begins a handshake by sending own to the broker want, or to any when want
// is NoBroker.
func Start(secret Secret, own Hello, want kafka.BrokerID) *Initiator {
	i := &Initiator{signing: signing{secret: secret, state: greeted, prove: transcript.prove}, want: want}
	i.t.initiator, i.t.nonces[0], i.t.sealed[0] = own.Identity, own.Nonce, own.Sealed
	return i
}

// Challenged takes the responder's answer and returns the proof to send, which is zero if it NeedsTLS.
// The error is a *RefusedError: nothing is to be sent.
func (i *Initiator) Challenged(c Challenge) (Proof, error) {
	if i.state != greeted {
		return Proof{}, refuse(kafka.ErrInvalidRequest, "a challenge out of turn")
	}
	i.state = over
	self := i.t.initiator
	switch {
	case c.Broker < 0:
		return Proof{}, refuse(kafka.ErrInvalidRequest, "broker id %d is none", c.Broker)
	case len(c.Listener) > listenerMax:
		return Proof{}, refuse(kafka.ErrInvalidRequest, "a listener's name of %d bytes", len(c.Listener))
	case c.Nonce == i.t.nonces[0]:
		return Proof{}, refuse(kafka.ErrInvalidRequest, "this broker's own nonce came back")
	case i.want != kafka.NoBroker && c.Broker != i.want:
		return Proof{}, refuse(kafka.ErrBrokerNotAvailable, "broker %d answers at the address of broker %d", c.Broker, i.want)
	case foreign(self.Cluster, c.Cluster):
		return Proof{}, foreignError(c.Identity, self)
	case c.Broker == self.Broker:
		return Proof{}, refuse(ErrSameID, "the broker at that address has this broker's own id %d: "+
			"two brokers have the same id, or this is an address of this broker", c.Broker)
	}
	if err := checkFounding(self, c.Identity); err != nil {
		return Proof{}, err
	}
	i.t.responder, i.t.nonces[1], i.t.sealed[1], i.t.listener = c.Identity, c.Nonce, c.Sealed, c.Listener
	if !i.chooseEncryption(c.TLS) {
		// Not the code that Answer uses: an outdated broker at a bootstrap address must not keep this one from starting.
		return Proof{}, refuseWithoutTLS(kafka.ErrUnsupportedVersion, self.Broker)
	}
	if i.NeedsTLS() {
		return Proof{}, nil
	}
	i.state = proven
	return i.prove(i.t, i.secret, roleInitiator), nil
}

// Proved takes the responder's proof. The responder is then who it says.
func (i *Initiator) Proved(p Proof) (Identity, error) {
	ok := i.state == proven && i.verify(roleResponder, p)
	i.state = over
	if !ok {
		return Identity{}, ErrProof
	}
	return i.t.responder, nil
}

// Responder is the side that was connected to. It is used once: Answer, Bind if it NeedsTLS, Proved.
type Responder struct{ signing }

// Answer takes a Hello and answers it with own. The error is a *RefusedError: own is
// not to be sent.
func Answer(secret Secret, own Challenge, h Hello) (*Responder, error) {
	self := own.Identity
	switch {
	case secret.IsZero():
		return nil, refuse(kafka.ErrSaslAuthenticationFailed, "this broker has no broker secret: it accepts only clients")
	case h.Broker < 0:
		return nil, refuse(kafka.ErrInvalidRequest, "broker id %d is none", h.Broker)
	case h.Nonce == own.Nonce:
		return nil, refuse(kafka.ErrInvalidRequest, "this broker's own nonce came back")
	case foreign(self.Cluster, h.Cluster):
		return nil, foreignError(h.Identity, self)
	case h.Broker == self.Broker:
		return nil, refuse(ErrSameID, "broker id %d is this broker's own id: two brokers have the same id, "+
			"or this is an address of this broker", h.Broker)
	}
	if err := checkFounding(h.Identity, self); err != nil {
		return nil, err
	}
	r := &Responder{signing{secret: secret, state: greeted, prove: transcript.prove}}
	r.t = transcript{initiator: h.Identity, responder: self, nonces: [2]Nonce{h.Nonce, own.Nonce}, sealed: [2]bool{h.Sealed, own.Sealed}, listener: own.Listener}
	if !r.chooseEncryption(h.TLS) {
		// The `cluster recover` of earlier releases takes this code for a running cluster, and an unknown one for a dead cluster.
		return nil, refuseWithoutTLS(kafka.ErrInconsistentClusterID, self.Broker)
	}
	return r, nil
}

// Proved takes the initiator's proof and returns who it is and the proof to
// answer with.
func (r *Responder) Proved(p Proof) (Identity, Proof, error) {
	ok := false
	if r.state == greeted {
		for _, r.secret = range r.secret.Accepted() { // it stays at the one that fits
			if ok = r.verify(roleInitiator, p); ok {
				break
			}
		}
	}
	r.state = over
	if !ok {
		return Identity{}, Proof{}, ErrProof
	}
	return r.t.initiator, r.prove(r.t, r.secret, roleResponder), nil
}

// foreign reports whether two brokers belong to different clusters. One that
// belongs to none yet may speak with anybody.
func foreign(a, b kafka.ClusterID) bool { return !a.IsZero() && !b.IsZero() && a != b }

func foreignError(other, self Identity) error {
	return refuse(kafka.ErrInconsistentClusterID, "broker %d belongs to cluster %s, and this is broker %d of cluster %s",
		other.Broker, other.Cluster, self.Broker, self.Cluster)
}
