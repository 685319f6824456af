package login_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"strings"
	"testing"
	"time"

	"github.com/xdg-go/scram"

	"holdfast/internal/security/credential"
	"holdfast/internal/security/login"
)

const testNonce = "3rfcNHYJY1ZVvWVs7j"

// stored returns the SCRAM credential that is stored for a password.
func stored(user, password string, m credential.Mechanism, salt []byte) *credential.Credential {
	h := map[credential.Mechanism]func() hash.Hash{credential.SCRAMSHA256: sha256.New, credential.SCRAMSHA512: sha512.New}[m]
	c := &credential.Credential{User: user, Mechanism: m, Iterations: 4096, Salt: salt}
	salted, err := pbkdf2.Key(h, password, salt, c.Iterations, h().Size())
	if err != nil {
		panic(err)
	}
	sign := func(what string) []byte {
		mac := hmac.New(h, salted)
		mac.Write([]byte(what))
		return mac.Sum(nil)
	}
	stored := h()
	stored.Write(sign("Client Key"))
	c.StoredKey, c.ServerKey = stored.Sum(nil), sign("Server Key")
	return c
}

const strange = "=,\n\" ü"

// users returns alice with both SCRAM mechanisms, bob with SCRAM-SHA-512 only, and a user whose name needs
// escaping.
func users() login.Users {
	salt := []byte("abcdefghijklmnopqrstuvwxyz")
	all := []*credential.Credential{
		stored("alice", "right", credential.SCRAMSHA256, salt), stored("alice", "right", credential.SCRAMSHA512, salt),
		stored("bob", "right", credential.SCRAMSHA512, salt), stored(strange, "right", credential.SCRAMSHA256, salt),
	}
	u := login.Users{Passwords: map[string]string{"carol": "right", "alice": "written"},
		Credential: func(user string, m credential.Mechanism) *credential.Credential {
			for _, c := range all {
				if c.User == user && c.Mechanism == m {
					return c
				}
			}
			return nil
		}}
	u.Decoy.Imitate(all)
	return u
}

func mustStep(t *testing.T, x login.Exchange, message string) (reply string, done bool) {
	t.Helper()
	b, done, err := x.Step([]byte(message))
	if err != nil {
		t.Fatalf("%q: %v", message, err)
	}
	return string(b), done
}

// Replays the example exchange of RFC 7677.
func TestSCRAM_RFC7677(t *testing.T) {
	salt, _ := base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ==")
	u := login.Users{Credential: func(string, credential.Mechanism) *credential.Credential {
		return stored("user", "pencil", credential.SCRAMSHA256, salt)
	}}
	x := login.NewSCRAM(u, credential.SCRAMSHA256, "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0")
	reply, done := mustStep(t, x, "n,,n=user,r=rOprNGfwEbeRWgbNEkqO")
	if reply != "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096" || done {
		t.Fatalf("first: %q, %v", reply, done)
	}
	reply, done = mustStep(t, x, "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"+
		"p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
	if reply != "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=" || !done || x.Identity().Principal != "User:user" {
		t.Fatalf("final: %q, %v, %+v", reply, done, x.Identity())
	}
}

// Replays the example exchange of RFC 5802. Holdfast does not offer SCRAM-SHA-1, so this checks only the underlying
// library.
func TestSCRAM_RFC5802(t *testing.T) {
	salt, _ := base64.StdEncoding.DecodeString("QSXCR+Q6sek8bf92")
	client, err := scram.SHA1.NewClient("user", "pencil", "")
	if err != nil {
		t.Fatal(err)
	}
	stored, err := client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: string(salt), Iters: 4096})
	if err != nil {
		t.Fatal(err)
	}
	server, err := scram.SHA1.NewServer(func(string) (scram.StoredCredentials, error) { return stored, nil })
	if err != nil {
		t.Fatal(err)
	}
	x := server.WithNonceGenerator(func() string { return testNonce }).NewConversation()
	for _, step := range [][2]string{
		{"n,,n=user,r=fyko+d2lbbFgONRv9qkxdawL", "r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,s=QSXCR+Q6sek8bf92,i=4096"},
		{"c=biws,r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=", "v=rmF9pqV8S7suAoZWja4dJRkFsKQ="},
	} {
		if got, err := x.Step(step[0]); got != step[1] || err != nil {
			t.Errorf("%q: %q, %v", step[0], got, err)
		}
	}
}

