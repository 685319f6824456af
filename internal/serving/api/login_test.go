package api_test

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/xdg-go/scram"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/logtest"
)

// Addresses of two SASL listeners. On shortAddress, a session expires after three seconds.
const (
	loginAddress = "broker:9192"
	shortAddress = "broker:9292"
)

func startLogins(t *testing.T, extra ...config.Setting) *live {
	t.Helper()
	const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice-secret" user_bob="bob-secret";`
	return startLive(t, append([]config.Setting{
		{Key: "listeners", Value: "PLAINTEXT://" + address + ",LOGIN://" + loginAddress + ",SHORT://" + shortAddress},
		{Key: "listener.security.protocol.map", Value: "PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT,SHORT:SASL_PLAINTEXT"},
		{Key: "sasl.enabled.mechanisms", Value: "PLAIN,SCRAM-SHA-256"}, {Key: "sasl.plain.without.encryption", Value: "true"},
		{Key: "plain.sasl.jaas.config", Value: jaas}, {Key: "listener.name.short.connections.max.reauth.ms", Value: "3000"},
	}, extra...)...)
}

func (l *live) dialAt(address string) *conn {
	l.t.Helper()
	c, err := l.ground.Net.Dial(address, time.Second)
	if err != nil {
		l.t.Fatal(err)
	}
	return &conn{t: l.t, c: c, client: "test", again: func() *conn { return l.dialAt(address) }}
}

// say sends a request and returns a summary of the response: "closed", "answered", or a SASL response's error code
// and details.
func (c *conn) say(q kmsg.Request) string {
	c.send(q)
	p, err := c.answer(q)
	switch p := p.(type) {
	case nil:
		if errors.Is(err, errClosed) {
			return "closed"
		}
		return err.Error()
	case *kmsg.SASLHandshakeResponse:
		return fmt.Sprint(p.ErrorCode, p.SupportedMechanisms)
	case *kmsg.SASLAuthenticateResponse:
		text := fmt.Sprint(p.ErrorCode)
		if p.ErrorMessage != nil {
			text += " " + *p.ErrorMessage
		}
		if p.SessionLifetimeMillis != 0 {
			text += fmt.Sprintf(" valid for %d ms", p.SessionLifetimeMillis)
		}
		return text
	}
	return "answered"
}

func handshake(version int16, mechanism string) kmsg.Request {
	q := kmsg.NewPtrSASLHandshakeRequest()
	q.Version, q.Mechanism = version, mechanism
	return q
}

func authenticate(version int16, message string) kmsg.Request {
	q := kmsg.NewPtrSASLAuthenticateRequest()
	q.Version, q.SASLAuthBytes = version, []byte(message)
	return q
}

func metadataRequest() kmsg.Request {
	q := kmsg.NewPtrMetadataRequest()
	q.Version = 9
	return q
}

// bareMessage sends a raw SASL token without a Kafka request header, as clients do after SaslHandshake v0.
func (c *conn) bareMessage(message string) string {
	_, _ = c.c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...))
	_ = c.c.SetReadDeadline(time.Now().Add(time.Minute))
	var head [4]byte
	if n, err := c.c.Read(head[:]); n < 4 || err != nil {
		return "closed"
	}
	return fmt.Sprintf("%d bytes", binary.BigEndian.Uint32(head[:]))
}

const (
	asAlice = "\x00alice\x00alice-secret"
	asBob   = "\x00bob\x00bob-secret"
)

