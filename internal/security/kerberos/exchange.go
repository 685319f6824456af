package kerberos

import (
	"encoding/asn1"
	"errors"
	"fmt"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/login"
)

var errReplay = errors.New("the login is a replay: this broker has already accepted its authenticator")

// exchange is the broker's side of one login:
//
//  1. The client sends its ticket. If it asks for mutual authentication, it gets an AP-REP, and sends an empty message.
//  2. The broker offers no security layer.
//  3. The client confirms that with a signed message, which gets no reply.
type exchange struct {
	acceptor *Acceptor
	next     func(message []byte) (reply []byte, err error) // next is nil when the login has ended.

	client   string // the full principal in the ticket
	user     string
	key      types.EncryptionKey
	sequence int64
}

// Exchange starts the login of a client.
func (a *Acceptor) Exchange() login.Exchange {
	x := &exchange{acceptor: a}
	x.next = x.acceptTicket
	return x
}

// Step implements login.Exchange.
func (x *exchange) Step(message []byte) (reply []byte, done bool, err error) {
	step := x.next
	if x.next = nil; step == nil {
		return nil, false, errors.New("the login is over")
	}
	err = guarded(func() (err error) {
		reply, err = step(message)
		return err
	})
	if err != nil {
		x.next = nil
		return nil, false, &login.RefusedError{User: x.client, Why: "Kerberos: " + err.Error(), Replayed: errors.Is(err, errReplay)}
	}
	return reply, x.next == nil, nil
}

// Identity implements login.Exchange. It has no expiry, because a session outlives its ticket, as in Kafka.
func (x *exchange) Identity() login.Identity {
	return login.Identity{Principal: kafka.Principal("User:" + x.user)}
}

func (x *exchange) acceptTicket(token []byte) ([]byte, error) {
	encoded, err := requestIn(token)
	if err != nil {
		return nil, err
	}
	var request messages.APReq
	if request.Unmarshal(encoded) != nil {
		return nil, errMalformed
	}
	sessionKey, err := x.authenticate(&request)
	if err != nil {
		return nil, err
	}
	x.key, x.sequence = sessionKey, request.Authenticator.SeqNumber
	if subkey := request.Authenticator.SubKey; subkey.KeyType != 0 {
		x.key = subkey
	}
	if request.APOptions.At(flags.APOptionMutualRequired) == 0 {
		return x.offer(nil)
	}
	x.next = x.offer
	return mutualReply(request.Authenticator, sessionKey)
}

// authenticate decrypts and checks the request's ticket and authenticator, and finds the client's user name.
func (x *exchange) authenticate(request *messages.APReq) (sessionKey types.EncryptionKey, err error) {
	a := x.acceptor
	ticket, err := a.decrypt(request.Ticket)
	if err != nil {
		return sessionKey, err
	}
	client, now := principal{ticket.CName.NameString, ticket.CRealm}, a.o.Clock.Now()
	x.client = client.String()
	if err := checkTicket(ticket, now); err != nil {
		return sessionKey, err
	}
	if request.DecryptAuthenticator(ticket.Key) != nil {
		return sessionKey, errors.New("the ticket's session key does not decrypt the authenticator")
	}
	if err := checkAuthenticator(request.Authenticator, client, now); err != nil {
		return sessionKey, err
	}
	if x.user, err = a.o.Settings.Rules.User(client.parts, client.realm, a.defaultRealm); err != nil {
		return sessionKey, fmt.Errorf("%s: %w", config.KerberosRulesKey, err)
	}
	if !a.o.Replays.isNew(request.EncryptedAuthenticator.Cipher, now) {
		return sessionKey, errReplay
	}
	return ticket.Key, nil
}

// mutualReply returns the AP-REP, which proves to the client that the broker could read its authenticator.
func mutualReply(a types.Authenticator, sessionKey types.EncryptionKey) ([]byte, error) {
	part, err := asn1.Marshal(messages.EncAPRepPart{CTime: a.CTime.UTC(), Cusec: a.Cusec, SequenceNumber: a.SeqNumber})
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(asn1tools.AddASNAppTag(part, asnAppTag.EncAPRepPart), sessionKey, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	reply, err := asn1.Marshal(messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: encrypted})
	return contextToken(replyPrefix, asn1tools.AddASNAppTag(reply, asnAppTag.APREP)), err
}

func (x *exchange) offer(message []byte) ([]byte, error) {
	if len(message) > 0 {
		return nil, errors.New("the client's answer to the mutual authentication is not empty")
	}
	x.next = x.acceptChoice
	return fromBroker.wrap(x.key, x.sequence)
}

// acceptChoice ignores the authorization id in the client's last message, as Kafka does. The user comes from the ticket,
// and some clients send the broker's name as that id.
func (x *exchange) acceptChoice(token []byte) ([]byte, error) {
	layers, err := fromClient.unwrap(x.key, token)
	if err == nil && layers != noSecurityLayer[0] {
		err = errors.New("the client chose a security layer that was not offered; use SASL_SSL for encryption")
	}
	return nil, err
}
