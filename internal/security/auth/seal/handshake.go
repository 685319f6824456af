package seal

import (
	"cmp"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math/big"
	"net"
	"sync"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/security/auth"
)

const (
	// bindingLabel is the label of the channel binding tls-exporter (RFC 9266).
	bindingLabel = "EXPORTER-Channel-Binding"
	// handshakeMax limits the bytes that a handshake reads from the other side, which has proved nothing yet.
	handshakeMax = 16 << 10
)

// tlsConfig serves both sides. Its certificate exists only because TLS needs one, and lasts as long as the process.
var tlsConfig = sync.OnceValue(func() *tls.Config {
	public, private, err := ed25519.GenerateKey(nil) // Like the keys of crypto/tls, it comes from the system's randomness.
	invariant.Check(err == nil, "key of the throwaway certificate: %v", err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(nil, template, template, public, private)
	invariant.Check(err == nil, "throwaway certificate: %v", err)
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		Certificates:       []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}},
		InsecureSkipVerify: true, // The proofs authenticate the session, by covering its auth.Binding.
		// The default key exchange fills whole packets. Heartbeats and probes must connect over links that lose those.
		CurvePreferences:            []tls.CurveID{tls.CurveP256},
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}
})

// Client runs the TLS handshake as the side that has dialled, within the deadlines of nc. The other end may be anybody
// until it has sent a proof that covers the binding.
func (p *Policy) Client(nc net.Conn) (*Conn, auth.Binding, error) { return p.handshake(nc, tls.Client) }

// Server is like Client, for the side that has accepted.
func (p *Policy) Server(nc net.Conn) (*Conn, auth.Binding, error) { return p.handshake(nc, tls.Server) }

func (p *Policy) handshake(nc net.Conn, side func(net.Conn, *tls.Config) *tls.Conn) (*Conn, auth.Binding, error) {
	s := &session{below: transport{Conn: nc, handshake: io.LimitReader(nc, handshakeMax)}, isDrained: true,
		bytesMax: cmp.Or(p.SessionBytes, sessionBytesMax)}
	s.tls = side(&s.below, tlsConfig())
	if err := s.tls.Handshake(); err != nil {
		return nil, auth.Binding{}, fmt.Errorf("TLS handshake between brokers: %w", err)
	}
	s.below.handshake = nil
	state := s.tls.ConnectionState()
	material, err := state.ExportKeyingMaterial(bindingLabel, nil, len(auth.Binding{}))
	if err != nil {
		return nil, auth.Binding{}, fmt.Errorf("export the key material of a TLS session: %w", err)
	}
	return newConn(nc, s), auth.Binding(material), nil
}
