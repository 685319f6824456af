// Package certstest creates certificate authorities and certificates for tests.
package certstest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"time"

	"holdfast/internal/platform/clock"
)

// TB is the subset of testing.TB that this package needs. Benchmark programs can implement it too.
type TB interface {
	Helper()
	Fatal(args ...any)
}

// Authority is a certificate authority (CA) for tests.
type Authority struct {
	Cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// Issued is a private key with its certificate.
type Issued struct {
	Cert *x509.Certificate
	Key  *ecdsa.PrivateKey
	by   *Authority
}

// New creates a self-signed root CA that is valid for one year from now.
func New(t TB) *Authority {
	t.Helper()
	key := newKey(t)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "Test authority"},
		IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotBefore: clock.Real{}.Now().Add(-time.Hour), NotAfter: clock.Real{}.Now().AddDate(1, 0, 0)}
	return &Authority{Cert: sign(t, template, template, key, key), key: key}
}

// Intermediate creates an intermediate CA signed by `a`. The new CA expires after the duration `valid`, which may
// be negative. Its validity starts an hour before now or before its expiry, whichever is earlier.
func (a *Authority) Intermediate(t TB, name string, valid time.Duration) *Authority {
	t.Helper()
	return (&Authority{Cert: &x509.Certificate{Subject: pkix.Name{CommonName: name}}, key: newKey(t)}).Renewed(t, a, valid)
}

// Renewed returns a CA with the same subject and key as `a`, and a new certificate that is signed by `by` and
// expires after the duration `valid`.
func (a *Authority) Renewed(t TB, by *Authority, valid time.Duration) *Authority {
	t.Helper()
	now := clock.Real{}.Now()
	template := &x509.Certificate{SerialNumber: big.NewInt(now.UnixNano()), Subject: a.Cert.Subject, IsCA: true,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
		NotBefore: now.Add(min(valid, 0) - time.Hour), NotAfter: now.Add(valid)}
	return &Authority{Cert: sign(t, template, by.Cert, a.key, by.key), key: a.key}
}

// Issue creates a key and a certificate for the host names "localhost" and "broker". The certificate expires after
// the duration `valid`.
func (a *Authority) Issue(t TB, name pkix.Name, valid time.Duration) *Issued {
	t.Helper()
	return a.IssueWith(t, name, valid, func(*x509.Certificate) {})
}

// IssueWith is like Issue, but lets `change` modify the certificate template before it is signed.
func (a *Authority) IssueWith(t TB, name pkix.Name, valid time.Duration, change func(*x509.Certificate)) *Issued {
	t.Helper()
	key := newKey(t)
	template := &x509.Certificate{SerialNumber: big.NewInt(clock.Real{}.Now().UnixNano()), Subject: name,
		DNSNames:  []string{"localhost", "broker"},
		NotBefore: clock.Real{}.Now().Add(-time.Hour), NotAfter: clock.Real{}.Now().Add(valid)}
	change(template)
	return &Issued{Cert: sign(t, template, a.Cert, key, a.key), Key: key, by: a}
}

func newKey(t TB) *ecdsa.PrivateKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), nil)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func sign(t TB, template, parent *x509.Certificate, key, by *ecdsa.PrivateKey) *x509.Certificate {
	t.Helper()
	der, err := x509.CreateCertificate(nil, template, parent, key.Public(), by)
	if err != nil {
		t.Fatal(err)
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// PEM returns the CA's certificate in PEM format.
func (a *Authority) PEM() string { return Text("CERTIFICATE", a.Cert.Raw) }

// Pool returns a certificate pool that trusts only this CA.
func (a *Authority) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(a.Cert)
	return pool
}

// KeyPEM returns the private key in PKCS8 PEM format.
func (i *Issued) KeyPEM(t TB) string {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(i.Key)
	if err != nil {
		t.Fatal(err)
	}
	return Text("PRIVATE KEY", der)
}

// PEM returns the certificate in PEM format.
func (i *Issued) PEM() string { return Text("CERTIFICATE", i.Cert.Raw) }

// TLS returns the key, the certificate and the issuer's certificate as a tls.Certificate.
func (i *Issued) TLS() tls.Certificate {
	return tls.Certificate{Certificate: [][]byte{i.Cert.Raw, i.by.Cert.Raw}, PrivateKey: i.Key, Leaf: i.Cert}
}

// Text encodes DER bytes as a PEM block with the given label.
func Text(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}
