package auth

import (
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
)

// TLSMode says whether one side of an encrypted connection uses TLS or the legacy channel.
type TLSMode uint8

// The modes. A side tells the other only whether it offers TLS.
const (
	TLSUnsupported TLSMode = iota // as in releases before feature level 30
	TLSOffered
	TLSRequired
)

// OfferOf returns the mode of the other side, from the tag in its message.
func OfferOf(tag bool) TLSMode {
	if tag {
		return TLSOffered
	}
	return TLSUnsupported
}

// Offers returns the value of that tag for this side's message.
func (m TLSMode) Offers() bool { return m != TLSUnsupported }

// Binding is key material exported from a TLS session, which only the session's two ends share. The proofs cover it, so
// that a relay with a session to each broker cannot pass them on.
type Binding [32]byte

// chooseEncryption decides whether the connection uses TLS. It returns false if the connection would need the legacy
// channel, and this side refuses that.
func (s *signing) chooseEncryption(own, other TLSMode) bool {
	s.t.tls = s.t.isEncrypted() && own.Offers() && other.Offers()
	if s.t.tls {
		s.state = unbound
	}
	return s.t.tls || !s.t.isEncrypted() || own != TLSRequired
}

func refuseLegacy(code kafka.ErrorCode, self kafka.BrokerID) error {
	return refuse(code, "broker %d is running, and its cluster's feature level requires TLS between brokers, which the other side "+
		"does not offer: use the cluster's version of holdfast there", self)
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