// scramTry performs a SCRAM login with a real client. If `change` is not nil, it rewrites each client message.
func scramTry(u login.Users, m credential.Mechanism, user, password string, change func(step int, message string) string) (first string,
	who string, err error) {
	hashes := map[credential.Mechanism]scram.HashGeneratorFcn{credential.SCRAMSHA256: scram.SHA256, credential.SCRAMSHA512: scram.SHA512}
	client, err := hashes[m].NewClientUnprepped(user, password, "")
	if err != nil {
		return "", "", err
	}
	talk, x := client.NewConversation(), login.NewSCRAM(u, m, testNonce)
	said := ""
	for step := 1; ; step++ {
		message, err := talk.Step(said)
		if err != nil {
			return first, "", err
		}
		if talk.Done() {
			return first, string(x.Identity().Principal), nil
		}
		if change != nil {
			message = change(step, message)
		}
		reply, _, err := x.Step([]byte(message))
		if err != nil {
			return first, "", err
		}
		if said = string(reply); step == 1 {
			first = said
		}
	}
}

func TestSCRAM_Users(t *testing.T) {
	u := users()
	for _, c := range []struct {
		user, password string
		m              credential.Mechanism
		ok             bool
	}{
		{"alice", "right", credential.SCRAMSHA256, true}, {"alice", "right", credential.SCRAMSHA512, true}, {strange, "right", credential.SCRAMSHA256, true},
		{"alice", "wrong", credential.SCRAMSHA256, false}, {"alice", "written", credential.SCRAMSHA256, false},
		{"bob", "right", credential.SCRAMSHA256, false},
		{"eve", "right", credential.SCRAMSHA512, false}, {"carol", "right", credential.SCRAMSHA256, false},
	} {
		_, who, err := scramTry(u, c.m, c.user, c.password, nil)
		if c.ok != (err == nil) || c.ok && who != "User:"+c.user {
			t.Errorf("%s, %s, %s: %q, %v", c.user, c.password, c.m, who, err)
		}
	}
}

// An unknown user must get the same kind of response as a known user with a wrong password, and the same salt on
// every attempt.
func TestSCRAM_NobodyLearnsWhoExists(t *testing.T) {
	u := users()
	answers := map[string]string{}
	for _, user := range []string{"alice", "eve", "mallory", "eve"} {
		first, _, err := scramTry(u, credential.SCRAMSHA256, user, "wrong", nil)
		refused, ok := errors.AsType[*login.RefusedError](err)
		if !ok || refused.User != user || refused.ClientMessage != "" {
			t.Fatalf("%s: %v", user, err)
		}
		_, salt, _ := strings.Cut(first, ",s=")
		if old, again := answers[user]; again && old != salt {
			t.Errorf("%s: salt %q after %q", user, salt, old)
		}
		answers[user] = salt
	}
	if len(answers["eve"]) != len(answers["alice"]) || !strings.HasSuffix(answers["eve"], ",i=4096") ||
		answers["eve"] == answers["mallory"] {
		t.Errorf("answers tell who exists: %q", answers)
	}
}

func TestSCRAM_Refused(t *testing.T) {
	for what, change := range map[string]func(step int, message string) string{
		"delegation token": func(step int, m string) string {
			if step == 1 {
				return m + ",tokenauth=TRUE"
			}
			return m
		},
		"acting as another user": func(_ int, m string) string { return strings.Replace(m, "n,,", "n,a=bob,", 1) },
		"another login's nonce":  func(_ int, m string) string { return strings.Replace(m, testNonce, "4rfcNHYJY1ZVvWVs7j", 1) },
		"no nonce of the server": func(_ int, m string) string { return strings.Replace(m, testNonce, "", 1) },
		"a short proof": func(step int, m string) string {
			if step == 2 {
				return m[:strings.Index(m, ",p=")+3] + "AAAA"
			}
			return m
		},
		"channel binding": func(_ int, m string) string { return strings.Replace(m, "n,,", "p=tls-unique,,", 1) },
		"nothing":         func(int, string) string { return "" },
	} {
		_, who, err := scramTry(users(), credential.SCRAMSHA256, "alice", "right", change)
		refused, ok := errors.AsType[*login.RefusedError](err)
		if !ok || strings.Contains(err.Error(), "p=") {
			t.Errorf("%s: %q, %v", what, who, err)
		}
		if what == "delegation token" && (!ok || !strings.Contains(refused.ClientMessage, "delegation tokens are not supported")) {
			t.Errorf("%s: the client hears %+v", what, refused)
		}
	}
}

