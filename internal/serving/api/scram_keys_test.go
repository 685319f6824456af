package api

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"testing"

	"holdfast/internal/cluster/meta"
)

// Uses the example in section 3 of RFC 7677. The keys stored for the password "pencil" must verify the client's
// proof and yield the RFC's server signature.
func TestSCRAMKeys_OfRFC7677(t *testing.T) {
	const (
		saltText  = "W22ZaJ0SNY7soEsUEjb6gQ=="
		nonce     = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
		exchange  = "n=user,r=rOprNGfwEbeRWgbNEkqO,r=" + nonce + ",s=" + saltText + ",i=4096,c=biws,r=" + nonce
		proof     = "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
		signature = "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="
	)
	salt, _ := base64.StdEncoding.DecodeString(saltText)
	salted, err := pbkdf2.Key(sha256.New, "pencil", salt, 4096, sha256.Size)
	if err != nil {
		t.Fatal(err)
	}
	stored, server := scramKeys(meta.SCRAMSHA256, salted)
	if got := base64.StdEncoding.EncodeToString(signed(sha256.New, server, exchange)); got != signature {
		t.Errorf("the server signs %s", got)
	}
	clientKey, _ := base64.StdEncoding.DecodeString(proof)
	for i, b := range signed(sha256.New, stored, exchange) {
		clientKey[i] ^= b
	}
	if !hmac.Equal(hashed(sha256.New, clientKey), stored) {
		t.Error("the client's proof is refused")
	}
}
