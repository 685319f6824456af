// Package authority is a small certificate authority (CA) that issues the certificates of brokers and clients.
// `holdfast cluster init`, `cert` and `dev --secure` use it. It reads and writes no files.
//
// The certificates have the key usages and key identifiers of RFC 5280, without which Python 3.13 refuses them.
package authority

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"slices"
	"strings"
	"time"

	"holdfast/internal/security/certs"
)

const (
	authorityYears   = 10
	certificateYears = 1
	// clockSkew backdates a certificate, so that a machine whose clock is behind accepts it.
	clockSkew = time.Hour
)

// Pair is a certificate with its private key.
type Pair struct {
	Key         string // Key is PKCS #8 as PEM, the only PEM form that Java reads.
	Certificate string // Certificate is PEM.
	Expires     time.Time
}

// Keystore returns the key and the certificate as the content of one PEM file.
func (p Pair) Keystore() []byte { return []byte(p.Key + p.Certificate) }

// Authority issues certificates.
type Authority struct {
	certificate *x509.Certificate
	key         crypto.PrivateKey
	// firstToExpire is the CA's own certificate, or that of a CA above it which expires sooner.
	firstToExpire *x509.Certificate
}

// Create returns the key and the certificate of a new CA, which lasts ten years.
func Create(name string, now time.Time) (Pair, error) {
	return sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-clockSkew), NotAfter: now.AddDate(authorityYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}, nil)
}

// Load returns the CA with the given key and certificate. The certificates of other CAs may follow its own.
func Load(p Pair) (*Authority, error) {
	pair, err := tls.X509KeyPair([]byte(p.Certificate), []byte(p.Key))
	if err != nil {
		return nil, err
	}
	if !pair.Leaf.IsCA {
		return nil, errors.New("the certificate is not that of a CA")
	}
	all, err := x509.ParseCertificates(slices.Concat(pair.Certificate...))
	if err != nil {
		return nil, err
	}
	return &Authority{certificate: pair.Leaf, key: pair.PrivateKey, firstToExpire: certs.FirstToExpire(pair.Leaf, all)}, nil
}

// Ending returns the certificate of the CA whose expiry cuts short a certificate that is issued at `now`. It returns nil
// if such a certificate lasts its full year.
func (a *Authority) Ending(now time.Time) *x509.Certificate {
	if a.firstToExpire.NotAfter.Before(now.AddDate(certificateYears, 0, 0)) {
		return a.firstToExpire
	}
	return nil
}

// IssueBroker returns a new key, and a certificate for the given host names and IP addresses. A client cannot log in
// with it.
func (a *Authority) IssueBroker(hosts []string, now time.Time) (Pair, error) {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Holdfast broker"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return a.issue(template, now)
}

// IssueClient returns a new key, and a certificate for mTLS with the subject CN=user.
func (a *Authority) IssueClient(user string, now time.Time) (Pair, error) {
	return a.issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: user}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, now)
}

// issue signs a certificate that lasts a year, or until the CA expires if that is sooner.
func (a *Authority) issue(template *x509.Certificate, now time.Time) (Pair, error) {
	end := a.certificate.NotAfter
	if !now.Before(end) {
		return Pair{}, fmt.Errorf("the CA expired on %s: create a new one for all brokers and clients", end.Format(time.DateOnly))
	}
	template.NotBefore = now.Add(-clockSkew)
	template.NotAfter = now.AddDate(certificateYears, 0, 0)
	if template.NotAfter.After(end) {
		template.NotAfter = end
	}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.BasicConstraintsValid = true
	return sign(template, a)
}

// sign creates a key and its certificate. If `issuer` is nil, the certificate is self-signed.
func sign(template *x509.Certificate, issuer *Authority) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), nil)
	if err != nil {
		return Pair{}, fmt.Errorf("create a key: %w", err)
	}
	if issuer == nil {
		issuer = &Authority{certificate: template, key: key}
	}
	public, err := key.PublicKey.Bytes()
	if err != nil {
		return Pair{}, fmt.Errorf("encode a key: %w", err)
	}
	// Every certificate has a new key, so the key's hash is a unique serial number.
	hash := sha256.Sum256(public)
	template.SerialNumber = new(big.Int).SetBytes(hash[:16])
	certificate, err := x509.CreateCertificate(nil, template, issuer.certificate, key.Public(), issuer.key)
	if err != nil {
		return Pair{}, fmt.Errorf("create a certificate: %w", err)
	}
	encodedKey, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Pair{}, fmt.Errorf("encode a key: %w", err)
	}
	return Pair{Key: encode("PRIVATE KEY", encodedKey), Certificate: encode("CERTIFICATE", certificate), Expires: template.NotAfter}, nil
}

// PEM returns the certificates as the content of one PEM file.
func PEM(certificates []*x509.Certificate) string {
	var text strings.Builder
	for _, c := range certificates {
		text.WriteString(encode("CERTIFICATE", c.Raw))
	}
	return text.String()
}

func encode(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}
