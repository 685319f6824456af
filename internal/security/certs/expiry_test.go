package certs_test

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/certs"
	"holdfast/internal/security/certs/certstest"
)

const day = 24 * time.Hour

func TestExpiries_TheEarliestMemberCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := certstest.New(t)
		issuer, clients := root.Intermediate(t, "issuer", day), root.Intermediate(t, "clients", 2*day)
		upper := root.Intermediate(t, "upper", 3*day)
		lower := upper.Intermediate(t, "lower", 200*day)
		keysOf := func(by *certstest.Authority, rest ...*certstest.Authority) string {
			own := by.Issue(t, pkix.Name{CommonName: "broker"}, 100*day)
			text := own.KeyPEM(t) + own.PEM() + by.PEM()
			for _, a := range rest {
				text += a.PEM()
			}
			return text
		}
		good, renewed, renewedClients := keysOf(root), issuer.Renewed(t, root, 50*day), clients.Renewed(t, root, 200*day)
		for name, x := range map[string]struct {
			keystore, truststore string
			role                 certs.Role
			subject              string
			left                 time.Duration
			refuses              bool // whether connections fail after the expiry
		}{
			"the certificate":        {good, root.PEM(), certs.Own, "broker", 100 * day, true},
			"its issuer":             {keysOf(issuer, root), root.PEM(), certs.Issuer, "issuer", day, true},
			"the issuer's issuer":    {keysOf(lower, root, upper), root.PEM(), certs.Issuer, "upper", 3 * day, true},
			"a renewed issuer":       {keysOf(issuer, renewed), root.PEM(), certs.Issuer, "issuer", 50 * day, true},
			"a stranger in the file": {keysOf(root, issuer), root.PEM(), certs.Own, "broker", 100 * day, true},
			"the clients' authority": {good, clients.PEM(), certs.LastClientCA, "clients", 2 * day, true},
			"one of two authorities": {good, root.PEM() + clients.PEM(), certs.OtherClientCA, "clients", 2 * day, false},
			"a renewed authority":    {good, renewedClients.PEM() + clients.PEM(), certs.Own, "broker", 100 * day, true},
			"a leftover":             {good, root.Intermediate(t, "old", -15*day).PEM() + root.PEM(), certs.Own, "broker", 100 * day, true},
			"nothing but a leftover": {good, root.Intermediate(t, "old", -15*day).PEM(), certs.LastClientCA, "old", -15 * day, true},
		} {
			fs, now := vfs.NewMem(1), time.Now()
			write(t, fs, "/broker.pem", []byte(x.keystore))
			write(t, fs, "/ca.pem", []byte(x.truststore))
			got := listener(t, fs, "ssl.client.auth", "required").Expiries(now)[0]
			isAged := now.After(got.RenewBy)
			if got.Role != x.role || got.Subject != "CN="+x.subject || got.At.Sub(now) != x.left || isAged != (x.left < 14*day) {
				t.Errorf("%s: %+v", name, got)
			}
			if text, refuses := got.Describe(got.At); refuses != x.refuses || x.role != certs.Own && !strings.Contains(text, x.subject) {
				t.Errorf("%s: at its end: %s, %v", name, text, refuses)
			}
		}
	})
}

func TestSource_KeepsAGoodChainAgainstAnExpiredIssuer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, fs := certstest.New(t), vfs.NewMem(1)
		// The keystore has two keys. The one whose certificate lasts longer has an expired issuer.
		old, good := root.Intermediate(t, "old", -day), root.Intermediate(t, "good", 10*day)
		bad := old.Issue(t, pkix.Name{CommonName: "broker"}, 100*day)
		write(t, fs, "/broker.pem", jks(t, func(k keystore.KeyStore) {
			for name, i := range map[string]*certstest.Issued{"a": bad, "b": good.Issue(t, pkix.Name{CommonName: "broker"}, 10*day)} {
				entry := keystore.PrivateKeyEntry{PrivateKey: must(x509.MarshalPKCS8PrivateKey(i.Key))}
				for _, der := range i.TLS().Certificate {
					entry.CertificateChain = append(entry.CertificateChain, keystore.Certificate{Type: "X.509", Content: der})
				}
				if err := k.SetPrivateKeyEntry(name, entry, []byte("changeit")); err != nil {
					t.Fatal(err)
				}
			}
		}))
		write(t, fs, "/ca.pem", []byte(root.PEM()))
		s := listener(t, fs, "ssl.keystore.password", "changeit")
		for _, step := range []string{"at the start", "after a renewal"} {
			if _, err := handshake(t, s, &tls.Config{RootCAs: root.Pool(), ServerName: "broker"}); err != nil {
				t.Errorf("%s: %v", step, err)
			}
			write(t, fs, "/broker.pem", []byte(bad.KeyPEM(t)+bad.PEM()+old.PEM()))
			s.Refresh()
		}
	})
}

// Tools such as cert-manager renew a certificate when a third of its life is left.
func TestExpiries_ASevenDayCertificateIsOverdueOnlyAfterItsRenewalIsDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, own := vfs.NewMem(1), certstest.New(t).Issue(t, pkix.Name{CommonName: "broker"}, 7*day)
		write(t, fs, "/broker.pem", []byte(own.KeyPEM(t)+own.PEM()))
		write(t, fs, "/ca.pem", []byte(certstest.New(t).PEM()))
		got := listener(t, fs).Expiries(time.Now())[0]
		if notice := got.At.Sub(got.RenewBy); notice >= 7*day/3 || notice < day {
			t.Errorf("the warning begins %v before the expiry", notice)
		}
	})
}
