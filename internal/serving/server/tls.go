package server

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"holdfast/internal/platform/vnet"
)

// On a TLS listener, the first byte tells clients and brokers apart. A client starts a TLS handshake. A broker
// sends a plain request, whose length prefix starts with a zero byte. That request is accepted without TLS, because
// brokers authenticate with the broker secret and need no certificate.
const (
	firstOfRequest   = 0x00
	firstOfHandshake = 0x16
)

// openTLS performs the TLS handshake on a new connection, unless the first byte shows a plain request from a
// broker. It returns false if the connection must be closed.
func (c *conn) openTLS() bool {
	h := c.s.handshakes.begin(c)
	defer c.s.handshakes.end(h)
	h.markWaiting(true)
	n, err := c.nc.Read(c.buf[:1])
	h.markWaiting(false)
	switch {
	case n == 0:
		if c.isGone() { // The server closed the connection because of a timeout, or to make room.
			c.s.stats.HandshakesFailed.Add(1)
		} else if err != io.EOF {
			c.explain(err)
		}
		return false
	case c.buf[0] == firstOfRequest:
		c.end = 1
		c.bare.Store(true)
		return true
	case c.buf[0] != firstOfHandshake:
		c.s.stats.HandshakesFailed.Add(1)
		c.refuse(fmt.Sprintf("the listener expects TLS, and the client sent something else (first byte 0x%02x)", c.buf[0]))
		return false
	case c.reserved:
		c.refuseClient()
		return false
	case !h.acquireSlot():
		return false
	}
	settings := c.listener.TLS()
	h.first, h.maxBytes = c.buf[:1], handshakeMax
	if settings.ClientAuth != tls.NoClientCert {
		h.maxBytes = handshakeMaxCertificates
	}
	t := tls.Server(h, settings)
	if err := t.Handshake(); err != nil {
		c.s.stats.HandshakesFailed.Add(1)
		if why := whyRefused(err); why != "" && !c.isGone() {
			c.refuse(why)
		}
		return false
	}
	c.stream, c.gathering = t, &gatheringConn{Conn: t, below: h}
	c.s.stats.Handshakes.Add(1)
	if shown := t.ConnectionState().PeerCertificates; len(shown) > 0 {
		return c.setCertPrincipal(shown[0])
	}
	return true
}

// endTLS sends the TLS close_notify alert. OpenSSL reports an error if a connection ends without that alert.
func (c *conn) endTLS() {
	if t, ok := c.stream.(*tls.Conn); ok {
		_ = c.nc.SetWriteDeadline(c.s.o.Clock.Now().Add(closeNotifyTimeout))
		_ = t.CloseWrite()
	}
}

// setCertPrincipal derives the client's principal from its certificate. It returns false if the connection must be
// refused.
func (c *conn) setCertPrincipal(shown *x509.Certificate) bool {
	who, err := c.listener.User(shown)
	if err != nil && c.api.Login { // On a SASL listener, the principal comes from the SASL exchange instead.
		return true
	}
	if err != nil {
		c.s.stats.HandshakesFailed.Add(1)
		c.refuse(err.Error())
		return false
	}
	c.api.Certificate = who
	if !c.api.Login {
		c.api.Principal = who
	}
	return true
}

// refuse logs why a connection is closed before its first request, unless the same reason was recently logged for
// the same address.
func (c *conn) refuse(why string) {
	if c.s.handshakes.isNew(refusal{c.ip, why}, c.s.ticks.Now()) {
		c.s.o.Log.Warn("connection refused", "client", c.api.Client, "listener", c.api.Listener, "reason", why)
		return
	}
	c.s.closings.suppress("refused before the first request")
}

// refuseClient counts and logs the refusal of a client on a connection that only a broker may use: one without TLS
// on a TLS listener, or one above the connection limits.
func (c *conn) refuseClient() {
	if c.bare.Load() {
		c.s.stats.HandshakesFailed.Add(1)
		c.refuse(withoutTLS)
		return
	}
	c.s.stats.Refused.Add(1)
	c.refuse(fullForClients)
	vnet.ResetOnClose(c.nc)
}

const (
	fullForClients = "max.connections, max.connections.per.ip or the quota connection_creation_rate of the address is reached, " +
		"and it is not from another broker"
	withoutTLS = "the listener expects TLS, and the client speaks without it: set security.protocol=SSL there, or SASL_SSL for a login"
	withTLS    = "the client speaks TLS, and this listener does not: set security.protocol=PLAINTEXT there, or " +
		"SASL_PLAINTEXT for a login"
	toBeTrusted = "it needs the authority that signed it, and has to connect to a name that the certificate has"
)

// whyRefused explains a failed TLS handshake in plain words. It returns "" if the client merely disconnected or
// timed out.
func whyRefused(err error) string {
	text := err.Error()
	_, verify := errors.AsType[*tls.CertificateVerificationError](err)
	remote, isRemote := strings.CutPrefix(text, "remote error: tls: ")
	switch {
	case err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) || timedOut(err):
		return ""
	case verify:
		return "the certificate of the client is not accepted: " + text + "; ssl.truststore.location names the authorities"
	case strings.Contains(text, "didn't provide a certificate"):
		return "the client shows no certificate, and ssl.client.auth is required"
	case isRemote && strings.Contains(remote, "certificate"):
		return "the client does not accept the certificate of this broker (" + remote + "): " + toBeTrusted
	case strings.HasSuffix(text, "local error: tls: bad record MAC"):
		// In TLS 1.3, OpenSSL sends its alert unencrypted, and crypto/tls reports that as a decryption failure.
		return "the client broke the handshake off, most likely because it does not accept the certificate of this broker " +
			"(its alert could not be decrypted, which is usual with OpenSSL, librdkafka and Python): " + toBeTrusted
	}
	return "the TLS handshake failed: " + text
}
