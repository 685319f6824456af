package kerberos

import (
	"bytes"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"

	"holdfast/internal/protocol/kafka"
)

// A context token begins with the object identifier of Kerberos 5, followed by the kind of its message.
const (
	kerberosOID   = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"
	requestPrefix = kerberosOID + "\x01\x00" // AP-REQ
	replyPrefix   = kerberosOID + "\x02\x00" // AP-REP
)

// noSecurityLayer is the broker's offer and the client's choice: the bit for "no security layer", and a buffer size of 0.
const noSecurityLayer = "\x01\x00\x00\x00"

// sealedFlag marks a wrap token whose payload is encrypted.
const sealedFlag = 2

var errNotSigned = errors.New("the message about the security layer is not signed with the session's key")

// contextToken frames an AP-REQ or an AP-REP for GSSAPI.
func contextToken(prefix string, message []byte) []byte {
	return asn1tools.AddASNAppTag(append([]byte(prefix), message...), 0)
}

// requestIn returns the AP-REQ in a client's first token.
func requestIn(token []byte) ([]byte, error) {
	var outer asn1.RawValue
	_, err := asn1.Unmarshal(token, &outer)
	request, ok := bytes.CutPrefix(outer.Bytes, []byte(requestPrefix))
	if err != nil || !ok || token[0] != kafka.GSSAPIFirstByte {
		return nil, errors.New("the first message is not a GSSAPI token with a Kerberos 5 ticket")
	}
	return request, nil
}

// sender is the side that signs a wrap token.
type sender struct {
	flags byte
	usage uint32
}

var (
	fromClient = sender{0, keyusage.GSSAPI_INITIATOR_SEAL}
	fromBroker = sender{1, keyusage.GSSAPI_ACCEPTOR_SEAL}
)

// wrap returns a signed token that offers or chooses no security layer.
func (s sender) wrap(key types.EncryptionKey, sequence int64) ([]byte, error) {
	// Some clients encode the unsigned sequence number of 32 bits as a negative one.
	t := gssapi.WrapToken{Flags: s.flags, SndSeqNum: uint64(uint32(sequence)), Payload: []byte(noSecurityLayer)}
	if err := t.SetCheckSum(key, s.usage); err != nil {
		return nil, err
	}
	t.EC = uint16(len(t.CheckSum))
	return t.Marshal()
}

// unwrap verifies a signed or sealed token of this sender, and returns the bits of its security layers.
func (s sender) unwrap(key types.EncryptionKey, token []byte) (layers byte, err error) {
	if len(token) <= gssapi.HdrLen {
		return 0, errMalformed
	}
	// The sender may have rotated the body to the right (RFC 4121, 4.2.5), which the library does not undo.
	header, body := token[:gssapi.HdrLen], token[gssapi.HdrLen:]
	rotation := int(binary.BigEndian.Uint16(header[6:])) % len(body)
	token = slices.Concat(header, body[rotation:], body[:rotation])
	var t gssapi.WrapToken
	if t.Unmarshal(token, s == fromBroker) != nil {
		return 0, errMalformed
	}
	payload := t.Payload
	err = guarded(func() (err error) {
		if t.Flags&sealedFlag != 0 {
			payload, err = s.unseal(key, token, int(t.EC))
			return err
		}
		if ok, _ := t.Verify(key, s.usage); !ok {
			return errNotSigned
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	if len(payload) < len(noSecurityLayer) {
		return 0, errMalformed
	}
	return payload[0], nil
}

// unseal returns the payload of an encrypted token, which the library cannot read. The plaintext is the payload, `filler`
// bytes, and a copy of the header without the rotation in its bytes 6 and 7 (RFC 4121, 4.2.4).
func (s sender) unseal(key types.EncryptionKey, token []byte, filler int) ([]byte, error) {
	plain, err := crypto.DecryptMessage(token[gssapi.HdrLen:], key, s.usage)
	if err != nil {
		return nil, errNotSigned
	}
	if len(plain) < filler+gssapi.HdrLen {
		return nil, errMalformed
	}
	plain, header := plain[:len(plain)-gssapi.HdrLen], plain[len(plain)-gssapi.HdrLen:]
	if !bytes.Equal(header[:6], token[:6]) || !bytes.Equal(header[8:], token[8:gssapi.HdrLen]) {
		return nil, errNotSigned
	}
	return plain[:len(plain)-filler], nil
}
