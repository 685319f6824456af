package config

import (
	"strings"

	"holdfast/internal/protocol/kafka"
)

// TruststoreOf is whom the options of an OAuthBearerLoginModule trust to be the identity provider.
func TruststoreOf(options map[string]string) Truststore {
	return Truststore{Location: options["ssl.truststore.location"], Password: options["ssl.truststore.password"],
		Certificates: options["ssl.truststore.certificates"]}
}

// providerAuthorities are those in the JAAS line of a listener's OAUTHBEARER.
func (l layers) providerAuthorities(on Listener) Truststore {
	name, text := l.forMechanism(on.Name, kafka.OAuthBearer, "sasl.jaas.config")
	m, err := parseJAAS(text)
	if err != nil || !strings.HasSuffix(name, "oauthbearer.sasl.jaas.config") { // passwords has refused a malformed one
		return Truststore{}
	}
	return TruststoreOf(m.options)
}

// isSetFor reports whether somebody has given a setting a value, for a listener or for all.
func (l layers) isSetFor(listener, setting string) bool {
	_, name := l.forListener(listener, setting)
	_, set := l.static[name]
	return set
}
