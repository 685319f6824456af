package kerberos

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/addrtype"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// maxSkew is how far the clocks of client, KDC and broker may be apart.
const maxSkew = 5 * time.Minute

// decrypt returns the content of a ticket for the listener's service. It tries every key of the ticket's principal and
// type, because keytabs that were made from a password often have the right key under a wrong version.
func (a *Acceptor) decrypt(t messages.Ticket) (content messages.EncTicketPart, err error) {
	service := principal{t.SName.NameString, t.Realm}
	if !a.serves(service) {
		return content, fmt.Errorf("the ticket is for %.200q, but this listener serves %s", service, a.PrincipalOf("*"))
	}
	if err := requireAES("the ticket", t.EncPart.EType); err != nil {
		return content, err
	}
	known, versions := false, []uint32(nil)
	for _, e := range *a.keys.Load() {
		if !e.owner.equal(service) {
			continue
		}
		if known = true; e.key.KeyType != t.EncPart.EType {
			continue
		}
		if t.Decrypt(e.key) == nil {
			return t.DecryptedEncPart, nil
		}
		versions = append(versions, e.version)
	}
	switch {
	case !known:
		return content, fmt.Errorf("the ticket is for %.200q, which is not in the keytab", service)
	case len(versions) == 0:
		return content, fmt.Errorf("the keytab has no key of encryption type %d for %s", t.EncPart.EType, service)
	case !slices.Contains(versions, uint32(t.EncPart.KVNO)):
		return content, fmt.Errorf("the ticket needs key version %d of %s, but the keytab has only %v", t.EncPart.KVNO, service, versions)
	}
	return content, fmt.Errorf("key version %d of %s does not decrypt the ticket; the keytab and the ticket's KDC have different keys, "+
		"or the ticket was altered", t.EncPart.KVNO, service)
}

// checkTicket returns an error unless a client at the address `host` may use the ticket now.
func checkTicket(t messages.EncTicketPart, host string, now time.Time) error {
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
	case len(t.CAddr) > 0 && !listsAddress(t.CAddr, host):
		return fmt.Errorf("the ticket is restricted to other addresses than %s; set noaddresses=true in the client's krb5.conf", host)
	}
	return requireAES("the session key", t.Key.KeyType)
}

func listsAddress(list types.HostAddresses, host string) bool {
	client, err := netip.ParseAddr(host)
	return err == nil && slices.ContainsFunc(list, func(a types.HostAddress) bool {
		listed, _ := netip.AddrFromSlice(a.Address)
		return (a.AddrType == addrtype.IPv4 || a.AddrType == addrtype.IPv6) && listed.Unmap() == client.Unmap().WithZone("")
	})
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
