package config

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// A per-listener setting has no effect if the listener name is misspelt: listener.name.CLIENT.ssl.client.auth in
// upper case, or sasl.ssl for SASL_SSL from an environment variable with a single underscore. Kafka ignores such
// settings too, and many Compose files contain one. Holdfast therefore rejects the setting only if ignoring it
// would admit more clients, or admit them under another principal.

// intendedSetting is the listener, SASL mechanism and setting that a misspelt per-listener key was meant to
// configure.
type intendedSetting struct {
	on        Listener
	mechanism string // Empty means all mechanisms of the listener.
	setting   string
}

// key returns the correctly spelt key of the setting.
func (m intendedSetting) key() string {
	words := slices.DeleteFunc([]string{m.on.Name, m.mechanism, m.setting}, func(word string) bool { return word == "" })
	return listenerPrefix + strings.ToLower(strings.Join(words, "."))
}

// intendedBy returns the per-listener setting that `key` was probably meant to be. It first looks for a listener
// whose name differs only in case, and then also treats "_", "-" and "." as equal.
func intendedBy(key string, listeners []Listener) (intendedSetting, bool) {
	_, k, ok := parseListenerKey(key)
	if isListenerLimitKey(key) {
		k, ok = Key{Name: "max.connections"}, true
	}
	if !ok {
		return intendedSetting{}, false
	}
	for _, loosely := range []*strings.Replacer{strings.NewReplacer(), strings.NewReplacer("_", ".", "-", ".")} {
		for _, on := range listeners {
			for _, mechanism := range append([]string{""}, kafka.Mechanisms()...) {
				if m := (intendedSetting{on, mechanism, k.Name}); strings.EqualFold(loosely.Replace(m.key()), loosely.Replace(key)) {
					return m, true
				}
			}
		}
	}
	return intendedSetting{}, false
}

// misspeltForListeners returns an error for each misspelt per-listener setting that, if ignored, would admit more
// clients than the operator intended.
func (b *Broker) misspeltForListeners(origins map[string]string) (refused []*ValueError) {
	static := b.layers.static
	for _, key := range slices.Sorted(maps.Keys(static)) {
		m, ok := intendedBy(key, b.Listeners)
		if !ok {
			continue
		}
		if _, set := static[m.key()]; !set && m.admitsMore(b, strings.TrimSpace(static[key])) {
			refused = append(refused, &ValueError{Key: key, Cause: fmt.Sprintf(
				"written like this it would have no effect on listener %s; write %s", m.on.Name, spelledAs(origins[key], m.key()))})
		}
	}
	return refused
}

// admitsMore reports whether the listener, as configured, admits a client that the intended `value` would reject or
// would map to another principal.
func (m intendedSetting) admitsMore(b *Broker, value string) bool {
	switch {
	case m.setting == "max.connections":
		return isZero(value)
	case m.setting == principalKey:
		return !isBuiltInClass(value, "DefaultKafkaPrincipalBuilder")
	case strings.HasPrefix(m.setting, "ssl."):
		has, _ := b.layers.forListener(m.on.Name, m.setting)
		return m.on.TLS != nil && tlsAdmitsMore(m.on.TLS, m.setting, has, value)
	}
	return slices.ContainsFunc(b.logins[m.on.Name].Mechanisms, func(mechanism string) bool {
		_, has := b.layers.forMechanism(m.on.Name, mechanism, m.setting)
		return (m.mechanism == "" || m.mechanism == mechanism) && loginAdmitsMore(mechanism, m.setting, strings.TrimSpace(has), value)
	})
}

func tlsAdmitsMore(t *TLS, setting, has, value string) bool {
	switch setting {
	case "ssl.client.auth":
		// An unknown value gets index -1, and so counts as the strictest.
		strictest := []ClientAuth{ClientAuthRequired, ClientAuthRequested, ClientAuthNone}
		return slices.Index(strictest, ClientAuth(strings.ToLower(value))) < slices.Index(strictest, t.ClientAuth)
	case "ssl.enabled.protocols", "ssl.cipher.suites":
		return !isWithin(splitList(strings.ToUpper(has)), splitList(strings.ToUpper(value)))
	case "ssl.principal.mapping.rules", "ssl.truststore.location", "ssl.truststore.certificates":
		return t.ClientAuth != ClientAuthNone && has != value
	}
	return false
}

func loginAdmitsMore(mechanism, setting, has, value string) bool {
	switch setting {
	case "sasl.enabled.mechanisms":
		return !slices.Contains(splitList(strings.ToUpper(value)), mechanism)
	case "connections.max.reauth.ms": // 0 means that sessions never expire.
		is, _ := strconv.ParseInt(has, 10, 64) // The current value was validated when the listener was built.
		wanted, err := strconv.ParseInt(value, 10, 64)
		return err != nil || wanted > 0 && (is <= 0 || is > wanted)
	case "sasl.server.callback.handler.class":
		return !isBuiltInClass(value, handlers[mechanism])
	case kerberosServiceKey, KerberosRulesKey:
		return mechanism == kafka.GSSAPI && has != "" && has != value
	case validatorKey:
		return mechanism == kafka.OAuthBearer && !isBuiltInClass(value, "DefaultJwtValidator", "BrokerJwtValidator")
	case "sasl.oauthbearer.expected.audience":
		return mechanism == kafka.OAuthBearer && !isWithin(splitList(has), splitList(value))
	case "sasl.oauthbearer.jwks.endpoint.url", "sasl.oauthbearer.expected.issuer", "sasl.oauthbearer.sub.claim.name":
		return mechanism == kafka.OAuthBearer && has != value
	}
	return false
}

// isWithin reports whether everything that `list` allows is also allowed by `other`. An empty list allows
// everything.
func isWithin(list, other []string) bool {
	return len(other) == 0 || len(list) > 0 && !slices.ContainsFunc(list, func(item string) bool { return !slices.Contains(other, item) })
}
