//go:build rig

package compat_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

// login has the credentials and the CA with which a client program connects to a SASL_SSL listener.
type login struct {
	Mechanism string `json:"mechanism"`
	User      string `json:"user"`
	Password  string `json:"password"`
	CA        string `json:"ca"`
	Token     string `json:"token,omitempty"`
	Endpoint  string `json:"endpoint,omitempty"`
}

// logsIn lists the clients whose test programs support requests with SASL credentials.
var logsIn = []string{
	"franz-go", "sarama", "Apache Kafka Java client", "confluent-kafka (Python)", "kafka-python", "kafka-python of 2019", "kafkajs",
	"librdkafka 0.11.6", "librdkafka 1.3.0", "librdkafka 1.6.0", "librdkafka 2.0.2", "librdkafka 2.3.0",
}

// securedBroker is a broker that accepts clients only over TLS and with SASL authentication.
type securedBroker struct {
	t      *testing.T
	place  rig.Place
	proc   *rig.Process
	openID *openID
}

// startSecuredBroker starts a broker with a SASL_SSL listener and an OpenID provider, and creates a user.
func startSecuredBroker(t *testing.T) *securedBroker {
	t.Helper()
	d := &securedBroker{t: t, openID: startOpenID(t), place: rig.NewPlace(t, rig.TempDir(t))}
	p := &d.place
	p.Shared, p.Listeners = filepath.Join(filepath.Dir(p.DataDir), "shared"), "SASL_SSL://"+p.Addr
	p.Set = append(append(rig.Secure(t, p.Addr), d.openID.settings()...), "advertised.listeners=SASL_SSL://"+d.addr(),
		"listener.name.sasl_ssl.sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512,PLAIN,OAUTHBEARER")
	d.proc = rig.RunBroker(t, rig.Holdfast{}, *p)
	createUser(t, *p)
	return d
}

// createUser creates the test user rig.User, with credentials for every password mechanism.
func createUser(t *testing.T, p rig.Place) {
	t.Helper()
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte(rig.Password), 0o600); err != nil {
		t.Fatal(err)
	}
	create := p.Tool(t.Context(), rig.Binary(t), "user", "create", rig.User, "--password-file", password,
		"--mechanism", "SCRAM-SHA-256,SCRAM-SHA-512")
	if out, err := create.CombinedOutput(); err != nil {
		t.Fatalf("create a user: %v\n%s", err, out)
	}
}

// addr returns the broker's address with the host name that is in its certificate.
func (d *securedBroker) addr() string {
	return strings.Replace(d.place.Addr, "127.0.0.1", "localhost", 1)
}

// with returns the test user's credentials for a SASL mechanism. The user has the same password at the broker and
// at the OpenID provider.
func (d *securedBroker) with(mechanism string) *login {
	l := &login{Mechanism: mechanism, User: rig.User, Password: rig.Password, CA: rig.Authority()}
	if mechanism == "OAUTHBEARER" {
		l.Endpoint = d.openID.endpoint()
	}
	return l
}

// copies makes the client program produce the sample records and consume them again.
func (b bench) copies(t *testing.T, s *session, addr string, l *login) error {
	topic, base := b.topic(t, 1), time.Now().Add(-time.Hour).UnixMilli()
	q := request{Verb: "produce", Addr: addr, Topic: topic, Count: sample, Compression: "none", Mode: "default", Time: base, Login: l}
	if _, err := s.ask(q, time.Minute); err != nil {
		return err
	}
	if err := sameRecords(fromFranz(consume(t, b.broker.addr, topic, kgo.NewOffset().AtStart(), sample)), 0, base); err != nil {
		return err
	}
	q.Verb = "consume"
	got, err := s.ask(q, time.Minute)
	if err != nil {
		return err
	}
	return sameRecords(got, 0, base)
}

