package kerberos

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vnet"
)

const (
	// kdcTimeout limits the connection to a KDC, and then its reply.
	kdcTimeout  = 3 * time.Second
	kdcReplyMax = 1 << 20
)

// credential is a ticket, with what its client must know to use it.
type credential struct {
	client principal
	ticket messages.Ticket
	key    types.EncryptionKey
	end    time.Time
}

// kdcClient sends requests to KDCs over TCP. It is not safe for concurrent use.
type kdcClient struct {
	env      env.Env
	conf     *krb5Conf
	answered string // the KDC that answered last, which is tried first
}

// requestOptions asks for a ticket of one day, which the KDC may shorten, with one of the given encryption types.
func requestOptions(encryptions []int32) *krbconfig.Config {
	return &krbconfig.Config{LibDefaults: krbconfig.LibDefaults{NoAddresses: true, TicketLifetime: 24 * time.Hour,
		KDCDefaultOptions: types.NewKrbFlags(), DefaultTktEnctypeIDs: encryptions, DefaultTGSEnctypeIDs: encryptions}}
}

// logIn gets a ticket-granting ticket with the keys of one principal, of which the newest must come first.
func (k *kdcClient) logIn(ctx context.Context, keys []keytabEntry) (credential, error) {
	client := keys[0].owner
	held := slices.DeleteFunc(slices.Clone(aesTypes), func(encryption int32) bool { return keyOfType(keys, encryption) < 0 })
	request, err := messages.NewASReqForTGT(client.realm, requestOptions(held), client.name())
	if err != nil {
		return credential{}, err
	}
	var reply messages.ASRep
	err = k.ask(ctx, client.realm, request.Marshal, reply.Unmarshal)
	if refusal, ok := errors.AsType[messages.KRBError](err); ok && refusal.ErrorCode == errorcode.KDC_ERR_PREAUTH_REQUIRED {
		if request.PAData, err = preauthentication(keys, refusal); err == nil {
			err = k.ask(ctx, client.realm, request.Marshal, reply.Unmarshal)
		}
	}
	if err != nil {
		return credential{}, err
	}
	for _, e := range keys {
		if e.key.KeyType != reply.EncPart.EType {
			continue
		}
		if plain, err := crypto.DecryptEncPart(reply.EncPart, e.key, keyusage.AS_REP_ENCPART); err == nil {
			return credentialIn(plain, reply.Ticket, client, request.ReqBody)
		}
	}
	return credential{}, errors.New("no key in the keytab decrypts the KDC's reply; install the principal's current keytab")
}

// keyOfType returns the index of the first key with the encryption type, or -1.
func keyOfType(keys []keytabEntry, encryption int32) int {
	return slices.IndexFunc(keys, func(e keytabEntry) bool { return e.key.KeyType == encryption })
}

// preauthentication encrypts the current time with the newest key of the type that the KDC's refusal asks for.
func preauthentication(keys []keytabEntry, refusal messages.KRBError) (types.PADataSequence, error) {
	var hints types.PADataSequence
	if hints.Unmarshal(refusal.EData) != nil {
		return nil, errMalformed
	}
	chosen := keys[0]
	for _, hint := range hints {
		if wanted, err := hint.GetETypeInfo2(); err == nil && len(wanted) > 0 {
			chosen = keys[max(0, keyOfType(keys, wanted[0].EType))]
		}
	}
	now, err := types.GetPAEncTSEncAsnMarshalled()
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(now, chosen.key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, 0)
	if err != nil {
		return nil, err
	}
	value, err := encrypted.Marshal()
	return types.PADataSequence{{PADataType: patype.PA_ENC_TIMESTAMP, PADataValue: value}}, err
}

