package client

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"net"
	"slices"
)

var (
	oidCommonName       = asn1.ObjectIdentifier{2, 5, 4, 3}
	oidAlternativeNames = asn1.ObjectIdentifier{2, 5, 29, 17}
	oidNameConstraints  = asn1.ObjectIdentifier{2, 5, 29, 30}
)

// ForHost is what Settings.TLS has returned, for connections to one host. Like Java and unlike Go,
// it takes the common name of a certificate without alternative names, though never for an address.
func ForHost(all *tls.Config, host string) *tls.Config {
	c := all.Clone()
	c.ServerName = host
	if c.InsecureSkipVerify || host == "" || net.ParseIP(host) != nil {
		return c
	}
	c.InsecureSkipVerify = true // verify does all of it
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

// hasOnlyCommonName reports whether all that a certificate says of hosts is one common name, which fits.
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

// allowsAnyName is false where an authority is limited to some names: Go holds only alternative
// names against that.
func allowsAnyName(chain []*x509.Certificate) bool {
	return !slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return hasExtension(c, oidNameConstraints) })
}

func hasExtension(c *x509.Certificate, id asn1.ObjectIdentifier) bool {
	return slices.ContainsFunc(c.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(id) })
}