func TestPlain(t *testing.T) {
	for _, c := range []struct {
		message, who, say string
	}{
		{"\x00alice\x00written", "User:alice", ""},
		{"carol\x00carol\x00right", "User:carol", ""},
		{"\x00bob\x00right", "User:bob", ""},
		{"\x00" + strange + "\x00right", "User:" + strange, ""},
		{"\x00alice\x00right", "", "Invalid username or password"}, // the configured password takes precedence
		{"\x00bob\x00wrong", "", "Invalid username or password"},
		{"\x00eve\x00right", "", "Invalid username or password"},
		{"alice\x00bob\x00right", "", "different from username"},
		{"alice\x00bob\x00wrong", "", "Invalid username or password"},
		{"\x00\x00right", "", "username not specified"},
		{"\x00bob\x00", "", "password not specified"},
		{"\x00" + strings.Repeat("b", 1000) + "\x00right", "", "Invalid username or password"},
		{"bob\x00right", "", "Invalid SASL/PLAIN response"},
		{"\x00bob\x00right\x00", "", "Invalid SASL/PLAIN response"},
		{"", "", "Invalid SASL/PLAIN response"},
	} {
		x := login.NewPlain(users())
		_, done, err := x.Step([]byte(c.message))
		refused, _ := errors.AsType[*login.RefusedError](err)
		if c.who != "" && (err != nil || !done || string(x.Identity().Principal) != c.who) || c.who == "" &&
			(refused == nil || done || !strings.Contains(refused.ClientMessage, c.say)) {
			t.Errorf("%q: %v, %v, %+v", c.message, done, err, x.Identity())
		}
		if err != nil && strings.Contains(fmt.Sprintf("%+v", refused), "right") {
			t.Errorf("%q: the error has the password: %+v", c.message, refused)
		}
		if _, _, err := x.Step([]byte("\x00alice\x00written")); err == nil {
			t.Errorf("%q: a second message is answered", c.message)
		}
	}
}

// The password cache must accept a password only for the credential against which it was verified.
func TestMemory(t *testing.T) {
	u := users()
	u.Cache = login.NewPasswordCache([32]byte{1})
	old, looked := u.Credential, 0
	u.Credential = func(user string, m credential.Mechanism) *credential.Credential {
		c := *old(user, m)
		if looked++; looked > 2 { // From here on only the cache can verify the password.
			c.Iterations = 0
		}
		return &c
	}
	try := func(password string) bool {
		_, done, _ := login.NewPlain(u).Step([]byte("\x00bob\x00" + password))
		return done
	}
	old256 := old
	old = func(user string, m credential.Mechanism) *credential.Credential {
		return old256(user, credential.SCRAMSHA512)
	}
	for range 3 {
		if !try("right") {
			t.Error("a password that was right is not known")
		}
	}
	if try("wrong") {
		t.Error("a wrong password is known")
	}
	old = func(string, credential.Mechanism) *credential.Credential {
		return stored("bob", "new", credential.SCRAMSHA512, []byte("another salt"))
	}
	if try("right") {
		t.Error("the old password is taken after a change")
	}
	full := login.NewPasswordCache([32]byte{1})
	one := old("", 0)
	for i := range 20_001 {
		full.Learn(one, []byte{byte(i), byte(i >> 8), byte(i >> 16)})
	}
	if full.Knows(one, []byte{1, 0, 0}) {
		t.Error("a full memory forgets nothing")
	}
}

