package login

import (
	"crypto/hmac"
	"crypto/subtle"
	"encoding/base64"
	"hash"
	"strings"

	"holdfast/internal/security/credential"
)

// doubledNonce verifies the final SCRAM message of librdkafka before 2.6.1, which the SCRAM library rejects. With
// client nonce C and server nonce S, RFC 5802 requires r=CS in that message, but these clients send r=CCS. Their
// proof still covers S, so it is valid only for this authentication.
//
// Deviations from Apache Kafka:
//   - This form is accepted, so that the kcat packages of Debian and Ubuntu can authenticate.
type doubledNonce struct {
	hash        func() hash.Hash
	serverNonce string                 // the server's part of the nonce
	keys        *credential.Credential // the user's credential, or a decoy for an unknown user

	// finalPrefix is the expected client-final message without its proof. It is empty if the client-first message
	// was rejected.
	finalPrefix string
	authMessage string // the AuthMessage of RFC 5802, which both proofs sign
}

// begin computes the expected client-final message from the client-first and server-first messages, which the SCRAM
// library has already validated and generated.
func (d *doubledNonce) begin(client, server string) {
	binding, rest, _ := strings.Cut(client, ",")
	as, bare, _ := strings.Cut(rest, ",")
	both, _, _ := strings.Cut(strings.TrimPrefix(server, "r="), ",")
	d.finalPrefix = "c=" + base64.StdEncoding.EncodeToString([]byte(binding+","+as+",")) + ",r=" +
		strings.TrimSuffix(both, d.serverNonce) + both
	d.authMessage = bare + "," + server + "," + d.finalPrefix
}

// proofIn returns the proof from a client-final message. `ok` is false unless the message has the doubled client
// nonce.
func (d *doubledNonce) proofIn(message string) (proof string, ok bool) {
	proof, ok = strings.CutPrefix(message, d.finalPrefix+",p=")
	return proof, ok && d.finalPrefix != ""
}

// verify checks the client's proof as in section 3 of RFC 5802, and returns the server-final message with the
// server's signature.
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
	mac.Write([]byte(d.authMessage))
	return mac.Sum(nil)
}
