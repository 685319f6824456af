package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"net/netip"

	"holdfast/internal/protocol/kafka"
)

// OperatorMechanism is the SASL mechanism with which a process on the broker's machine authenticates as an
// operator, by proving that it knows the broker secret:
//
//	operator                             broker
//	version, nonce                    ->
//	                                  <- version, nonce, cluster, connection, listener
//	proof                             -> verifies the proof first
//	verifies the proof                <- proof
//
// Unlike a connection between brokers, the connection is not encrypted afterwards. Instead, the proof covers the
// addresses of both ends, and the operator signs only for a connection that its own process has open. A man in the
// middle has two different connections, and cannot obtain a valid proof for either.
const OperatorMechanism = "HOLDFAST-OPERATOR"

// contextOperator is the prefix of the signed data in an operator's authentication. The prefix prevents an
// operator's proof from being used as a broker's proof, and vice versa.
const contextOperator = "holdfast operator login, version 1"

// operatorVersion is the protocol version, sent as the first byte of each side's first message.
const operatorVersion = 1

// Connection identifies a TCP connection by the addresses of its two ends.
type Connection struct{ Client, Broker netip.AddrPort }

// ConnectionOf parses two addresses in the IP:PORT form of package net. If either address does not parse, it
// returns the zero Connection, on which authentication always fails.
func ConnectionOf(client, broker string) Connection {
	from, errFrom := netip.ParseAddrPort(client)
	to, errTo := netip.ParseAddrPort(broker)
	if errFrom != nil || errTo != nil {
		return Connection{}
	}
	return Connection{canonicalAddr(from), canonicalAddr(to)}
}

// canonicalAddr removes the IPv4-in-IPv6 mapping and the zone from an address, so that both ends of a connection
// compute the same value.
func canonicalAddr(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

// IsLocal reports whether both ends of the connection are on the same machine: both are loopback addresses, or both
// have the same IP address. This relies on the kernel dropping outside packets that claim a local source address.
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
		return canonicalAddr(netip.AddrPortFrom(netip.AddrFrom16([16]byte(b)), binary.BigEndian.Uint16(b[16:])))
	}
	return Connection{read(b), read(b[connectionBytes/2:])}
}

// operatorTranscript holds the values that both sides sign when an operator authenticates.
type operatorTranscript struct {
	nonces   [2]Nonce // the operator's nonce, then the broker's nonce
	cluster  kafka.ClusterID
	at       Connection
	listener string
}

// prove returns the HMAC of the transcript for the side r. The encoding is unambiguous, because every field except
// the last has a fixed length.
func (l operatorTranscript) prove(s Secret, r role) Proof {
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

// operatorHandshake is the state common to OperatorServer and OperatorClient.
type operatorHandshake struct {
	secret Secret
	login  operatorTranscript
	state  state
	// prove is operatorTranscript.prove, except in tests that substitute a deliberately weak proof.
	prove func(operatorTranscript, Secret, role) Proof
}

func (l *operatorHandshake) verify(r role, message []byte) bool {
	want := l.prove(l.login, l.secret, r)
	return hmac.Equal(want[:], message) // constant-time comparison
}

// OperatorServer is the broker's side of one operator authentication. It cannot be reused.
type OperatorServer struct{ operatorHandshake }

// NewOperatorServer starts an operator authentication on the connection `at`, which arrived on the named listener.
// The nonce must never have been used before.
func NewOperatorServer(secret Secret, cluster kafka.ClusterID, listener string, at Connection, nonce Nonce) *OperatorServer {
	return &OperatorServer{operatorHandshake{secret: secret, prove: operatorTranscript.prove,
		login: operatorTranscript{nonces: [2]Nonce{1: nonce}, cluster: cluster, at: at, listener: listener}}}
}

// Step processes the operator's next message and returns the reply to send. `done` is true once the operator is
// authenticated; the final reply must still be sent. An error is a *RefusedError and ends the exchange.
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
	// Try each accepted secret. s.secret keeps the secret that matches, which then signs the reply.
	for _, s.secret = range s.secret.Accepted() {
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

// OperatorClient is the operator's side of one authentication. Call Hello, and then Step until Step reports done.
// The client cannot be reused.
type OperatorClient struct {
	operatorHandshake
	isOwn func(Connection) bool
}

// NewOperatorClient starts an operator authentication. The nonce must never have been used before. `isOwn` must
// report whether this process has the given connection open.
func NewOperatorClient(secret Secret, nonce Nonce, isOwn func(Connection) bool) *OperatorClient {
	return &OperatorClient{operatorHandshake{secret: secret, state: greeted, prove: operatorTranscript.prove,
		login: operatorTranscript{nonces: [2]Nonce{nonce}}}, isOwn}
}

// Hello returns the operator's first message: the version and the nonce.
func (c *OperatorClient) Hello() []byte {
	return append([]byte{operatorVersion}, c.login.nonces[0][:]...)
}

// Step processes the broker's next message and returns the reply to send. `done` is true once the broker has proved
// that it knows the secret; there is then no reply. An error is a *RefusedError.
func (c *OperatorClient) Step(message []byte) (answer []byte, done bool, err error) {
	was := c.state
	c.state = over
	switch was {
	case greeted:
		if err := c.readChallenge(message); err != nil {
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

// readChallenge parses the broker's first message, and checks that the connection that the broker sees belongs to
// this process.
func (c *OperatorClient) readChallenge(b []byte) error {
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