// Password guessing must be throttled per address and user, without affecting other clients.
func TestTries_ByAddressAndUser(t *testing.T) {
	var tries login.AttemptLimiter
	now := time.Unix(1000, 0)
	begin := func(address, user string) bool { _, ok := tries.Begin(address, user, now); return ok }
	count := 0
	for begin("10.0.0.1", "alice") {
		count++
	}
	if count != 50 || !begin("10.0.0.2", "alice") || !begin("10.0.0.1", "bob") {
		t.Errorf("%d tries at once; others are slowed down too", count)
	}
	in, _ := tries.Begin("10.0.0.1", "alice", now)
	if now = now.Add(in); in != time.Second/5 || !begin("10.0.0.1", "alice") || begin("10.0.0.1", "alice") {
		t.Errorf("after %v there is not one more try", in)
	}
	for range 1000 { // Successful logins are never throttled.
		if !begin("10.0.0.3", "carol") {
			t.Fatal("right passwords count")
		}
		tries.Succeeded("10.0.0.3", "carol", now)
	}
	names := 0
	for i := range 1000 {
		if begin("2001:db8::"+fmt.Sprint(i), fmt.Sprint("user", i)) {
			names++
		}
	}
	if names > 100 || !begin("2001:db8:0:1::1", "user1") {
		t.Errorf("%d names could be tried at once from one network", names)
	}
	for i := range 100_000 {
		begin(fmt.Sprintf("10.%d.%d.%d", 1+i>>16, i>>8&255, i&255), "alice")
	}
	if n := login.Remembered(&tries); n > 10_000 {
		t.Errorf("%d addresses are remembered", n)
	}
}

func FuzzStep(f *testing.F) {
	u := users()
	u.Credential = func(user string, m credential.Mechanism) *credential.Credential { // cheap credentials keep fuzzing fast
		return &credential.Credential{User: user, Mechanism: m, Iterations: 1, Salt: []byte("s"), StoredKey: make([]byte, 32),
			ServerKey: make([]byte, 32)}
	}
	for _, seed := range [][2]string{
		{"n,,n=user,r=rOprNGfwEbeRWgbNEkqO", "c=biws,r=rOprNGfwEbeRWgbNEkqO" + testNonce +
			",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="},
		{"n,a=user,n=u=2C=3D,r=x,tokenauth=true", "c=biws,r=x,p="}, {"\x00alice\x00written", ""},
		{"p=tls-unique,,n=,r=", "c=,r=,p="}, {",,,", ",,"},
	} {
		f.Add([]byte(seed[0]), []byte(seed[1]))
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		for _, x := range []login.Exchange{login.NewSCRAM(u, credential.SCRAMSHA256, testNonce), login.NewPlain(u)} {
			given := bytes.Clone(first)
			_, done, err := x.Step(first)
			if err == nil && !done {
				_, done, _ = x.Step(second)
			}
			if done && !bytes.HasSuffix(first, []byte("\x00written")) && !bytes.HasSuffix(first, []byte("\x00right")) {
				t.Errorf("%q, %q: logged in as %v", first, second, x.Identity())
			}
			if !bytes.Equal(given, first) {
				t.Error("the message was changed")
			}
		}
	})
}

func TestPlain_RefusesBothPasswordsOfAUserWhoseCredentialsDiffer(t *testing.T) {
	for _, replaced := range []credential.Mechanism{credential.SCRAMSHA256, credential.SCRAMSHA512} {
		passwords := map[credential.Mechanism]string{credential.SCRAMSHA256: "old", credential.SCRAMSHA512: "old"}
		u := login.Users{Cache: login.NewPasswordCache([32]byte{1})}
		u.Credential = func(user string, m credential.Mechanism) *credential.Credential {
			return stored(user, passwords[m], m, []byte("salt of "+passwords[m]))
		}
		mustStep(t, login.NewPlain(u), "\x00dan\x00old")
		passwords[replaced] = "new"
		for _, password := range []string{"old", "new"} {
			_, _, err := login.NewPlain(u).Step([]byte("\x00dan\x00" + password))
			refused, ok := errors.AsType[*login.RefusedError](err)
			if !ok || !strings.Contains(refused.Why, "only one") ||
				!strings.Contains(refused.ClientMessage, "Invalid username or password") {
				t.Errorf("%v was replaced: the %s password gets %v, want a refusal that tells only the log why", replaced, password, err)
			}
		}
	}
}
