package client

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/security/certs"
)

// issue returns a currently valid certificate signed by `by`, or a self-signed CA if `by` is nil.
func issue(t *testing.T, c *x509.Certificate, by *tls.Certificate) *tls.Certificate {
	t.Helper()
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	now := clock.Real{}.Now()
	c.SerialNumber, c.NotBefore, c.NotAfter = big.NewInt(1), now.Add(-time.Hour), now.Add(time.Hour)
	if by == nil {
		c.Subject.CommonName, c.IsCA, c.BasicConstraintsValid = "authority", true, true
		by = &tls.Certificate{Leaf: c, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(nil, c, by.Leaf, public, by.PrivateKey)
	if err == nil {
		c, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: c}
}

func TestForHost_CommonName(t *testing.T) {
	trusted, stranger := issue(t, &x509.Certificate{}, nil), issue(t, &x509.Certificate{}, nil)
	limited := issue(t, &x509.Certificate{PermittedDNSDomains: []string{"shop.test"}}, nil)
	all := &tls.Config{RootCAs: certs.Pool([]*x509.Certificate{trusted.Leaf, limited.Leaf})}
	named := func(name string, alternatives ...string) *x509.Certificate {
		return &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: alternatives}
	}
	two, forClients := named(""), named("a.test")
	two.Subject.ExtraNames = []pkix.AttributeTypeAndValue{{Type: oidCommonName, Value: "b.test"}, {Type: oidCommonName, Value: "a.test"}}
	forClients.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	for _, c := range []struct {
		what, host string
		shown      *x509.Certificate
		by         *tls.Certificate
		accepted   bool
	}{
		{"an alternative name", "a.test", named("x", "a.test"), trusted, true},
		{"a common name", "a.test", named("A.test"), trusted, true},
		{"a wildcard", "a.shop.test", named("*.shop.test"), trusted, true},
		{"another common name", "a.test", named("b.test"), trusted, false},
		{"a common name beside alternative ones", "a.test", named("a.test", "b.test"), trusted, false},
		{"two common names", "a.test", two, trusted, false},
		{"an address", "127.0.0.1", named("127.0.0.1"), trusted, false},
		{"a client's", "a.test", forClients, trusted, false},
		{"a stranger's common name", "a.test", named("a.test"), stranger, false},
		{"a stranger's alternative name", "a.test", named("x", "a.test"), stranger, false},
		{"beyond the names of its authority", "a.test", named("a.test"), limited, false},
	} {
		l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{*issue(t, c.shown, c.by)}})
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			if there, err := l.Accept(); err == nil {
				_, _ = there.Read(make([]byte, 1))
				there.Close()
			}
		}()
		here, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if err := tls.Client(here, ForHost(all, c.host)).Handshake(); (err == nil) != c.accepted {
			t.Errorf("%s: %v", c.what, err)
		}
		here.Close()
		l.Close()
	}
}

func TestTokens_AuthoritiesOfTheJAASLine(t *testing.T) {
	s := with(t, `sasl.jaas.config=a.OAuthBearerLoginModule required ssl.truststore.location="/idp.p12" ssl.truststore.password="hush";`)
	if a := s.oauth.truststore; a.file != "/idp.p12" || a.password != "hush" || !s.truststore.isEmpty() {
		t.Errorf("for the endpoint %+v, for brokers %+v", a, s.truststore)
	}
}
