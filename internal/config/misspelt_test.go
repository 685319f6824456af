package config

import (
	"slices"
	"strings"
	"testing"
)

func TestMisspelt_RefusedOnlyWhereMoreWouldGetIn(t *testing.T) {
	const base = "listeners=CLIENT://127.0.0.1:9092,SASL_SSL://127.0.0.1:9093\n" +
		"listener.security.protocol.map=CLIENT:SSL,SASL_SSL:SASL_SSL\n" +
		"ssl.keystore.location=/k\nssl.truststore.location=/t\nsasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512\n"
	const client, sasl, asks = "listener.name.CLIENT.", "listener.name.sasl.ssl.", " ssl.client.auth=required"
	for lines, refused := range map[string]bool{
		sasl + "sasl.enabled.mechanisms=scram-sha-512,SCRAM-SHA-256":       false,
		sasl + "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512,PLAIN": false,
		sasl + "sasl.enabled.mechanisms=SCRAM-SHA-512":                     true,
		client + "ssl.client.auth=required" + asks:                         false,
		client + "ssl.client.auth=none":                                    false,
		client + "ssl.client.auth=requested":                               true,
		client + "ssl.client.auth=required ssl.client.auth=requested":      true,
		// the unprefixed ssl.client.auth does not apply to SASL listeners
		sasl + "ssl.client.auth=required" + asks:                                  true,
		client + "ssl.truststore.location=/t" + asks:                              false,
		client + "ssl.truststore.location=/other":                                 false,
		client + "ssl.truststore.location=/other" + asks:                          true,
		client + "ssl.enabled.protocols=TLSv1.3":                                  true,
		client + "ssl.enabled.protocols=TLSv1.3,TLSv1.2,TLSv1.1":                  false,
		client + "ssl.cipher.suites=TLS_AES_256_GCM_SHA384":                       true,
		client + "max.connections=0":                                              true,
		client + "max.connections=5":                                              false,
		client + "principal.builder.class=DefaultKafkaPrincipalBuilder":           false,
		sasl + "connections.max.reauth.ms=0":                                      false,
		sasl + "connections.max.reauth.ms=9":                                      true,
		sasl + "connections.max.reauth.ms=9 connections.max.reauth.ms=8":          false,
		sasl + "connections.max.reauth.ms=9 connections.max.reauth.ms=10":         true,
		sasl + "scram.sha.512.sasl.server.callback.handler.class=x.Y":             true,
		sasl + "plain.sasl.server.callback.handler.class=x.Y":                     false, // PLAIN is not enabled
		sasl + "sasl.oauthbearer.expected.issuer=i":                               false,
		sasl + "sasl.server.callback.handler.class=ScramServerCallbackHandler":    false,
		"listener.name.sasl_ssl.scram.sha.512.connections.max.reauth.ms=9":        true,
		"listener.name.sasl_ssl.scram-sha-512.connections.max.reauth.ms=9" + asks: false,
	} {
		key, _, _ := strings.Cut(lines, "=")
		want := VerdictIgnored
		if refused {
			want = VerdictRefused
		} else if strings.Contains(key, "scram-sha") {
			want = VerdictAccepted
		}
		found := Check(parsed(t, base+strings.ReplaceAll(lines, " ", "\n")))
		if at := slices.IndexFunc(found, func(f Finding) bool { return f.Key == key }); found[at].Verdict != want {
			t.Errorf("%s: %+v, want %s", lines, found[at], want)
		}
	}
}

func TestMisspelt_AdviceForAVariableWorks(t *testing.T) {
	env := []string{"KAFKA_LISTENERS=SASL_PLAINTEXT://127.0.0.1:9092", "KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256,SCRAM-SHA-512"}
	const wrong = "KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_SCRAM_SHA_512_CONNECTIONS_MAX_REAUTH_MS"
	const right = "KAFKA_CFG_LISTENER_NAME_SASL__PLAINTEXT_SCRAM___SHA___512_CONNECTIONS_MAX_REAUTH_MS"
	if _, _, err := Load(Sources{Env: append(env, wrong+"=9")}); err == nil || !strings.HasSuffix(err.Error(), right) {
		t.Errorf("the advice: %v", err)
	}
	b, _, err := Load(Sources{Env: append(env, right+"=9")})
	if err != nil || b.Login("SASL_PLAINTEXT").Lifetimes["SCRAM-SHA-512"] == 0 {
		t.Errorf("as advised: %v", err)
	}
}
