package auth

import (
	"errors"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
)

// ErrAltered says that bytes are not what the other broker has sent next.
var ErrAltered = errors.New("the data is not what the other broker sent: it was changed, repeated or lost on the way")

// Binding is key material exported from a TLS session, which only the session's two ends share. The proofs cover it, so
// that a relay with a session to each broker cannot pass them on.
type Binding [32]byte

// chooseEncryption decides whether the connection uses TLS. It returns false if it has to, and the other side does not offer it.
func (s *signing) chooseEncryption(isOffered bool) bool {
	if s.t.tls = s.t.isEncrypted(); !s.t.tls {
		return true
	}
	if isOffered {
		s.state = unbound
	}
	return isOffered
}

func refuseWithoutTLS(code kafka.ErrorCode, self kafka.BrokerID) error {
	return refuse(code, "broker %d is running, and requires TLS between brokers, which the other side does not offer: "+
		"upgrade that side to holdfast 0.7.0 first", self)
}

// NeedsTLS reports whether the next steps are a TLS handshake and Bind. No proof is made or accepted until then.
func (s *signing) NeedsTLS() bool { return s.state == unbound }

func (s *signing) bind(b Binding, next state) {
	invariant.Check(s.NeedsTLS(), "a TLS session that was not agreed on")
	s.t.binding, s.state = b, next
}

// Bind returns the proof to send inside the TLS session.
func (i *Initiator) Bind(b Binding) Proof {
	i.bind(b, proven)
	return i.prove(i.t, i.secret, roleInitiator)
}

// Bind names the TLS session inside which the initiator's proof must have been made.
func (r *Responder) Bind(b Binding) { r.bind(b, greeted) }
