package kerberos

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"

	"holdfast/internal/security/kerberos/kerberostest"
)

// sealedOffer returns a broker's encrypted wrap token (RFC 4121, 4.2.4), with `filler` bytes after the payload.
func sealedOffer(key types.EncryptionKey, payload string, filler, rotation int) []byte {
	header := []byte{5, 4, 3, 0xff, 0, byte(filler), 15: 7}
	plain := slices.Concat([]byte(payload), make([]byte, filler), header)
	body := kerberostest.Must(crypto.GetEncryptedData(plain, key, keyusage.GSSAPI_ACCEPTOR_SEAL, 0)).Cipher
	binary.BigEndian.PutUint16(header[6:], uint16(rotation))
	split := len(body) - rotation
	return slices.Concat(header, body[split:], body[:split])
}

// answer gives a new session the broker's messages, and returns "done", "unfinished" or the error.
func answer(key types.EncryptionKey, replies ...[]byte) string {
	s := Session{key: key}
	for _, reply := range replies {
		done, _, err := s.Challenge(reply)
		if err != nil {
			return err.Error()
		}
		if done {
			return "done"
		}
	}
	return "unfinished"
}

func TestSession_AnswersOneEmptyReply(t *testing.T) {
	key := brokerKey.Secret()
	offer := kerberostest.Must(fromBroker.wrap(key, 0))
	wantText(t, "an empty reply", answer(key, nil), "unfinished")
	wantText(t, "an empty reply and an offer", answer(key, nil, offer), "done")
	wantText(t, "two empty replies", answer(key, nil, nil, offer), "malformed")
}

func TestSession_ReadsASealedOffer(t *testing.T) {
	for _, encryption := range aesTypes {
		key := kerberostest.Key{Principal: "session", Type: encryption}.Secret()
		guess := kerberostest.Key{Principal: "guess", Type: encryption}.Secret()
		valid := sealedOffer(key, noSecurityLayer, 0, 0)
		altered := slices.Clone(valid)
		altered[15]++
		for _, c := range []struct {
			what, want string
			offer      []byte
		}{
			{"valid", "done", valid},
			{"filled and rotated", "done", sealedOffer(key, noSecurityLayer, 16, 28)},
			{"another key", "not signed", sealedOffer(guess, noSecurityLayer, 0, 0)},
			{"altered header", "not signed", altered},
			{"truncated", "malformed", valid[:18]},
			{"short payload", "malformed", sealedOffer(key, "\x01", 16, 0)},
			{"only encryption", "demands a security layer", sealedOffer(key, "\x04\x00\x10\x00", 0, 0)},
		} {
			wantText(t, fmt.Sprint(c.what, ", type ", encryption), answer(key, c.offer), c.want)
		}
	}
}

func FuzzOffer(f *testing.F) {
	guess := kerberostest.KeyOf("guess").Secret()
	f.Add(sealedOffer(guess, noSecurityLayer, 3, 5))
	f.Add(sealedOffer(guess, noSecurityLayer, 0, 0)[:18])
	f.Add(kerberostest.Must(fromBroker.wrap(guess, 0)))
	f.Fuzz(func(t *testing.T, offer []byte) {
		if answer(brokerKey.Secret(), offer) == "done" {
			t.Fatal("an offer without the session's key was accepted")
		}
	})
}
