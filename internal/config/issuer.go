package config

import (
	"strings"

	"holdfast/internal/protocol/kafka"
)

// TruststoreOf returns the truststore that the options of an OAuthBearerLoginModule configure for verifying the
// identity provider's certificate.
func TruststoreOf(options map[string]string) Truststore {
	return Truststore{Location: options["ssl.truststore.location"], Password: options["ssl.truststore.password"],
		Certificates: options["ssl.truststore.certificates"]}
}

// issuerTruststore returns the truststore for the identity provider, as configured in the listener's
// sasl.jaas.config for OAUTHBEARER.
func (l layers) issuerTruststore(on Listener) Truststore {
	name, text := l.forMechanism(on.Name, kafka.OAuthBearer, "sasl.jaas.config")
	m, err := parseJAAS(text)
	// layers.passwords has already rejected a malformed JAAS line.
	if err != nil || !strings.HasSuffix(name, "oauthbearer.sasl.jaas.config") {
		return Truststore{}
	}
	return TruststoreOf(m.options)
}

// isSetFor reports whether a setting is configured explicitly, either for the listener or for all listeners.
func (l layers) isSetFor(listener, setting string) bool {
	_, name := l.forListener(listener, setting)
	_, set := l.static[name]
	return set
}
