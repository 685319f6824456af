// Package certstest makes authorities and certificates for tests.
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

// TB is what these functions need of a test. Programs that measure brokers have it, too.
type TB interface {
	Helper()
	Fatal(args ...any)
}

// Authority signs certificates.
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

// New makes an authority of which the certificates are valid for a year from now.
func New(t TB) *Authority {
	t.Helper()
	key := newKey(t)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "Test authority"},
		IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotBefore: clock.Real{}.Now().Add(-time.Hour), NotAfter: clock.Real{}.Now().AddDate(1, 0, 0)}
	return &Authority{Cert: sign(t, template, template, key, key), key: key}
}

// Below makes an authority that a has signed. It ends so long from now, and began an hour before the earlier of the two.
func (a *Authority) Below(t TB, name string, valid time.Duration) *Authority {
	t.Helper()
	return (&Authority{Cert: &x509.Certificate{Subject: pkix.Name{CommonName: name}}, key: newKey(t)}).Renewed(t, a, valid)
}

// Renewed is Below with the name and the key that a has.
func (a *Authority) Renewed(t TB, by *Authority, valid time.Duration) *Authority {
	t.Helper()
	now := clock.Real{}.Now()
	template := &x509.Certificate{SerialNumber: big.NewInt(now.UnixNano()), Subject: a.Cert.Subject, IsCA: true,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
		NotBefore: now.Add(min(valid, 0) - time.Hour), NotAfter: now.Add(valid)}
	return &Authority{Cert: sign(t, template, by.Cert, a.key, by.key), key: a.key}
}

// Issue makes a certificate for localhost and broker, valid for that long from now.
func (a *Authority) Issue(t TB, name pkix.Name, valid time.Duration) *Issued {
	t.Helper()
	return a.IssueWith(t, name, valid, func(*x509.Certificate) {})
}

// IssueWith is Issue with a change before the signature.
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

// PEM is the authority's certificate as text.
func (a *Authority) PEM() string { return Text("CERTIFICATE", a.Cert.Raw) }

// Pool is the authority as clients have it.
func (a *Authority) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(a.Cert)
	return pool
}

// KeyPEM is the private key as text.
func (i *Issued) KeyPEM(t TB) string {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(i.Key)
	if err != nil {
		t.Fatal(err)
	}
	return Text("PRIVATE KEY", der)
}

// PEM is the certificate as text.
func (i *Issued) PEM() string { return Text("CERTIFICATE", i.Cert.Raw) }

// TLS is the pair as crypto/tls has it.
func (i *Issued) TLS() tls.Certificate {
	return tls.Certificate{Certificate: [][]byte{i.Cert.Raw, i.by.Cert.Raw}, PrivateKey: i.Key, Leaf: i.Cert}
}

// Text is a part of a PEM text.
func Text(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}
