package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"
)

var errNotOfServer = errors.New("the certificate is not one for a server: its extended key usage lacks serverAuth")

// checkRenewal returns an error if clients that connect to `host` would reject the replacement certificate `next`.
// The replacement is accepted if the certificate `old` is no better.
func checkRenewal(old, next *x509.Certificate, host string, now time.Time) error {
	err := validAt(next, now)
	switch {
	case validAt(old, now) != nil && next.NotAfter.After(old.NotAfter):
		return nil
	case err != nil:
		return err
	case allowsUsage(old, x509.ExtKeyUsageServerAuth) && !allowsUsage(next, x509.ExtKeyUsageServerAuth):
		return errNotOfServer
	case isForHost(old, host) && !isForHost(next, host):
		return fmt.Errorf("the certificate is not for %s, which the listener advertises; add that name, or restart the broker to use it "+
			"all the same", host)
	}
	return nil
}

// isForHost reports whether the certificate is valid for the host. As in Java, the common name is accepted if the
// certificate has no DNS alternative names.
func isForHost(c *x509.Certificate, host string) bool {
	if len(c.DNSNames) == 0 && strings.EqualFold(c.Subject.CommonName, host) {
		return host != ""
	}
	return c.VerifyHostname(host) == nil
}
