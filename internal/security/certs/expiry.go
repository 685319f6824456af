package certs

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

const (
	// renewalMargin is how long before expiry a long-lived certificate counts as overdue for renewal. For a
	// short-lived certificate, the margin is a quarter of the lifetime.
	renewalMargin = 14 * 24 * time.Hour
	// expiredCAGrace is how long an expired client CA is still reported if the truststore has a CA that expires
	// later. After this time, the expired CA is assumed to be a leftover of a rotation, because no client has been
	// able to connect with it since it expired.
	expiredCAGrace = 14 * 24 * time.Hour
)

// Role says how a listener uses a certificate.
type Role int

// These are the ways in which a listener can depend on a certificate.
const (
	Own           Role = iota // the listener's own certificate
	Issuer                    // a CA in the chain of the listener's certificate
	LastClientCA              // the client CA that expires last
	OtherClientCA             // any other client CA, which may be unused
)

// Expiry describes when a certificate that a listener depends on expires.
type Expiry struct {
	Role    Role
	Subject string
	At      time.Time
	// RenewBy is the time after which renewal is overdue. Automated tools renew earlier, when a third of the
	// lifetime is left.
	RenewBy time.Time
}

// Expires returns the earliest time at which an expired certificate may make client connections fail.
func (s *Source) Expires() time.Time { return s.Expiries(s.o.Clock.Now())[0].At }

// Expiries returns the earliest expiry in the listener's certificate chain and the expiries of the client CAs,
// sorted by time.
func (s *Source) Expiries(now time.Time) []Expiry {
	current := s.current.Load()
	expiryOf := func(role Role, c *x509.Certificate) Expiry {
		life := max(c.NotAfter.Sub(c.NotBefore), current.leaf.NotAfter.Sub(current.leaf.NotBefore))
		return Expiry{Role: role, Subject: c.Subject.String(), At: c.NotAfter, RenewBy: c.NotAfter.Add(-min(renewalMargin, life/4))}
	}
	all := []Expiry{expiryOf(Issuer, current.firstToExpire)}
	if current.firstToExpire.Equal(current.leaf) {
		all[0].Role = Own
	}
	for i, c := range current.authorities {
		if i == len(current.authorities)-1 {
			all = append(all, expiryOf(LastClientCA, c))
		} else if now.Sub(c.NotAfter) < expiredCAGrace {
			all = append(all, expiryOf(OtherClientCA, c))
		}
	}
	slices.SortStableFunc(all, func(a, b Expiry) int { return a.At.Compare(b.At) })
	return all
}

// Describe returns a message that says which certificate expires and what the operator should do. `refuses` is true
// if the certificate has expired and client connections are certain to fail.
func (e Expiry) Describe(now time.Time) (text string, refuses bool) {
	const keystore, truststore = "the file that ssl.keystore.location names", "the file that ssl.truststore.location names"
	ended, when := !now.Before(e.At), e.At.UTC().Format("2006-01-02 15:04 MST")
	ends := "expires on " + when
	if ended {
		ends = "expired on " + when
	}
	switch {
	case e.Role == Own && ended:
		text = fmt.Sprintf("clients refuse its certificate, which %s; replace %s", ends, keystore)
	case e.Role == Own:
		text = fmt.Sprintf("the certificate %s; replace %s", ends, keystore)
	case e.Role == Issuer:
		text = fmt.Sprintf("the chain of its certificate ends with the authority %q, which %s; renew that in %s, "+
			"or take it out if no client relies on it", e.Subject, ends, keystore)
	case e.Role == LastClientCA:
		text = fmt.Sprintf("no client's certificate outlasts the authority %q, which %s; renew that in %s", e.Subject, ends, truststore)
	default:
		text = fmt.Sprintf("the certificates of some clients may end with the authority %q, which %s; renew that in %s, "+
			"or take it out if no client has a certificate of it", e.Subject, ends, truststore)
	}
	return text, ended && e.Role != OtherClientCA
}

// FirstToExpire returns the certificate whose expiry invalidates the chain of `leaf`: the leaf itself, or one of
// its issuers in `all`. If a CA has several certificates, as after a renewal or cross-signing, the path that stays
// valid longest is used.
func FirstToExpire(leaf *x509.Certificate, all []*x509.Certificate) *x509.Certificate {
	chain := withIssuers(nil, leaf, all)
	// No path to a root is longer than the chain, so len(chain) rounds settle every ends[i], even if two CAs have
	// signed each other.
	ends, issuers := slices.Clone(chain), make([][]int, len(chain))
	for i, c := range chain {
		for k, other := range chain {
			if k != i && !hasSigned(c, c) && hasSigned(other, c) {
				issuers[i] = append(issuers[i], k)
			}
		}
	}
	for range chain {
		for i, of := range issuers {
			if len(of) > 0 {
				best := slices.MaxFunc(of, func(a, b int) int { return byExpiry(ends[a], ends[b]) })
				ends[i] = slices.MinFunc([]*x509.Certificate{chain[i], ends[best]}, byExpiry)
			}
		}
	}
	return ends[0]
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// withoutRenewed returns the CAs sorted by expiry. It omits each CA that is superseded by a later-expiring
// certificate with the same subject and public key.
func withoutRenewed(authorities []*x509.Certificate) (kept []*x509.Certificate) {
	sorted := slices.SortedStableFunc(slices.Values(authorities), byExpiry)
	for i, c := range sorted {
		renews := func(later *x509.Certificate) bool { return isSameCA(later, c) }
		if !slices.ContainsFunc(sorted[i+1:], renews) {
			kept = append(kept, c)
		}
	}
	return kept
}

// isSameCA reports whether two certificates have the same subject and public key.
func isSameCA(a, b *x509.Certificate) bool {
	return bytes.Equal(a.RawSubject, b.RawSubject) && bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo)
}