// The SASL responses must match those of Apache Kafka 4.3, except where a comment notes a difference.
func TestLogin_AnswersAreKafkas(t *testing.T) {
	apiVersions := func(version int16) kmsg.Request {
		q := kmsg.NewPtrApiVersionsRequest()
		q.Version, q.ClientSoftwareName, q.ClientSoftwareVersion = version, "x", "1"
		return q
	}
	const offered, tooLate = "0 [PLAIN SCRAM-SHA-256]", "34 SaslAuthenticate request received after successful authentication"
	const wrong, generic = "58 Authentication failed: Invalid username or password",
		"58 Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256"
	plain := handshake(1, "PLAIN")
	for _, c := range []struct {
		what string
		at   string
		ask  []kmsg.Request
		want []string
	}{
		{"version 0", loginAddress, []kmsg.Request{apiVersions(3), plain, authenticate(0, asAlice), metadataRequest()},
			[]string{"answered", offered, "0", "answered"}},
		{"version 1", loginAddress, []kmsg.Request{plain, authenticate(1, asAlice), authenticate(1, asAlice), plain,
			metadataRequest()}, []string{offered, "0", tooLate, "34 []", "answered"}},
		{"version 2", loginAddress, []kmsg.Request{plain, authenticate(2, "alice"+asAlice), metadataRequest()},
			[]string{offered, "0", "answered"}},
		{"wrong password", loginAddress, []kmsg.Request{plain, authenticate(1, "\x00alice\x00no"), metadataRequest()},
			[]string{offered, wrong, "closed"}},
		{"unknown user", loginAddress, []kmsg.Request{plain, authenticate(1, "\x00eve\x00no"), plain}, []string{offered, wrong, "closed"}},
		{"as another user", loginAddress, []kmsg.Request{plain, authenticate(1, "bob"+asAlice)},
			[]string{offered, "58 Authentication failed: Client requested an authorization id that is different from username"}},
		{"unknown mechanism", loginAddress, []kmsg.Request{handshake(1, "GSSAPI"), plain}, []string{"33 [PLAIN SCRAM-SHA-256]", "closed"}},
		{"without a login", loginAddress, []kmsg.Request{metadataRequest()}, []string{"closed"}},
		{"without a handshake", loginAddress, []kmsg.Request{authenticate(1, asAlice)}, []string{"closed"}},
		// Kafka sends an empty response before it closes the connection.
		{"in the middle", loginAddress, []kmsg.Request{plain, metadataRequest()}, []string{offered, "closed"}},
		{"twice", loginAddress, []kmsg.Request{plain, plain, plain}, []string{offered, "34 []", "closed"}},
		{"nonsense", loginAddress, []kmsg.Request{handshake(1, "SCRAM-SHA-256"), authenticate(1, "hello")}, []string{offered, generic}},
		{"without need", address, []kmsg.Request{plain, authenticate(1, asAlice), metadataRequest()},
			[]string{"34 []", tooLate, "answered"}},
		{"as somebody else", shortAddress, []kmsg.Request{plain, authenticate(1, asAlice), plain, authenticate(1, asBob),
			metadataRequest()},
			// Kafka's message spells the principal as User.alice.
			[]string{offered, "0 valid for 3000 ms", offered,
				"58 Cannot change principals during re-authentication from User:alice: User:bob", "closed"}},
		{"with another mechanism", shortAddress, []kmsg.Request{plain, authenticate(1, asAlice), handshake(1, "SCRAM-SHA-256"),
			metadataRequest()},
			// Kafka closes the connection one response later.
			[]string{offered, "0 valid for 3000 ms", "33 [PLAIN SCRAM-SHA-256]", "closed"}},
		{"again and again", shortAddress, []kmsg.Request{plain, authenticate(1, asAlice), plain, authenticate(1, asAlice), plain,
			metadataRequest()},
			[]string{offered, "0 valid for 3000 ms", offered, "0 valid for 3000 ms", "34 []", "answered"}},
	} {
		bubble(t, func(t *testing.T) {
			l := startLogins(t)
			defer l.stop()
			x := l.dialAt(c.at)
			defer x.c.Close()
			for i, q := range c.ask {
				began := time.Now()
				if got := x.say(q); got != c.want[i] {
					t.Errorf("%s, answer %d: %q, want %q", c.what, i+1, got, c.want[i])
				}
				if failed := strings.HasPrefix(c.want[i], "58") || strings.HasPrefix(c.want[i], "33"); failed &&
					time.Since(began) < 100*time.Millisecond {
					t.Errorf("%s, answer %d: after %v", c.what, i+1, time.Since(began))
				}
			}
		})
	}
}

