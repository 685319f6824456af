package certs

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

const (
	// agedBefore is how long before its end a certificate of a year or more is old.
	agedBefore = 14 * 24 * time.Hour
	// leftOverAfter is how long after its end an authority of clients still counts, while another one is valid. Later it has had
	// no client for so long that it is only a leftover of a rotation.
	leftOverAfter = 14 * 24 * time.Hour
)

// Role is what a certificate is to a listener.
type Role int

// The roles.
const (
	Own           Role = iota // the listener's certificate
	Issuer                    // an authority above that one, in the keystore
	LastAuthority             // of the clients' authorities, the one that lasts longest
	OneAuthority              // another of those, which no client may be using
)

// Expiry is the end of a certificate that a listener relies on.
type Expiry struct {
	Role    Role
	Subject string
	At      time.Time
	// AgedAt is when it should have been replaced: whoever renews certificates by a program does it when a third of their time is left.
	AgedAt time.Time
}

// Expires is when the first clients may be refused.
func (s *Source) Expires() time.Time { return s.Expiries(s.o.Clock.Now())[0].At }

// Expiries lists the first end in the listener's chain, and the ends of its clients' authorities, the earliest first.
func (s *Source) Expiries(now time.Time) []Expiry {
	current := s.current.Load()
	expiryOf := func(role Role, c *x509.Certificate) Expiry {
		life := max(c.NotAfter.Sub(c.NotBefore), current.leaf.NotAfter.Sub(current.leaf.NotBefore))
		return Expiry{Role: role, Subject: c.Subject.String(), At: c.NotAfter, AgedAt: c.NotAfter.Add(-min(agedBefore, life/4))}
	}
	all := []Expiry{expiryOf(Issuer, current.firstToEnd)}
	if current.firstToEnd.Equal(current.leaf) {
		all[0].Role = Own
	}
	for i, c := range current.authorities {
		if i == len(current.authorities)-1 {
			all = append(all, expiryOf(LastAuthority, c))
		} else if now.Sub(c.NotAfter) < leftOverAfter {
			all = append(all, expiryOf(OneAuthority, c))
		}
	}
	slices.SortStableFunc(all, func(a, b Expiry) int { return a.At.Compare(b.At) })
	return all
}

// Describe says what ends, and what to do. refuses is true once that is certain to keep clients out.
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
	case e.Role == LastAuthority:
		text = fmt.Sprintf("no client's certificate outlasts the authority %q, which %s; renew that in %s", e.Subject, ends, truststore)
	default:
		text = fmt.Sprintf("the certificates of some clients may end with the authority %q, which %s; renew that in %s, "+
			"or take it out if no client has a certificate of it", e.Subject, ends, truststore)
	}
	return text, ended && e.Role != OneAuthority
}

// FirstToEnd returns the certificate with which the chain of leaf ends: leaf, or one of all that lead from it to a root. Of an
// authority with several certificates, as after its renewal or a cross-signing, the way that lasts longest counts.
func FirstToEnd(leaf *x509.Certificate, all []*x509.Certificate) *x509.Certificate {
	chain := withIssuers(nil, leaf, all)
	// An issuer's way is at most as long as the chain, so that many rounds settle every end, also where two have signed each other.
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
				best := slices.MaxFunc(of, func(a, b int) int { return byEnd(ends[a], ends[b]) })
				ends[i] = slices.MinFunc([]*x509.Certificate{chain[i], ends[best]}, byEnd)
			}
		}
	}
	return ends[0]
}

func byEnd(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// withoutRenewed sorts authorities by their ends, and leaves out each that a later one with the same name and key replaces.
func withoutRenewed(authorities []*x509.Certificate) (kept []*x509.Certificate) {
	sorted := slices.SortedStableFunc(slices.Values(authorities), byEnd)
	for i, c := range sorted {
		renews := func(later *x509.Certificate) bool {
			return bytes.Equal(later.RawSubject, c.RawSubject) && bytes.Equal(later.RawSubjectPublicKeyInfo, c.RawSubjectPublicKeyInfo)
		}
		if !slices.ContainsFunc(sorted[i+1:], renews) {
			kept = append(kept, c)
		}
	}
	return kept
}
