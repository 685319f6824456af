package config_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/config"
)

const plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required "

// A SASL setting with a listener or mechanism prefix applies only to that listener or mechanism.
func TestLogin_Settings(t *testing.T) {
	b, warnings, err := config.Load(config.Sources{File: set("listeners=A://:9092,B-1.x://:9093,C://:9094",
		"listener.security.protocol.map=A:SASL_PLAINTEXT,B-1.x:SASL_PLAINTEXT,C:PLAINTEXT",
		"sasl.plain.without.encryption=true", "listener.name.a.sasl.enabled.mechanisms=plain,SCRAM-SHA-256",
		"connections.max.reauth.ms=1000",
		"listener.name.a.connections.max.reauth.ms=2000", "listener.name.a.plain.connections.max.reauth.ms=3000",
		"listener.name.a.plain.sasl.jaas.config="+plainModule+`username="x" user_alice="a\"b" user_bob='c d';`,
		"listener.name.b-1.x.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;"),
		Hostname: "h"})
	if err != nil || len(warnings) > 0 {
		t.Fatal(err, warnings)
	}
	a, other := b.Login("A"), b.Login("B-1.X")
	if fmt.Sprint(a.Mechanisms) != "[PLAIN SCRAM-SHA-256]" || a.Lifetimes["PLAIN"] != 3*time.Second ||
		a.Lifetimes["SCRAM-SHA-256"] != 2*time.Second {
		t.Errorf("%+v", a)
	}
	if len(a.Passwords) != 2 || a.Passwords["alice"] != `a"b` || a.Passwords["bob"] != "c d" ||
		strings.Contains(fmt.Sprintf("%+v %#v", a, a.Passwords), "c d") {
		t.Errorf("passwords: %q, printed as %+v %#v", map[string]string(a.Passwords), a, a.Passwords)
	}
	if fmt.Sprint(other.Mechanisms) != "[SCRAM-SHA-512 SCRAM-SHA-256]" || other.Lifetimes["SCRAM-SHA-512"] != time.Second ||
		other.MessageMax != 64<<10 {
		t.Errorf("%+v", other)
	}
	if c := b.Login("C"); len(c.Mechanisms) > 0 {
		t.Errorf("nobody logs in on a listener without SASL: %+v", c)
	}
}

// A trust store in an OAUTHBEARER JAAS line applies only to its listener. The default SASL message limit is larger
// for tokens.
func TestLogin_Provider(t *testing.T) {
	b, _, err := config.Load(config.Sources{Hostname: "h", File: set("listeners=A://:9092,B://:9093",
		"listener.security.protocol.map=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT", "sasl.enabled.mechanisms=OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url=https://id.test/keys", "sasl.oauthbearer.expected.issuer=id",
		"sasl.oauthbearer.expected.audience=kafka", "listener.name.b.sasl.server.max.receive.size=65536",
		"listener.name.a.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "+
			`ssl.truststore.location="/id.p12" ssl.truststore.password="hush";`)})
	if err != nil {
		t.Fatal(err)
	}
	if a := b.Login("A"); a.Tokens.Truststore != (config.Truststore{Location: "/id.p12", Password: "hush"}) || a.MessageMax != 512<<10 {
		t.Errorf("%+v", a)
	}
	if other := b.Login("B"); !other.Tokens.Truststore.IsZero() || other.MessageMax != 64<<10 {
		t.Errorf("%+v", other)
	}
}

// A sasl.jaas.config without a mechanism prefix does not apply to client logins, and is reported as ignored.
func TestLogin_WithoutMechanism(t *testing.T) {
	for name, want := range map[string]config.Fate{
		"sasl.jaas.config": config.Ignored, "listener.name.a.sasl.jaas.config": config.Ignored,
		"plain.sasl.jaas.config": config.Accepted, "listener.name.a.scram-sha-512.sasl.jaas.config": config.Accepted,
	} {
		if c := config.Classify(config.Setting{Key: name, Value: "x"}); c.Fate != want || !c.Sensitive {
			t.Errorf("%s: %+v", name, c)
		}
	}
}

