package login

import (
	"crypto/hmac"
	"crypto/subtle"
	"encoding/base64"
	"hash"
	"strings"

	"holdfast/internal/security/credential"
)

// doubledNonce is the last step of SCRAM for librdkafka before 2.6.1, which the library refuses.
// With the nonces C of the client and S of the server, RFC 5802 has r=CS in the last message, and
// these clients write r=CCS. Their proof signs S twice, so that it is good for this login alone.
//
// Deviations from Apache Kafka:
//   - This form passes, so that the kcat of Debian and Ubuntu can log in.
type doubledNonce struct {
	hash func() hash.Hash
	own  string                 // the server's part of the nonce
	keys *credential.Credential // of the user, or a decoy

	last   string // the last message up to its proof; empty: the first was refused
	signed string // what both proofs sign
}

// begin works out what is expected after the first messages, which the library has accepted and made.
func (d *doubledNonce) begin(client, server string) {
	binding, rest, _ := strings.Cut(client, ",")
	as, bare, _ := strings.Cut(rest, ",")
	both, _, _ := strings.Cut(strings.TrimPrefix(server, "r="), ",")
	d.last = "c=" + base64.StdEncoding.EncodeToString([]byte(binding+","+as+",")) + ",r=" + strings.TrimSuffix(both, d.own) + both
	d.signed = bare + "," + server + "," + d.last
}

// proofIn returns the proof of a message that has this form.
func (d *doubledNonce) proofIn(message string) (proof string, ok bool) {
	proof, ok = strings.CutPrefix(message, d.last+",p=")
	return proof, ok && d.last != ""
}

// verify checks a proof as in section 3 of RFC 5802, and returns the server's.
func (d *doubledNonce) verify(proof string) (reply string, proved bool) {
	clientKey, err := base64.StdEncoding.DecodeString(proof)
	signature := d.sign(d.keys.StoredKey)
	if err != nil || len(clientKey) != len(signature) {
		return "", false
	}
	subtle.XORBytes(clientKey, clientKey, signature)
	stored := d.hash()
	stored.Write(clientKey)
	if !hmac.Equal(stored.Sum(nil), d.keys.StoredKey) {
		return "", false
	}
	return "v=" + base64.StdEncoding.EncodeToString(d.sign(d.keys.ServerKey)), true
}

func (d *doubledNonce) sign(key []byte) []byte {
	mac := hmac.New(d.hash, key)
	mac.Write([]byte(d.signed))
	return mac.Sum(nil)
}
