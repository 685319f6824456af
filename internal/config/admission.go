package config

import (
	"slices"
	"strconv"
	"strings"
)

// Some Kafka settings that Holdfast does not implement decide which clients may connect, or under which principal.
// Ignoring such a setting would admit clients that the operator meant to keep out, so the setting is accepted only
// with a value that matches what Holdfast does anyway.

const (
	securityPackage  = "org.apache.kafka.common.security."
	principalKey     = "principal.builder.class"
	validatorKey     = "sasl.oauthbearer.jwt.validator.class"
	trustKey         = "ssl.trustmanager.algorithm"
	defaultClassOnly = "Kafka's default does what happens here anyway, and another class is refused"
)

// isBuiltInClass reports whether the Java class name is empty or is one of the Kafka classes in `names`. A class of
// the same name in a package outside Kafka's security package does not count, because such a class may do anything.
func isBuiltInClass(class string, names ...string) bool {
	class = strings.TrimSpace(class)
	ours := strings.HasPrefix(class, securityPackage) || !strings.Contains(class, ".")
	return class == "" || ours && slices.Contains(names, className(class))
}

// checkAdmission returns an error for each setting that would restrict or rename clients in Kafka but that Holdfast
// cannot apply.
func (b *Broker) checkAdmission(origins map[string]string) (refused []*ValueError) {
	l := b.layers
	refuse := func(key, cause string) {
		if !slices.ContainsFunc(refused, func(e *ValueError) bool { return e.Key == key }) {
			refused = append(refused, &ValueError{Key: key, Value: clip(l.static[key]), Cause: cause})
		}
	}
	for _, on := range b.Listeners {
		if class, key := l.forListener(on.Name, principalKey); !isBuiltInClass(class, "DefaultKafkaPrincipalBuilder") {
			refuse(key, "classes of Java cannot be loaded, and without this one clients would have other names than the ACLs expect; "+
				"remove it, and use ssl.principal.mapping.rules or sasl.oauthbearer.sub.claim.name")
		}
		key, class := l.forMechanism(on.Name, "OAUTHBEARER", validatorKey)
		if b.logins[on.Name].Tokens.Keys != "" && !isBuiltInClass(class, "DefaultJwtValidator", "BrokerJwtValidator") {
			refuse(key, "classes of Java cannot be loaded, and without this one tokens would be accepted that it refuses; remove it "+
				"to accept every token with the right signature, issuer and audience")
		}
		algorithm, key := l.forListener(on.Name, trustKey)
		standard := slices.Contains([]string{"", "PKIX", "SUNPKIX", "SUNX509", "X509", "X.509"}, strings.ToUpper(algorithm))
		if on.TLS != nil && on.TLS.ClientAuth != ClientAuthNone && !standard {
			refuse(key, "certificates of clients are verified by PKIX only; remove it to accept every one that the truststore vouches for")
		}
		key = listenerPrefix + strings.ToLower(on.Name) + ".max.connections"
		if isZero(l.static[key]) {
			refuse(key, "a limit for one listener has no effect, so it would be open; remove the listener from listeners instead")
		}
	}
	if err := CheckAddressLimits(l.static[AddressLimitsKey]); err != nil {
		refuse(AddressLimitsKey, err.Error())
	}
	if err := b.CheckAdmitsClients(); err != nil {
		refuse(err.Key, err.Cause)
	}
	return append(refused, b.misspeltForListeners(origins)...)
}

func isZero(text string) bool {
	n, err := strconv.Atoi(strings.TrimSpace(text))
	return err == nil && n == 0
}

func isListenerLimitKey(key string) bool {
	return strings.HasPrefix(key, listenerPrefix) && strings.HasSuffix(key, ".max.connections")
}
