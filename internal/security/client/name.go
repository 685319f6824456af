package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"net"
	"slices"
	"time"
)

var (
	oidCommonName       = asn1.ObjectIdentifier{2, 5, 4, 3}
	oidAlternativeNames = asn1.ObjectIdentifier{2, 5, 29, 17}
	oidNameConstraints  = asn1.ObjectIdentifier{2, 5, 29, 30}
)

const handshakeTimeout = 5 * time.Second

// Encrypt performs the TLS handshake on a new connection to a HOST:PORT, unless `all` is nil. A failure closes the connection.
func Encrypt(ctx context.Context, conn net.Conn, all *tls.Config, address string) (net.Conn, error) {
	if all == nil {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	host, _, _ := net.SplitHostPort(address) // The dial has refused a malformed address.
	encrypted := tls.Client(conn, ForHost(all, host))
	if err := encrypted.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // The handshake's error says more.
		return nil, fmt.Errorf("TLS with %s: %w", address, err)
	}
	return encrypted, nil
}

// ForHost adapts a configuration from Settings.TLS for connections to one host. As in Java, and unlike Go's
// default, a certificate without alternative names is accepted if its common name matches the host. This never
// applies to an IP address.
func ForHost(all *tls.Config, host string) *tls.Config {
	c := all.Clone()
	c.ServerName = host
	if c.InsecureSkipVerify || host == "" || net.ParseIP(host) != nil {
		return c
	}
	c.InsecureSkipVerify = true // VerifyConnection below does the complete verification instead.
	c.VerifyConnection = func(state tls.ConnectionState) error {
		_, err := verify(state, c.RootCAs, host)
		if err == nil || len(state.PeerCertificates) == 0 || !hasOnlyCommonName(state.PeerCertificates[0], host) {
			return err
		}
		chains, untrusted := verify(state, c.RootCAs, "")
		if untrusted != nil || slices.ContainsFunc(chains, allowsAnyName) {
			return untrusted
		}
		return err
	}
	return c
}

// hasOnlyCommonName reports whether the certificate has no alternative names and exactly one common name, which
// matches the host.
func hasOnlyCommonName(c *x509.Certificate, host string) bool {
	names := 0
	for _, n := range c.Subject.Names {
		if n.Type.Equal(oidCommonName) {
			names++
		}
	}
	named := x509.Certificate{DNSNames: []string{c.Subject.CommonName}}
	return names == 1 && !hasExtension(c, oidAlternativeNames) && named.VerifyHostname(host) == nil
}

// allowsAnyName reports whether no certificate in the chain has name constraints. Go checks constraints only
// against alternative names, so a common name must not be accepted under a constrained CA.
func allowsAnyName(chain []*x509.Certificate) bool {
	return !slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return hasExtension(c, oidNameConstraints) })
}

func hasExtension(c *x509.Certificate, id asn1.ObjectIdentifier) bool {
	return slices.ContainsFunc(c.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(id) })
}
