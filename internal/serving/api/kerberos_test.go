package api_test

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jcmturner/gokrb5/v8/types"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/kerberos/kerberostest"
	"holdfast/tests/harness/logtest"
)

func TestLogin_Kerberos(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := kerberostest.KeyOf("kafka/broker@EXAMPLE.COM")
		l := newLive(t, []config.Setting{
			{Key: "listeners", Value: "PLAINTEXT://" + address + ",KRB://" + loginAddress + ",SCRAM://" + shortAddress},
			{Key: "listener.security.protocol.map", Value: "PLAINTEXT:PLAINTEXT,KRB:SASL_PLAINTEXT,SCRAM:SASL_PLAINTEXT"},
			{Key: "listener.name.krb.sasl.enabled.mechanisms", Value: "GSSAPI"},
			{Key: "listener.name.krb.gssapi.sasl.jaas.config", Value: kerberostest.JAAS("/keytab", key.Principal)}}...)
		if err := vfs.WriteFile(l.ground.FS, "/keytab", kerberostest.Keytab(key)); err != nil {
			t.Fatal(err)
		}
		var log logtest.Buffer
		l.log = slog.NewTextHandler(&log, nil)
		l.start()
		defer l.stop()
		expect := func(what, got, want string) {
			t.Helper()
			if got != want {
				t.Fatalf("%s: got %q, want %q", what, got, want)
			}
		}
		begin := func(version int16) *conn {
			c := l.dialAt(loginAddress)
			expect("handshake", c.say(handshake(version, "GSSAPI")), "0 [GSSAPI]")
			return c
		}
		alice := kerberostest.NewLogin("alice@EXAMPLE.COM", key, time.Now())
		alice.Content.EndTime = alice.Content.AuthTime.Add(time.Minute)
		alice.Content.AuthorizationData = types.AuthorizationData{{ADType: 1, ADData: make([]byte, 70_000)}} // as with many groups

		first, session := authenticate(1, string(alice.First())), begin(1)
		expect("ticket", session.say(first), "0")
		expect("choice", session.say(authenticate(1, string(alice.Last()))), "0")
		expect("replay", begin(1).say(first), "closed")

		unfinished := begin(1)
		expect("ticket", unfinished.say(authenticate(1, string(alice.First()))), "0")
		expect("a request before the last step", unfinished.say(metadataRequest()), "closed")

		for what, c := range map[string]*conn{"raw tokens": begin(0), "no handshake": l.dialAt(loginAddress)} {
			expect(what, c.bareMessage(string(alice.First())), "32 bytes")
			kerberostest.Must(io.CopyN(io.Discard, c.c, 32))
			kerberostest.Must(c.c.Write(append([]byte{0, 0, 0, 32}, alice.Last()...)))
			expect(what, c.say(metadataRequest()), "answered")
		}
		alice.Content.AuthorizationData = nil
		for _, at := range []string{address, shortAddress} {
			expect("a listener without GSSAPI", l.dialAt(at).bareMessage(string(alice.First())), "closed")
		}

		time.Sleep(7 * time.Minute)
		expect("a session after its ticket", session.say(metadataRequest()), "answered")
		expect("an expired ticket", begin(1).say(authenticate(1, string(alice.First()))),
			"58 Authentication failed during authentication due to invalid credentials with SASL mechanism GSSAPI")
		for _, cause := range []string{"the login is a replay", "the ticket expired 6m"} {
			if !strings.Contains(log.String(), cause) {
				t.Errorf("the log lacks %q:\n%s", cause, &log)
			}
		}
	})
}
