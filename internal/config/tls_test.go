package config_test

import (
	"crypto/tls"
	"errors"
	"strings"
	"testing"

	"holdfast/internal/config"
)

const pair = "ssl.keystore.location=/broker.pem"

func TestTLS_ForEachListener(t *testing.T) {
	b, _ := load(t, config.Sources{File: set("listeners=PLAINTEXT://:1,SSL://:2,IN.SIDE://:3",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,IN.SIDE:SSL",
		pair, "ssl.keystore.password=a", "listener.name.in.side.ssl.keystore.location=/inside.p12",
		"listener.name.in.side.ssl.client.auth=required",
		"ssl.truststore.location=/ca.pem",
		"ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_128_CBC_SHA"), Hostname: "h"})
	if b.Listeners[0].TLS != nil {
		t.Error("a listener in the clear has a certificate")
	}
	out, in := b.Listeners[1].TLS, b.Listeners[2].TLS
	if out.Keystore.Location != "/broker.pem" || out.ClientAuth != config.ClientAuthNone || out.Keystore.Password != "a" {
		t.Errorf("%+v", out)
	}
	if in.Keystore.Location != "/inside.p12" || in.ClientAuth != config.ClientAuthRequired || in.Keystore.Password != "a" {
		t.Errorf("%+v", in)
	}
	if out.MinVersion != tls.VersionTLS12 || out.MaxVersion != tls.VersionTLS12 || len(out.CipherSuites) != 1 {
		t.Errorf("suites of TLS 1.2 allow versions %x to %x with %x", out.MinVersion, out.MaxVersion, out.CipherSuites)
	}
}

func TestTLS_RefusedInPlainWords(t *testing.T) {
	for _, tc := range []struct {
		file []string
		want string
	}{
		{nil, "ssl.keystore.location: listener SSL encrypts, and needs a private key"},
		{[]string{"ssl.keystore.key=x"}, "ssl.keystore.certificate.chain: the certificate of ssl.keystore.key is missing"},
		{[]string{pair, "ssl.keystore.key=x"}, "ssl.keystore.key: ssl.keystore.location names a private key as well"},
		{[]string{pair, "ssl.client.auth=required"}, "ssl.truststore.location: name a file with the authorities"},
		{[]string{pair, "ssl.client.auth=yes"}, "expected one of required, requested, none"},
		{[]string{pair, "listener.name.ssl.ssl.client.auth=yes"}, "listener.name.ssl.ssl.client.auth=yes: expected one of"},
		{[]string{pair, "ssl.enabled.protocols=TLSv1.1"}, "expected TLSv1.3, TLSv1.2, or both"},
		{[]string{pair, "ssl.cipher.suites=TLS_RSA_WITH_AES_128_CBC_SHA"}, "none of these suites can be used"},
		{[]string{pair, "ssl.principal.mapping.rules=RULE:x"}, "expected DEFAULT or RULE:"},
		{[]string{pair, "ssl.engine.factory.class=a.B"}, "Java classes cannot be loaded"},
	} {
		_, _, err := config.Load(config.Sources{File: set(append(tc.file, "listeners=SSL://127.0.0.1:1")...)})
		if refused, ok := errors.AsType[*config.ValueError](err); !ok || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%v: %v, %v; want %q", tc.file, refused, err, tc.want)
		}
	}
}

func TestTLS_WarnsOfAListenerThatThereIsNot(t *testing.T) {
	_, warnings := load(t, config.Sources{File: set("listeners=PLAINTEXT://127.0.0.1:1", "listener.name.plain.ssl.client.auth=required")})
	if len(warnings) != 1 || !strings.Contains(warnings[0].Text, "listeners names none that is called plain") {
		t.Errorf("%v", warnings)
	}
}

// An invalid TLS or SASL setting prevents startup only if a listener uses it. On a PLAINTEXT broker it only causes
// a warning.
func TestSecurity_RefusedOnlyWhereItIsRead(t *testing.T) {
	for _, tc := range []struct{ setting, protocol, want string }{
		{"ssl.client.auth=", "SSL", "expected one of required, requested, none"},
		{"ssl.keystore.type=BCFKS", "SSL", "expected PEM, PKCS12 or JKS"},
		{"ssl.enabled.protocols=TLSv1.1", "SASL_SSL", "expected TLSv1.3, TLSv1.2, or both"},
		{"ssl.principal.mapping.rules=RULE:x", "SSL", "expected DEFAULT or RULE:"},
		{"ssl.engine.factory.class=a.B", "SSL", "Java classes cannot be loaded"},
		{"listener.name.x.ssl.client.auth=yes", "SSL", "expected one of required, requested, none"},
		{"listener.name.x.ssl.truststore.type=BCFKS", "SASL_SSL", "expected PEM, PKCS12 or JKS"},
		{"sasl.enabled.mechanisms=NTLM", "SASL_SSL", "unknown mechanism"},
		{"sasl.plain.without.encryption=maybe", "SASL_SSL", "expected true or false"},
		{"connections.max.reauth.ms=1h", "SASL_SSL", "expected a whole number"},
		{"listener.name.x.sasl.server.max.receive.size=", "SASL_SSL", "expected a whole number"},
		{"listener.name.x.plain.sasl.jaas.config=com.example.Ldap required;", "SASL_SSL", "cannot be loaded"},
	} {
		key, _, _ := strings.Cut(tc.setting, "=")
		file := func(protocol string) []config.Setting {
			list := []string{"listeners=X://127.0.0.1:1,C://127.0.0.1:2", "controller.listener.names=C", tc.setting,
				"listener.security.protocol.map=C:SASL_SSL,X:" + protocol}
			if protocol != "PLAINTEXT" {
				list = append(list, pair)
			}
			if strings.Contains(key, "jaas") {
				list = append(list, "sasl.enabled.mechanisms=PLAIN")
			}
			return set(list...)
		}
		_, warnings, err := config.Load(config.Sources{File: file("PLAINTEXT")})
		if err != nil || len(warnings) == 0 || warnings[0].Key != key || !strings.HasPrefix(warnings[0].Text, config.WithoutEffect) {
			t.Errorf("%s on an open broker: %v, %v", tc.setting, warnings, err)
		}
		if f := config.Check(file("PLAINTEXT"))[2]; f.Verdict != config.VerdictIgnored || f.Text == "" {
			t.Errorf("%s on an open broker is called %+v", tc.setting, f)
		}
		_, _, err = config.Load(config.Sources{File: file(tc.protocol)})
		if err == nil || !strings.Contains(err.Error(), key) || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s on a listener with %s: %v; want %q", tc.setting, tc.protocol, err, tc.want)
		}
	}
}
