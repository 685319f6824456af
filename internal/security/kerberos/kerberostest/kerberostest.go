// Package kerberostest makes keytabs, tickets and a client's GSSAPI messages, so that tests need no KDC. Its functions
// panic if they cannot encode their arguments.
package kerberostest

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Must returns the value, or panics with the error.
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Key describes one key of a principal. Equal descriptions give equal keys.
type Key struct {
	Principal string // NAME/HOST@REALM
	Version   uint8
	Type      int32
}

// KeyOf returns the first AES-256 key of a principal.
func KeyOf(principal string) Key { return Key{principal, 1, etypeID.AES256_CTS_HMAC_SHA1_96} }

// Secret returns the key itself.
func (k Key) Secret() types.EncryptionKey {
	sum, size := sha256.Sum256(fmt.Append(nil, k)), 16
	if k.Type == etypeID.AES256_CTS_HMAC_SHA1_96 || k.Type == etypeID.AES256_CTS_HMAC_SHA384_192 {
		size = 32
	}
	return types.EncryptionKey{KeyType: k.Type, KeyValue: sum[:size]}
}

// Keytab returns the content of a keytab with the keys.
func Keytab(keys ...Key) []byte {
	table := keytab.New()
	table.Entries = slices.Grow(table.Entries, len(keys))[:len(keys)] // The type of an entry is not exported.
	for i, k := range keys {
		name, realm := types.ParseSPNString(k.Principal)
		e := &table.Entries[i]
		e.Principal.Components, e.Principal.NumComponents, e.Principal.Realm = name.NameString, int16(len(name.NameString)), realm
		e.KVNO8, e.Key = k.Version, k.Secret()
	}
	return Must(table.Marshal())
}

// JAAS returns the sasl.jaas.config for a keytab and a principal.
func JAAS(path, principal string) string {
	return fmt.Sprintf("com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab=%q principal=%q;",
		path, principal)
}

// Login holds the parts of a client's login, which a test may change before it makes the messages.
type Login struct {
	Service       Key
	Content       messages.EncTicketPart
	Authenticator types.Authenticator
	Mutual        bool
	Choice        string // the security layer, the buffer size and the authorization id
	Rotation      int    // how far the last message is rotated to the right
}

// NewLogin returns a valid login of the principal `client`, with a ticket for one hour from `now`.
func NewLogin(client string, service Key, now time.Time) Login {
	name, realm := types.ParseSPNString(client)
	now = now.UTC()
	return Login{Service: service, Choice: "\x01\x00\x00\x00",
		Content: messages.EncTicketPart{Flags: types.NewKrbFlags(), Key: Key{"session", 0, service.Type}.Secret(),
			CRealm: realm, CName: name, AuthTime: now, EndTime: now.Add(time.Hour)},
		Authenticator: types.Authenticator{AVNO: iana.PVNO, CRealm: realm, CName: name, CTime: now, SeqNumber: 7,
			Cksum: types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: []byte("\x10" + strings.Repeat("\x00", 23))}}}
}

// Ticket encrypts the content with the service's key.
func (l Login) Ticket() messages.Ticket {
	name, realm := types.ParseSPNString(l.Service.Principal)
	plain := asn1tools.AddASNAppTag(Must(asn1.Marshal(l.Content)), asnAppTag.EncTicketPart)
	return messages.Ticket{TktVNO: iana.PVNO, Realm: realm, SName: name,
		EncPart: Must(crypto.GetEncryptedData(plain, l.Service.Secret(), keyusage.KDC_REP_TICKET, int(l.Service.Version)))}
}

// First returns the client's first message. Its ciphertext is different each time.
func (l Login) First() []byte { return l.FirstWith(l.Ticket()) }

// FirstWith is like First, for a ticket whose session key is l.Content.Key.
func (l Login) FirstWith(ticket messages.Ticket) []byte {
	request := Must(messages.NewAPReq(ticket, l.Content.Key, l.Authenticator))
	if l.Mutual {
		types.SetFlag(&request.APOptions, flags.APOptionMutualRequired)
	}
	return Token(request)
}

// Token frames a request as a client's first message.
func Token(request messages.APReq) []byte {
	return asn1tools.AddASNAppTag(slices.Concat(Must(asn1.Marshal(gssapi.OIDKRB5.OID())), []byte{1, 0}, Must(request.Marshal())), 0)
}

// Last returns the client's last message.
func (l Login) Last() []byte {
	key := l.Content.Key
	if l.Authenticator.SubKey.KeyType != 0 {
		key = l.Authenticator.SubKey
	}
	token := Must(Must(gssapi.NewInitiatorWrapToken([]byte(l.Choice), key)).Marshal())
	binary.BigEndian.PutUint16(token[6:], uint16(l.Rotation))
	split := len(token) - l.Rotation%(len(token)-gssapi.HdrLen)
	return slices.Concat(token[:gssapi.HdrLen], token[split:], token[gssapi.HdrLen:split])
}