// Old clients send raw SASL tokens instead of SaslAuthenticate requests, and must be able to log in.
func TestLogin_WithoutRequests(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLogins(t)
		defer l.stop()
		x := l.dialAt(loginAddress)
		defer x.c.Close()
		if got := x.say(handshake(0, "PLAIN")); got != "0 [PLAIN SCRAM-SHA-256]" {
			t.Error(got)
		}
		if got := x.bareMessage(asAlice) + ", " + x.say(metadataRequest()); got != "0 bytes, answered" {
			t.Error(got)
		}
		for _, message := range []string{"\x00alice\x00no", "", string(frame(authenticate(1, asAlice), 7)[4:]),
			strings.Repeat("x", 60_000)} {
			y := x.again()
			y.say(handshake(0, "PLAIN"))
			if got := y.bareMessage(message); got != "closed" {
				t.Errorf("%.20q: %s", message, got)
			}
			_ = y.c.Close()
		}
	})
}

// Session expiry and re-authentication must not affect produce requests that are already in flight.
func TestLogin_StopsNoWrite(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLogins(t)
		defer l.stop()
		x := l.dialAt(shortAddress)
		defer x.c.Close()
		x.say(handshake(1, "PLAIN"))
		x.say(authenticate(1, asAlice))
		x.createTopic("t", 1)
		l.slowSyncs(2 * time.Second)
		write := produceTo(9, -1, "t", one("a"))
		again := []kmsg.Request{handshake(1, "PLAIN"), authenticate(1, asAlice)}
		x.send(write)
		for _, q := range again { // re-authenticate while the write is in flight
			x.send(q)
		}
		for i, q := range append([]kmsg.Request{write}, again...) {
			if _, err := x.answer(q); err != nil {
				t.Fatalf("answer %d: %v", i, err)
			}
		}
		// That re-authentication may have been processed before or after the write finished. Re-authenticate again,
		// so that the session expires at a known time.
		<-time.After(2 * time.Second)
		for _, q := range again {
			x.say(q)
		}
		<-time.After(2500 * time.Millisecond)
		x.send(write) // the session expires before the response
		<-time.After(1100 * time.Millisecond)
		x.send(metadataRequest())
		if p, err := x.answer(write); err != nil || p.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != 0 {
			t.Errorf("a write that had begun: %+v, %v", p, err)
		}
		if _, err := x.answer(metadataRequest()); !errors.Is(err, errClosed) {
			t.Errorf("a request after the end of the login: %v", err)
		}
		y := x.again() // A client may still re-authenticate after its session has expired.
		defer y.c.Close()
		y.say(handshake(1, "PLAIN"))
		y.say(authenticate(1, asAlice))
		<-time.After(time.Hour / 10)
		if got := y.say(handshake(1, "PLAIN")) + y.say(authenticate(1, asAlice)) +
			y.say(metadataRequest()); got != "0 [PLAIN SCRAM-SHA-256]0 valid for 3000 msanswered" {
			t.Error(got)
		}
	})
}

// After many wrong passwords, further attempts for that user are dropped for a while, even with the right password.
// Other users are not affected.
func TestLogin_Guessing(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLogins(t)
		defer l.stop()
		try := func(message string) string {
			x := l.dialAt(loginAddress)
			defer x.c.Close()
			x.say(handshake(1, "PLAIN"))
			return x.say(authenticate(1, message))
		}
		var guessers sync.WaitGroup // the guesses run concurrently
		defer guessers.Wait()
		for i := range 50 {
			guessers.Go(func() {
				if got := try("\x00alice\x00guess"); !strings.HasPrefix(got, "58") {
					t.Errorf("guess %d: %s", i, got)
				}
			})
		}
		<-time.After(100 * time.Millisecond)
		if got := try(asAlice) + ", " + try(asBob); got != "closed, 0" {
			t.Errorf("after 50 guesses: %s", got)
		}
		<-time.After(200 * time.Millisecond)
		if got := try(asAlice); got != "0" {
			t.Errorf("later: %s", got)
		}
	})
}

