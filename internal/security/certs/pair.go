package certs

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// pairOf puts the certificate of the key first, and behind it what signed it, in any order
// that the file has them.
func pairOf(found entries) (tls.Certificate, error) {
	signer, ok := found.key.(crypto.Signer)
	switch {
	case found.key == nil:
		return tls.Certificate{}, errors.New("it has no private key")
	case len(found.certs) == 0:
		return tls.Certificate{}, errors.New("it has no certificate")
	case !ok:
		return tls.Certificate{}, errors.New("its private key cannot sign; use RSA, ECDSA or Ed25519")
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	at := slices.IndexFunc(found.certs, func(c *x509.Certificate) bool { return ok && public.Equal(c.PublicKey) })
	if at < 0 {
		return tls.Certificate{}, fmt.Errorf("the private key does not belong to the certificate of %q", found.certs[0].Subject.String())
	}
	pair := tls.Certificate{PrivateKey: found.key, Leaf: found.certs[at]}
	for next := found.certs[at]; next != nil; {
		pair.Certificate = append(pair.Certificate, next.Raw)
		next = issuerOf(next, found.certs, len(pair.Certificate))
	}
	return pair, nil
}

// issuerOf is what signed c, nil where that is not there, or where c has signed itself.
func issuerOf(c *x509.Certificate, all []*x509.Certificate, depth int) *x509.Certificate {
	if depth > len(all) || string(c.RawIssuer) == string(c.RawSubject) {
		return nil
	}
	for _, other := range all {
		if string(other.RawSubject) == string(c.RawIssuer) && other != c && c.CheckSignatureFrom(other) == nil {
			return other
		}
	}
	return nil
}

// validAt refuses a certificate that clients would refuse at that time.
func validAt(leaf *x509.Certificate, now time.Time) error {
	when := func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }
	switch {
	case now.After(leaf.NotAfter):
		return fmt.Errorf("the certificate of %q expired on %s", leaf.Subject.String(), when(leaf.NotAfter))
	case now.Before(leaf.NotBefore):
		return fmt.Errorf("the certificate of %q is not valid before %s; check the clock of this machine",
			leaf.Subject.String(), when(leaf.NotBefore))
	}
	return nil
}
