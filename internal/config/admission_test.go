package config

import (
	"slices"
	"strings"
	"testing"
)

// An unsupported setting that would affect who gets access prevents startup, and `config check` names it. Kafka's
// default values are accepted.
func TestAdmission_ObeyedOrRefused(t *testing.T) {
	const base = "listeners=CLIENT://127.0.0.1:9092,SASL_SSL://127.0.0.1:9093\n" +
		"listener.security.protocol.map=CLIENT:SSL,SASL_SSL:SASL_SSL\n" +
		"ssl.keystore.location=/k\nssl.truststore.location=/t\nssl.client.auth=required\nsasl.enabled.mechanisms=OAUTHBEARER,PLAIN\n" +
		"sasl.oauthbearer.jwks.endpoint.url=file:///j\nsasl.oauthbearer.expected.audience=a\nsasl.oauthbearer.expected.issuer=i\n"
	const bearer, plain = "listener.name.sasl_ssl.oauthbearer.", "listener.name.sasl_ssl.plain."
	for _, line := range []string{
		"principal.builder.class=org.example.Uri",
		"principal.builder.class=org.example.DefaultKafkaPrincipalBuilder",
		"listener.name.client.principal.builder.class=org.example.Uri",
		"listener.name.CLIENT.principal.builder.class=org.example.Uri",
		"sasl.oauthbearer.jwt.validator.class=org.example.Strict",
		bearer + "sasl.oauthbearer.jwt.validator.class=org.example.Strict",
		bearer + "sasl.server.callback.handler.class=org.example.OAuthBearerValidatorCallbackHandler",
		bearer + `sasl.jaas.config=OAuthBearerLoginModule required unsecuredValidatorRequiredScope="kafka";`,
		plain + "sasl.jaas.config=org.example.PlainLoginModule required;",
		"ssl.trustmanager.algorithm=Spiffe",
		"max.connections.per.ip.overrides=a.example:0,10.0.0.7:5",
		"listener.name.client.max.connections=0",
		"listener.name.SASL_SSL.ssl.client.auth=required",
		"listener.name.sasl.ssl.ssl.client.auth=required",
		"listener.name.sasl_ssl.OAUTHBEARER.sasl.oauthbearer.expected.audience=b",
		"super.users=bob", "super.users=User:a;Group:b", "super.users=user:a", "super.users=User:a, User:b",
	} {
		key, _, _ := strings.Cut(line, "=")
		found := Check(parsed(t, base+line))
		if !slices.ContainsFunc(found, func(f Finding) bool { return f.Key == key && f.Verdict == VerdictRefused }) {
			t.Errorf("%s is not refused", line)
		}
	}
	for _, line := range []string{
		"principal.builder.class=" + securityPackage + "authenticator.DefaultKafkaPrincipalBuilder",
		"listener.name.gone.principal.builder.class=org.example.Uri",
		bearer + "sasl.oauthbearer.jwt.validator.class=" + securityPackage + "oauthbearer.BrokerJwtValidator",
		plain + "sasl.server.callback.handler.class=" + securityPackage + "plain.internals.PlainServerCallbackHandler",
		"ssl.engine.factory.class=" + securityPackage + "ssl.DefaultSslEngineFactory",
		"ssl.trustmanager.algorithm=SunX509",
		"max.connections.per.ip.overrides=a.example:5,10.0.0.7:100",
		"listener.name.client.max.connections=100",
		"listener.name.sasl_ssl.ssl.client.auth=required",
		"super.users=User:a; User:CN=b,O=c;",
	} {
		if _, _, err := Load(Sources{File: parsed(t, base+line)}); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}
