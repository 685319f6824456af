package certs

import (
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Use describes the purpose for which a key is needed. It is used to choose among several keys in one keystore.
type Use struct {
	As  x509.ExtKeyUsage // server authentication or client authentication
	Now time.Time
}

// compare returns a positive number if certificate a suits the use better than b. The criteria, in order, are: the
// extended key usage fits, the certificate is not a CA, it is currently valid, and its chain (built from `all`)
// expires later.
func (u Use) compare(a, b *x509.Certificate, all []*x509.Certificate) int {
	return cmp.Or(cmp.Compare(u.score(a), u.score(b)), byExpiry(FirstToExpire(a, all), FirstToExpire(b, all)), byExpiry(a, b))
}

func (u Use) score(c *x509.Certificate) (points int) {
	if allowsUsage(c, u.As) {
		points += 4
	}
	if !c.IsCA {
		points += 2
	}
	if validAt(c, u.Now) == nil {
		points++
	}
	return points
}

func allowsUsage(c *x509.Certificate, use x509.ExtKeyUsage) bool {
	return len(c.ExtKeyUsage) == 0 || slices.Contains(c.ExtKeyUsage, use) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}

// pairOf chooses the best private key in `found` for the use, and returns the key with its certificate chain. The
// leaf comes first and its issuers follow, whatever their order in the file.
func pairOf(found entries, use Use) (tls.Certificate, error) {
	switch {
	case len(found.keys) == 0:
		return tls.Certificate{}, errors.New("it has no private key")
	case len(found.certs) == 0:
		return tls.Certificate{}, found.explainMissing(errors.New("it has no certificate"))
	}
	var pairs []tls.Certificate
	why := errors.New("its private key cannot sign; use RSA, ECDSA or Ed25519")
	for _, key := range found.keys {
		signer, ok := key.(crypto.Signer)
		if !ok {
			continue
		}
		public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
		if at := slices.IndexFunc(found.certs, func(c *x509.Certificate) bool { return ok && public.Equal(c.PublicKey) }); at >= 0 {
			pairs = append(pairs, tls.Certificate{PrivateKey: key, Leaf: found.certs[at]})
		}
		why = found.explainMissing(fmt.Errorf("the private key does not belong to the certificate of %q", found.certs[0].Subject.String()))
	}
	if len(pairs) == 0 {
		return tls.Certificate{}, why
	}
	pair := slices.MaxFunc(pairs, func(a, b tls.Certificate) int { return use.compare(a.Leaf, b.Leaf, found.certs) })
	for _, c := range withIssuers(nil, pair.Leaf, found.certs) {
		pair.Certificate = append(pair.Certificate, c.Raw)
	}
	return pair, nil
}

// chainMax limits the length of a certificate chain that is built from a keystore. Java clients accept at most 10
// certificates.
const chainMax = 32

// withIssuers appends c to the chain, followed by every certificate in `all` on a path from c to a root. For a
// cross-signed CA it includes both paths, because clients may trust either root.
func withIssuers(chain []*x509.Certificate, c *x509.Certificate, all []*x509.Certificate) []*x509.Certificate {
	chain = append(chain, c)
	for _, other := range all {
		if len(chain) < chainMax && !slices.ContainsFunc(chain, other.Equal) && hasSigned(other, c) {
			chain = withIssuers(chain, other, all)
		}
	}
	return chain
}

// WithoutRoot returns a certificate in `all` whose chain ends in no self-signed root there, or nil if there is none. Of such
// a chain, it returns the last certificate, whose issuer is missing. A cross-signed copy of a root counts as that root.
func WithoutRoot(all []*x509.Certificate) *x509.Certificate {
	isRoot := func(c *x509.Certificate) bool {
		return slices.ContainsFunc(all, func(root *x509.Certificate) bool { return isSameCA(root, c) && hasSigned(root, root) })
	}
	for _, c := range all {
		chain := withIssuers(nil, c, all)
		if !slices.ContainsFunc(chain, isRoot) {
			return chain[len(chain)-1]
		}
	}
	return nil
}

// hasSigned reports whether `issuer` signed the certificate c. Names are compared as in RFC 5280, ignoring string
// type, case and extra spaces. Checking the issuer's right to sign and the strength of the algorithm is left to the
// client.
func hasSigned(issuer, c *x509.Certificate) bool {
	if !slices.EqualFunc(strings.Fields(issuer.Subject.String()), strings.Fields(c.Issuer.String()), strings.EqualFold) {
		return false
	}
	err := issuer.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature)
	_, weak := errors.AsType[x509.InsecureAlgorithmError](err)
	return err == nil || weak || errors.Is(err, x509.ErrUnsupportedAlgorithm)
}

// validAt returns an error if the certificate is expired or not yet valid at the time `now`.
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
