package serve

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"time"

	"holdfast/internal/cli/connect"
	"holdfast/internal/security/authority"
)

// devCertRenew is how long before their expiry a start of `dev --secure` regenerates the certificates.
const devCertRenew = 30 * 24 * time.Hour

// devCertificate ensures that the file `keystore` holds a certificate for all of `names`, and the file `caFile`
// the CA certificate for clients. The CA's key signs once and is then discarded.
func devCertificate(keystore, caFile string, names []string, now time.Time) error {
	if pair, err := tls.LoadX509KeyPair(keystore, keystore); err == nil && now.Before(pair.Leaf.NotAfter.Add(-devCertRenew)) {
		if _, err := os.Stat(caFile); err == nil && coversAll(pair.Leaf, names) {
			return nil
		}
	}
	ca, err := authority.Create("holdfast dev --secure", now)
	if err != nil {
		return err
	}
	issuer, err := authority.Load(ca)
	if err != nil {
		return err
	}
	own, err := issuer.IssueBroker(names, now)
	if err != nil {
		return err
	}
	if err := connect.ReplacePrivate(caFile, []byte(ca.Certificate)); err != nil {
		return err
	}
	return connect.ReplacePrivate(keystore, own.Keystore())
}

func coversAll(c *x509.Certificate, names []string) bool {
	for _, name := range names {
		if c.VerifyHostname(name) != nil {
			return false
		}
	}
	return true
}
