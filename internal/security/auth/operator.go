package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"net/netip"

	"holdfast/internal/protocol/kafka"
)

// OperatorMechanism is the SASL mechanism by which whoever can read the broker's secret
// logs in as an operator, from the broker's own machine:
//
//	operator                                broker
//	version, nonce                    ->
//	                                  <-    version, nonce, cluster, connection, listener
//	proof                             ->    verified first
//	verified                          <-    proof
//
// Unlike brokers, the two do not seal what they say afterwards. Instead the proof covers
// both ends of the connection, and the operator signs only for a connection of its own: a
// program between the two has two other connections, and gets no proof that is good for one.
const OperatorMechanism = "HOLDFAST-OPERATOR"

// contextOperator is the first thing that is signed. It keeps these proofs apart from those
// of brokers.
const contextOperator = "holdfast operator login, version 1"

// operatorVersion begins the first message of each side.
const operatorVersion = 1

// Connection is a TCP connection as both of its ends see it.
type Connection struct{ Client, Broker netip.AddrPort }

// ConnectionOf reads two addresses as package net writes them. What is no IP address gives
// the zero Connection, which nobody logs in on.
func ConnectionOf(client, broker string) Connection {
	from, errFrom := netip.ParseAddrPort(client)
	to, errTo := netip.ParseAddrPort(broker)
	if errFrom != nil || errTo != nil {
		return Connection{}
	}
	return Connection{plain(from), plain(to)}
}