// ticketFor gets a ticket for a service, with a ticket-granting ticket for the service's realm.
func (k *kdcClient) ticketFor(ctx context.Context, service principal, granting credential) (credential, error) {
	request, err := messages.NewTGSReq(granting.client.name(), service.realm, requestOptions(aesTypes), granting.ticket, granting.key,
		service.name(), false)
	if err != nil {
		return credential{}, err
	}
	var reply messages.TGSRep
	if err := k.ask(ctx, service.realm, request.Marshal, reply.Unmarshal); err != nil {
		return credential{}, err
	}
	plain, err := crypto.DecryptEncPart(reply.EncPart, granting.key, keyusage.TGS_REP_ENCPART_SESSION_KEY)
	if err != nil {
		return credential{}, errors.New("the session key does not decrypt the KDC's reply")
	}
	return credentialIn(plain, reply.Ticket, granting.client, request.ReqBody)
}

// credentialIn checks that the decrypted part of a KDC's reply answers the request, and returns its credential.
func credentialIn(plain []byte, ticket messages.Ticket, client principal, request messages.KDCReqBody) (credential, error) {
	var part messages.EncKDCRepPart
	if part.Unmarshal(plain) != nil || part.Nonce != request.Nonce {
		return credential{}, errors.New("the KDC's reply does not belong to the request")
	}
	if got := (principal{part.SName.NameString, part.SRealm}); !got.equal(principal{request.SName.NameString, request.Realm}) {
		return credential{}, fmt.Errorf("the KDC gave a ticket for %.200q instead; referrals to other realms are not followed", got)
	}
	return credential{client, ticket, part.Key, part.EndTime}, nil
}

// ask tries the KDCs of a realm until one answers. It returns a refusal as a messages.KRBError.
func (k *kdcClient) ask(ctx context.Context, realm string, encode func() ([]byte, error), decode func([]byte) error) error {
	request, err := encode()
	if err != nil {
		return err
	}
	addresses := k.addresses(ctx, realm)
	if i := slices.Index(addresses, k.answered); i > 0 {
		addresses[0], addresses[i] = addresses[i], addresses[0]
	}
	err = fmt.Errorf("%s names none", k.conf.source)
	for _, address := range addresses {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		var reply []byte
		if reply, err = k.roundTrip(ctx, address, request); err != nil {
			continue
		}
		var refusal messages.KRBError
		if refusal.Unmarshal(reply) != nil {
			k.answered = address
			return decode(reply)
		}
		if err = refusal; refusal.ErrorCode != errorcode.KDC_ERR_SVC_UNAVAILABLE {
			k.answered = address
			return err
		}
	}
	return fmt.Errorf("no KDC of the realm %s answers: %w", realm, err)
}

// addresses returns the KDCs of a realm from krb5.conf, or else from DNS.
func (k *kdcClient) addresses(ctx context.Context, realm string) (list []string) {
	for _, address := range k.conf.values["realms "+realm+" kdc"] {
		if _, _, err := net.SplitHostPort(address); err != nil {
			address = net.JoinHostPort(strings.Trim(address, "[]"), "88")
		}
		list = append(list, address)
	}
	if len(list) > 0 || !k.conf.usesDNS() {
		return list
	}
	ctx, cancel := context.WithTimeout(ctx, vnet.LookupWait)
	defer cancel()
	_, records, _ := net.DefaultResolver.LookupSRV(ctx, "kerberos", "tcp", realm+".") // The caller reports an empty list.
	for _, r := range records {
		list = append(list, net.JoinHostPort(r.Target, strconv.Itoa(int(r.Port))))
	}
	return list
}

func (k *kdcClient) roundTrip(ctx context.Context, address string, request []byte) ([]byte, error) {
	conn, err := k.env.Dialer(kdcTimeout).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(k.env.Clock.Now().Add(kdcTimeout)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...)); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > kdcReplyMax {
		return nil, fmt.Errorf("%s announces a reply of %d bytes; check that it is a KDC", address, size)
	}
	reply := make([]byte, size)
	_, err = io.ReadFull(conn, reply)
	return reply, err
}