// createUser creates a SCRAM-SHA-256 credential, which also works for PLAIN.
func (l *live) createUser(name, password string) {
	l.t.Helper()
	admin := l.dial()
	defer admin.c.Close()
	salt := []byte("abcdefghijklmnopqrstuvwxyz")
	salted, err := pbkdf2.Key(sha256.New, password, salt, 4096, 32)
	if err != nil {
		l.t.Fatal(err)
	}
	q := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	q.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: name, Mechanism: 1, Iterations: 4096, Salt: salt, SaltedPassword: salted}}
	if p := ask[*kmsg.AlterUserSCRAMCredentialsResponse](admin, q); p.Results[0].ErrorCode != 0 {
		l.t.Fatalf("%+v", p.Results[0])
	}
}

// An unauthenticated client may send only small frames, and is disconnected if it does not log in soon.
func TestLogin_StrangersCostLittle(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLogins(t)
		defer l.stop()
		for _, head := range [][]byte{{0, 1, 0, 1}, {0, 0x10, 0, 0}} { // frame sizes of 64 KiB + 1 and 1 MiB
			x := l.dialAt(loginAddress)
			_, _ = x.c.Write(append(head, 0, byte(kafka.APIKey(36)), 0, 1, 0, 0, 0, 1))
			if _, _, err := x.read(); !errors.Is(err, errClosed) {
				t.Errorf("a frame of %v bytes: %v", head, err)
			}
			_ = x.c.Close()
		}
		x := l.dialAt(loginAddress)
		defer x.c.Close()
		x.say(handshake(1, "PLAIN"))
		<-time.After(62 * time.Second)
		if _, _, err := x.read(); !errors.Is(err, errClosed) {
			t.Errorf("who does not log in: %v", err)
		}
		y := l.dialAt(loginAddress)
		defer y.c.Close()
		y.say(handshake(1, "PLAIN"))
		if got := y.say(authenticate(1, "\x00alice\x00"+strings.Repeat("x", 50_000))); !strings.HasPrefix(got, "58") {
			t.Errorf("a long password: %s", got)
		}
	})
}

// A frame takes memory only as its bytes arrive. Many unauthenticated clients that announce large frames and send
// only a part must not block other logins.
func TestLogin_StrangersPayForWhatTheySend(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLogins(t)
		defer l.stop()
		const strangers, announced = 700, 60_000 // In total, more than the memory pool for unauthenticated clients.
		head := append(binary.BigEndian.AppendUint32(nil, announced), 0, byte(kafka.APIKey(36)), 0, 1, 0, 0, 0, 1)
		for range strangers {
			x := l.dialAt(loginAddress)
			defer x.c.Close()
			_, _ = x.c.Write(append(slices.Clone(head), make([]byte, 5000)...))
		}
		synctest.Wait()
		y := l.dialAt(loginAddress)
		defer y.c.Close()
		y.say(handshake(1, "PLAIN"))
		if got := y.say(authenticate(1, "\x00alice\x00"+strings.Repeat("x", 50_000))); !strings.HasPrefix(got, "58") {
			t.Errorf("a long message among them: %s", got)
		}
	})
}