// plain is the address in the one form that both ends know.
func plain(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

// IsLocal reports whether both ends are on one machine: on loopback, or at one address. No
// packet comes from another machine under an address of this one.
func (c Connection) IsLocal() bool {
	return c.Client.IsValid() && (c.Client.Addr().IsLoopback() && c.Broker.Addr().IsLoopback() || c.Client.Addr() == c.Broker.Addr())
}

func (c Connection) append(b []byte) []byte {
	for _, a := range [...]netip.AddrPort{c.Client, c.Broker} {
		ip := a.Addr().As16()
		b = binary.BigEndian.AppendUint16(append(b, ip[:]...), a.Port())
	}
	return b
}

const connectionBytes = 2 * (16 + 2)

func readConnection(b []byte) Connection {
	read := func(b []byte) netip.AddrPort {
		return plain(netip.AddrPortFrom(netip.AddrFrom16([16]byte(b)), binary.BigEndian.Uint16(b[16:])))
	}
	return Connection{read(b), read(b[connectionBytes/2:])}
}

// login is what both sides know of an operator's login.
type login struct {
	nonces   [2]Nonce // the operator's, the broker's
	cluster  kafka.ClusterID
	at       Connection
	listener string
}

// prove signs the login. Every part has a fixed length but the last.
func (l login) prove(s Secret, r role) Proof {
	b := append(make([]byte, 0, 256), contextOperator...)
	b = append(b, 0, byte(r))
	b = append(b, l.nonces[0][:]...)
	b = append(b, l.nonces[1][:]...)
	b = append(b, l.cluster[:]...)
	b = l.at.append(b)
	b = append(b, l.listener...)
	mac := hmac.New(sha256.New, s.key)
	mac.Write(b)
	return Proof(mac.Sum(nil))
}

// loggingIn is what both machines are made of.
type loggingIn struct {
	secret Secret
	login  login
	state  state
	prove  func(login, Secret, role) Proof // login.prove, but in tests of worse ones
}

func (l *loggingIn) verify(r role, message []byte) bool {
	want := l.prove(l.login, l.secret, r)
	return hmac.Equal(want[:], message) // in constant time
}

// OperatorServer is the broker's side of one login. It is used once.
type OperatorServer struct{ loggingIn }

// NewOperatorServer begins a login on a connection that came in through the listener. The
// nonce was never used before.
func NewOperatorServer(secret Secret, cluster kafka.ClusterID, listener string, at Connection, nonce Nonce) *OperatorServer {
	return &OperatorServer{loggingIn{secret: secret, prove: login.prove,
		login: login{nonces: [2]Nonce{1: nonce}, cluster: cluster, at: at, listener: listener}}}
}

// Step takes the operator's next message and returns the answer to it. done: the operator has
// logged in, and learns it from the answer. The error is a *RefusedError and ends the login.
func (s *OperatorServer) Step(message []byte) (answer []byte, done bool, err error) {
	was := s.state
	s.state = over
	switch {
	case s.secret.IsZero():
		return nil, false, refuseOperator("this broker has no broker secret that an operator could know: set broker.secret.file")
	case !s.login.at.IsLocal():
		return nil, false, refuseOperator("an operator can log in with the broker's secret only on the broker's own machine")
	case was == fresh:
		if len(message) != 1+len(Nonce{}) || message[0] != operatorVersion {
			return nil, false, refuseOperator("the first message of an operator's login is malformed, or of a newer version")
		}
		s.login.nonces[0] = Nonce(message[1:])
		s.state = greeted
		own := append([]byte{operatorVersion}, s.login.nonces[1][:]...)
		own = append(own, s.login.cluster[:]...)
		return append(s.login.at.append(own), s.login.listener...), false, nil
	}
	for _, s.secret = range s.secret.Accepted() { // it stays at the one that fits
		if was == greeted && s.verify(roleInitiator, message) {
			proof := s.prove(s.login, s.secret, roleResponder)
			return proof[:], true, nil
		}
	}
	return nil, false, refuseOperator("authentication failed: the operator has another broker secret than this broker")
}

func refuseOperator(format string, args ...any) error {
	return refuse(kafka.ErrSaslAuthenticationFailed, format, args...)
}

// OperatorClient is the operator's side of one login. It is used once: Hello, then Step until
// it is done.
type OperatorClient struct {
	loggingIn
	isOwn func(Connection) bool
}

// NewOperatorClient begins a login. The nonce was never used before; isOwn tells whether this
// process has the connection open.
func NewOperatorClient(secret Secret, nonce Nonce, isOwn func(Connection) bool) *OperatorClient {
	return &OperatorClient{loggingIn{secret: secret, state: greeted, prove: login.prove, login: login{nonces: [2]Nonce{nonce}}}, isOwn}
}

// Hello is the first message.
func (c *OperatorClient) Hello() []byte {
	return append([]byte{operatorVersion}, c.login.nonces[0][:]...)
}

// Step takes the broker's next message and returns the answer to it. done: the broker has
// proved itself, and nothing is to be sent. The error is a *RefusedError.
func (c *OperatorClient) Step(message []byte) (answer []byte, done bool, err error) {
	was := c.state
	c.state = over
	switch was {
	case greeted:
		if err := c.challenged(message); err != nil {
			return nil, false, err
		}
		c.state = proven
		proof := c.prove(c.login, c.secret, roleInitiator)
		return proof[:], false, nil
	case proven:
		if c.verify(roleResponder, message) {
			return nil, true, nil
		}
	}
	return nil, false, refuseOperator("what answers is no broker with this broker secret")
}

// challenged takes what the broker says of itself.
func (c *OperatorClient) challenged(b []byte) error {
	const nonceAt, clusterAt = 1, 1 + len(Nonce{})
	const connectionAt = clusterAt + len(kafka.ClusterID{})
	const listenerAt = connectionAt + connectionBytes
	if len(b) < listenerAt || len(b) > listenerAt+listenerMax || b[0] != operatorVersion {
		return refuseOperator("the broker's answer to an operator's login is malformed, or of a newer version")
	}
	c.login.nonces[1] = Nonce(b[nonceAt:clusterAt])
	c.login.cluster = kafka.ClusterID(b[clusterAt:connectionAt])
	c.login.at = readConnection(b[connectionAt:])
	c.login.listener = string(b[listenerAt:])
	if !c.isOwn(c.login.at) {
		return refuseOperator("the broker sees a connection from %s to %s, which is not this one: something relays it, such as a "+
			"tunnel. Run the command on the broker's machine, and connect to the broker itself", c.login.at.Client, c.login.at.Broker)
	}
	return nil
}