func TestLogin_Refused(t *testing.T) {
	bearer := []string{"sasl.enabled.mechanisms=OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url=https://id/keys",
		"sasl.oauthbearer.expected.audience=kafka", "sasl.oauthbearer.expected.issuer=https://id"}
	without := func(i int, instead ...string) []string {
		return append(append(append([]string{}, bearer[:i]...), bearer[i+1:]...),
			instead...)
	}
	for _, c := range []struct {
		want     string
		settings []string
	}{
		{"", bearer},
		{"", append(bearer, "sasl.server.callback.handler.class="+
			"org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler")},
		{"", without(1, "sasl.oauthbearer.jwks.endpoint.url=file:///etc/keys.json")},
		{"", without(1, "sasl.oauthbearer.jwks.endpoint.url=http://127.0.0.1:8080/keys")},
		{"jwks.endpoint.url: OAUTHBEARER needs it", without(1)},
		{"expected https://HOST/PATH", without(1, "sasl.oauthbearer.jwks.endpoint.url=http://id/keys")},
		{"expected https://HOST/PATH", without(1, "sasl.oauthbearer.jwks.endpoint.url=ftp://id/keys")},
		{"not supported", without(1, "sasl.oauthbearer.jwks.endpoint.url=https://me:hush@id/keys")},
		{"expected.audience: OAUTHBEARER needs it", without(2)},
		{"expected.issuer: OAUTHBEARER needs it", without(3)},
		{"GSSAPI needs the broker's keytab", []string{"sasl.enabled.mechanisms=GSSAPI"}},
		{"unknown mechanism", []string{"sasl.enabled.mechanisms=SCRAM"}},
		{"nobody could log in", []string{"sasl.enabled.mechanisms="}},
		{"sasl.plain.without.encryption=true", []string{"sasl.enabled.mechanisms=SCRAM-SHA-256,PLAIN"}},
		{"classes of Java cannot be loaded", []string{"sasl.server.callback.handler.class=com.example.Ldap"}},
		{"cannot be loaded", []string{"sasl.enabled.mechanisms=PLAIN", "sasl.plain.without.encryption=true",
			`plain.sasl.jaas.config=com.example.Ldap required secret="hush";`}},
		{"expected a closing quote at character", []string{"sasl.enabled.mechanisms=PLAIN", "sasl.plain.without.encryption=true",
			"plain.sasl.jaas.config=" + plainModule + `user_a="hush;`}},
		{"more than one login module", []string{"sasl.enabled.mechanisms=PLAIN", "sasl.plain.without.encryption=true",
			"plain.sasl.jaas.config=" + plainModule + ";" + plainModule + `user_a="hush";`}},
	} {
		_, _, err := config.Load(config.Sources{File: set(append([]string{"listeners=SASL_PLAINTEXT://127.0.0.1:9092"},
			c.settings...)...), Hostname: "h"})
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want) ||
			strings.Contains(err.Error(), "hush")) {
			t.Errorf("%q: %v, want %q", c.settings, err, c.want)
		}
		// The same settings do not prevent startup of a broker without a SASL listener.
		if _, _, err := config.Load(config.Sources{File: set(c.settings...), Hostname: "h"}); err != nil {
			t.Errorf("%q without a login: %v", c.settings, err)
		}
	}
}

func FuzzParseJAAS(f *testing.F) {
	for _, seed := range []string{plainModule + `user_a="b" user_c='d\'\\' e=f;`, "a required;", `a required "b c"="\`, "a;b",
		`a required b="é\é";`, ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		class, options, err := config.ParseJAAS(text)
		if err != nil && len(text) > 20 && strings.Contains(err.Error(), text) {
			t.Errorf("the error repeats the text: %v", err)
		}
		if err != nil || strings.ContainsAny(class, "\r\n") {
			return
		}
		again := `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(class) + `" required`
		for name, value := range options {
			quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`)
			again += ` "` + quote.Replace(name) + `"="` + quote.Replace(value) + `"`
		}
		other, same, err := config.ParseJAAS(again + ";")
		if err != nil || other != class || fmt.Sprint(same) != fmt.Sprint(options) {
			t.Errorf("%q: %q, %q, %v; want %q, %q", again, other, same, err, class, options)
		}
	})
}
