package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"
)

var errNotOfServer = errors.New("the certificate is not one for a server: its extended key usage lacks serverAuth")

// checkRenewal refuses a certificate that clients of host would refuse, unless the old one is no better.
func checkRenewal(old, next *x509.Certificate, host string, now time.Time) error {
	err := validAt(next, now)
	switch {
	case validAt(old, now) != nil && next.NotAfter.After(old.NotAfter):
		return nil
	case err != nil:
		return err
	case madeFor(old, x509.ExtKeyUsageServerAuth) && !madeFor(next, x509.ExtKeyUsageServerAuth):
		return errNotOfServer
	case isForHost(old, host) && !isForHost(next, host):
		return fmt.Errorf("the certificate is not for %s, which the listener advertises; add that name, or restart the broker to use it "+
			"all the same", host)
	}
	return nil
}

// isForHost takes the common name of a certificate without alternative names, as Java does.
func isForHost(c *x509.Certificate, host string) bool {
	if len(c.DNSNames) == 0 && strings.EqualFold(c.Subject.CommonName, host) {
		return host != ""
	}
	return c.VerifyHostname(host) == nil
}
