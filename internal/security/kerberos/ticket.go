package kerberos

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// maxSkew is how far the clocks of client, KDC and broker may be apart.
const maxSkew = 5 * time.Minute

// decrypt returns the content of a ticket for the listener's service. It tries every key of that service, whatever host
// and key version the ticket names. A KDC may give one key to several host names, and keytabs that were made from a
// password often have the right key under a wrong version.
func (a *Acceptor) decrypt(t messages.Ticket) (content messages.EncTicketPart, err error) {
	service := principal{t.SName.NameString, t.Realm}
	if !a.serves(service) {
		return content, fmt.Errorf("the ticket is for %.200q, but this listener serves %s", service, a.PrincipalOf("*"))
	}
	if err := requireAES("the ticket", t.EncPart.EType); err != nil {
		return content, err
	}
	keys := *a.keys.Load()
	for _, e := range keys {
		if e.key.KeyType == t.EncPart.EType && t.Decrypt(e.key) == nil {
			return t.DecryptedEncPart, nil
		}
	}
	return content, whyNoKeyFits(keys, service, t.EncPart)
}

// whyNoKeyFits returns the error for a ticket for `service` that none of the keys decrypts.
func whyNoKeyFits(keys []keytabEntry, service principal, ticket types.EncryptedData) error {
	known, versions := false, []uint32(nil)
	for _, e := range keys {
		if !strings.EqualFold(e.owner.String(), service.String()) {
			continue
		}
		known = true
		if e.key.KeyType == ticket.EType {
			versions = append(versions, e.version)
		}
	}
	switch {
	case !known:
		return fmt.Errorf("the ticket is for %.200q, which is not in the keytab, and no other host's key decrypts it", service)
	case len(versions) == 0:
		return fmt.Errorf("the keytab has no key of encryption type %d for %s", ticket.EType, service)
	case !slices.Contains(versions, uint32(ticket.KVNO)):
		return fmt.Errorf("the ticket needs key version %d of %s, but the keytab has only %v", ticket.KVNO, service, versions)
	}
	return fmt.Errorf("key version %d of %s does not decrypt the ticket; the keytab and the ticket's KDC have different keys, "+
		"or the ticket was altered", ticket.KVNO, service)
}

// checkTicket returns an error unless the ticket may be used now. Like Kafka, it ignores the ticket's addresses, because
// a broker behind NAT or a load balancer does not see the client's own address.
func checkTicket(t messages.EncTicketPart, now time.Time) error {
	start := t.StartTime
	if start.IsZero() {
		start = t.AuthTime
	}
	switch {
	case t.Flags.At(flags.Invalid) != 0:
		return errors.New("the ticket is marked as invalid; the KDC must first validate a postdated ticket")
	case start.Sub(now) > maxSkew:
		return fmt.Errorf("the ticket is not valid for another %v by this broker's clock", start.Sub(now).Round(time.Second))
	case now.Sub(t.EndTime) > maxSkew:
		return fmt.Errorf("the ticket expired %v ago by this broker's clock", now.Sub(t.EndTime).Round(time.Second))
	}
	return requireAES("the session key", t.Key.KeyType)
}

// checkAuthenticator returns an error unless the authenticator is recent, and names the ticket's client.
func checkAuthenticator(a types.Authenticator, client principal, now time.Time) error {
	claimed := principal{a.CName.NameString, a.CRealm}
	switch apart := now.Sub(a.CTime).Abs(); {
	case !claimed.equal(client):
		return fmt.Errorf("the authenticator names %.200q, who is not the ticket's client", claimed)
	case apart > maxSkew:
		return fmt.Errorf("the client's time differs from this broker's by %v, and at most %v is allowed; check both clocks",
			apart.Round(time.Second), maxSkew)
	case a.Cksum.CksumType != chksumtype.GSSAPI:
		return errors.New("the authenticator was not made for GSSAPI")
	case a.SubKey.KeyType != 0:
		return requireAES("the client's subkey", a.SubKey.KeyType)
	}
	return nil
}
