package login_test

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"testing"

	"holdfast/internal/security/credential"
	"holdfast/internal/security/login"
)

// Old librdkafka versions repeat the client nonce in front of the combined nonce, which must be accepted. Any other
// nonce must be rejected, even though each proof is valid for its message.
func TestSCRAM_OldLibrdkafka(t *testing.T) {
	const own = "fyko+d2lbb"
	u := users()
	sign := func(key []byte, text string) []byte {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		return mac.Sum(nil)
	}
	for _, c := range []struct {
		name, user, password, last string
		serverNonce                string // of the exchange that receives the message
		in                         bool
	}{
		{"as the RFC has it", "alice", "right", "c=biws,r=" + own + testNonce, testNonce, true},
		{"doubled", "alice", "right", "c=biws,r=" + own + own + testNonce, testNonce, true},
		{"a wrong password", "alice", "wrong", "c=biws,r=" + own + own + testNonce, testNonce, false},
		{"an unknown user", "nobody", "right", "c=biws,r=" + own + own + testNonce, testNonce, false},
		{"of an earlier login", "alice", "right", "c=biws,r=" + own + own + testNonce, "later", false},
		{"three times", "alice", "right", "c=biws,r=" + own + own + own + testNonce, testNonce, false},
		{"something else in front", "alice", "right", "c=biws,r=x" + own + testNonce, testNonce, false},
		{"something behind", "alice", "right", "c=biws,r=" + own + own + testNonce + "x", testNonce, false},
		{"without the server's", "alice", "right", "c=biws,r=" + own + own, testNonce, false},
		{"another channel binding", "alice", "right", "c=eSws,r=" + own + own + testNonce, testNonce, false},
	} {
		first := "n=" + c.user + ",r=" + own
		answer, _ := mustStep(t, login.NewSCRAM(u, credential.SCRAMSHA256, testNonce), "n,,"+first)
		salted, err := pbkdf2.Key(sha256.New, c.password, []byte("abcdefghijklmnopqrstuvwxyz"), 4096, sha256.Size)
		if err != nil {
			t.Fatal(err)
		}
		signed, proof := first+","+answer+","+c.last, sign(salted, "Client Key")
		storedKey := sha256.Sum256(proof)
		subtle.XORBytes(proof, proof, sign(storedKey[:], signed))

		x := login.NewSCRAM(u, credential.SCRAMSHA256, c.serverNonce)
		mustStep(t, x, "n,,"+first)
		reply, done, err := x.Step([]byte(c.last + ",p=" + base64.StdEncoding.EncodeToString(proof)))
		if done != c.in || (err == nil) != c.in {
			t.Errorf("%s: done %v, %v", c.name, done, err)
		}
		if want := "v=" + base64.StdEncoding.EncodeToString(sign(sign(salted, "Server Key"), signed)); c.in && string(reply) != want {
			t.Errorf("%s: the server proves %q, want %q", c.name, reply, want)
		}
	}
}