// A rejected OAuth token must be logged even if the client disconnects right after the error challenge, as some
// clients do.
func TestLogin_ARefusedTokenIsNoted(t *testing.T) {
	bubble(t, func(t *testing.T) {
		said := new(logtest.Buffer)
		l := newLive(t, config.Setting{Key: "listeners", Value: "SASL_PLAINTEXT://" + loginAddress},
			config.Setting{Key: "sasl.enabled.mechanisms", Value: "OAUTHBEARER"},
			config.Setting{Key: "sasl.oauthbearer.jwks.endpoint.url", Value: "file:///keys.json"},
			config.Setting{Key: "sasl.oauthbearer.expected.audience", Value: "kafka"},
			config.Setting{Key: "sasl.oauthbearer.expected.issuer", Value: "https://id.example"})
		l.log = slog.NewTextHandler(said, nil)
		l.start()
		defer l.stop()
		for i, hears := range []bool{false, true} {
			x := l.dialAt(loginAddress)
			x.say(handshake(1, "OAUTHBEARER"))
			p := ask[*kmsg.SASLAuthenticateResponse](x, authenticate(1, "n,,\x01auth=Bearer x\x01\x01"))
			if string(p.SASLAuthBytes) != `{"status":"invalid_token"}` {
				t.Errorf("the client hears %q", p.SASLAuthBytes)
			}
			if hears {
				if got := x.say(authenticate(1, "\x01")); !strings.HasPrefix(got, "58") {
					t.Error(got)
				}
			}
			_ = x.c.Close()
			<-time.After(2 * time.Minute) // Rejections are logged once a minute per client.
			synctest.Wait()
			if n := strings.Count(said.String(), "not a signed token"); n != i+1 {
				t.Errorf("hears the end %v: the log tells of %d refusals by then:\n%s", hears, n, said.String())
			}
		}
	})
}

// A user created with SCRAM credentials can log in with SCRAM and with PLAIN.
func TestLogin_OfUsers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLogins(t, everybodyMay)
		defer l.stop()
		l.createUser("carol", "carol-secret")
		for password, want := range map[string]string{"carol-secret": "0",
			"wrong": "58 Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256"} {
			client, err := scram.SHA256.NewClient("carol", password, "")
			if err != nil {
				t.Fatal(err)
			}
			x, talk := l.dialAt(loginAddress), client.NewConversation()
			x.say(handshake(1, "SCRAM-SHA-256"))
			first, _ := talk.Step("")
			p := ask[*kmsg.SASLAuthenticateResponse](x, authenticate(1, first))
			final, err := talk.Step(string(p.SASLAuthBytes))
			if err != nil {
				t.Fatalf("%q: %v", p.SASLAuthBytes, err)
			}
			if got := x.say(authenticate(1, final)); got != want {
				t.Errorf("%s: %s, want %s", password, got, want)
			}
			_ = x.c.Close()
		}
		x := l.dialAt(loginAddress)
		defer x.c.Close()
		x.say(handshake(1, "PLAIN"))
		if got := x.say(authenticate(1, "\x00carol\x00carol-secret")); got != "0" {
			t.Errorf("PLAIN: %s", got)
		}
	})
}

// At the connection limit, clients that stall during login must be evicted for new ones, and authenticated clients
// must stay connected.
func TestLogin_StrangersMakeRoom(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLogins(t, config.Setting{Key: "max.connections", Value: "5"})
		defer l.stop()
		enter := func() *conn {
			c := l.dialAt(loginAddress)
			c.say(handshake(1, "PLAIN"))
			return c
		}
		first := enter()
		defer first.c.Close()
		if got := first.say(authenticate(1, asAlice)); got != "0" {
			t.Fatal(got)
		}
		for range 4 {
			defer enter().c.Close()
		}
		<-time.After(2 * time.Second)
		for i := range 4 {
			c := enter()
			defer c.c.Close()
			if got := c.say(authenticate(1, asBob)); got != "0" {
				t.Errorf("client %d: %s", i, got)
			}
		}
		if got := first.say(metadataRequest()); got != "answered" {
			t.Errorf("who had logged in: %s", got)
		}
	})
}