// Clients must reach a SASL_SSL listener with every mechanism that they support. The tokens come from a real OpenID
// provider, and libraries that can fetch tokens do so themselves.
func TestLogins(t *testing.T) {
	d := startSecuredBroker(t)
	for _, c := range clients {
		if !c.chosen() || !slices.Contains(logsIn, c.name) {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			b := bench{client: c, program: install(t, c), broker: broker{addr: d.place.Addr}}
			s := b.program.open(t)
			info, err := s.ask(request{Verb: "info"}, time.Minute)
			if err != nil || len(info) == 0 {
				t.Fatal(err)
			}
			b.version = info[0].Value
			for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"} {
				b.feature(t, "login "+mechanism, func(t *testing.T) error {
					l := d.with(mechanism)
					if mechanism == "OAUTHBEARER" && !c.asksOpenID() {
						l.Token = d.openID.token(forHoldfast)
					}
					return b.copies(t, s, d.addr(), l)
				})
			}
			rig.Record(t, rig.Result{What: c.name + " " + b.version + ": produce and consume over TLS with each kind of login",
				Seconds: time.Since(began).Seconds()})
		})
	}
}

// asksOpenID reports whether the client library fetches tokens from the OpenID provider itself.
func (c client) asksOpenID() bool {
	return strings.Contains(c.dir, "java") || strings.Contains(c.dir, "confluent") || strings.Contains(c.dir, "librdkafka")
}

// The test checks which tokens of a real OpenID provider the broker accepts, and how the broker behaves while the
// provider is down.
func TestTokens(t *testing.T) {
	d := startSecuredBroker(t)
	c := clientCalled("confluent-kafka (Python)")
	b := bench{client: c, program: install(t, c), broker: broker{addr: d.place.Addr}}
	s := b.program.open(t)
	as := func(change func(*login)) func() error {
		l := d.with("OAUTHBEARER")
		change(l)
		return func() error { return b.copies(t, s, d.addr(), l) }
	}
	good, brief := d.openID.token(forHoldfast), d.openID.token(forASecond)
	<-time.After(2 * time.Second) // Wait until the short-lived token has expired.
	refused := func(what string, try func() error, why string) {
		t.Helper()
		if err := try(); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v, want a refusal with %q", what, err, why)
		}
	}
	taken := func(what string, try func() error) {
		t.Helper()
		if err := try(); err != nil {
			t.Errorf("%s: %v\n%s", what, err, d.proc.Tail(2000))
		}
	}
	taken("a token that the client asks for", as(func(*login) {}))
	refused("a token for somebody else", as(func(l *login) { l.User = forElsewhere }), "invalid_token")
	refused("a token that has ended", as(func(l *login) { l.Token = brief }), "invalid_token")
	refused("half a token", as(func(l *login) { l.Token = good[:len(good)/2] }), "invalid_token")

	d.openID.proc.Kill()
	taken("a token, while the provider is away", as(func(l *login) { l.Token = good }))
	if err := d.proc.Terminate(20 * time.Second); err != nil {
		t.Error(err)
	}
	d.proc = rig.StartBroker(t, rig.Holdfast{}, d.place)
	serves := func() bool { // /readyz fails without the provider's keys, so the test reads the broker's log.
		_, sinceStop, _ := strings.Cut(d.proc.Tail(1<<20), "msg=stopped")
		return strings.Contains(sinceStop, "msg=ready")
	}
	for until := time.Now().Add(time.Minute); !serves() && time.Now().Before(until); {
		time.Sleep(10 * time.Millisecond)
	}
	taken("a password, while the provider is away", func() error { return b.copies(t, s, d.addr(), d.with("SCRAM-SHA-512")) })
	if rig.WaitReady(rig.Holdfast{}, d.place, d.proc, time.Second) == nil {
		t.Error("a broker without the keys of tokens is ready")
	}
	refused("a token, at a broker that has never seen the provider", as(func(l *login) { l.Token = good }), "")
	d.openID.start()
	err := errors.New("not tried")
	for until := time.Now().Add(time.Minute); err != nil && time.Now().Before(until); {
		err = as(func(*login) {})()
	}
	taken("a token, when the provider is back", func() error { return err })
	rig.Record(t, rig.Result{What: "tokens of an OpenID provider: for another audience, ended, and while the provider is away"})
}
