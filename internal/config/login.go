package config

import (
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// Login holds the SASL authentication settings of one listener.
type Login struct {
	Mechanisms []string // the names of the enabled SASL mechanisms
	// Lifetimes holds connections.max.reauth.ms by mechanism. 0 means that a session lasts as long as the
	// connection.
	Lifetimes map[string]time.Duration
	// Passwords holds the PLAIN users from the JAAS configuration, who are accepted in addition to the users stored
	// in the cluster.
	Passwords    Passwords
	MessageMax   int // MessageMax is the maximum size in bytes of a message before authentication.
	FailureDelay time.Duration
	Tokens       Tokens
	Kerberos     *Kerberos // Kerberos is nil unless GSSAPI is enabled.
}

// Tokens holds the settings that decide which OAUTHBEARER tokens are accepted.
type Tokens struct {
	Keys        string // URL of a JSON Web Key Set
	Audiences   []string
	Issuer      string
	UserClaim   string
	GroupsClaim string // GroupsClaim is empty if the listener reads no groups from tokens.
	Skew        time.Duration
	Refresh     time.Duration
	// GroupsOptional is true if a token without the claim GroupsClaim means that the user is in no group.
	GroupsOptional bool
	// Truststore holds the CAs for verifying the server of the JSON Web Key Set. The zero value selects the
	// system's CAs.
	Truststore Truststore
}

// Passwords maps user names to passwords. Formatting the map with fmt does not reveal the passwords.
type Passwords map[string]string

// String returns only the number of users, so that passwords are never printed.
func (p Passwords) String() string {
	return fmt.Sprintf("(passwords of %s)", units.Plural(len(p), "user"))
}

// GoString returns only the number of users, so that %#v does not reveal passwords.
func (p Passwords) GoString() string { return p.String() }

// handlers maps each SASL mechanism to Kafka's standard callback handler class. These classes are accepted in the
// configuration because they add nothing to the mechanism.
var handlers = map[string]string{kafka.Plain: "PlainServerCallbackHandler", kafka.ScramSHA256: "ScramServerCallbackHandler",
	kafka.ScramSHA512: "ScramServerCallbackHandler", kafka.OAuthBearer: "OAuthBearerValidatorCallbackHandler",
	kafka.GSSAPI: "SaslServerCallbackHandler"}

// cutMechanism splits a trailing SASL mechanism off a dotted name such as listener.name.internal.plain. If there is
// none, it returns the whole name and "".
func cutMechanism(name string) (rest, mechanism string) {
	if i := strings.LastIndexByte(name, '.'); i >= 0 && isMechanism(name[i+1:]) {
		return name[:i], name[i+1:]
	}
	return name, ""
}

// mechanismKey returns the definition of SETTING for a name of the form MECHANISM.SETTING, which applies to that
// SASL mechanism on all listeners.
func mechanismKey(name string) (k Key, ok bool) {
	mechanism, rest, _ := strings.Cut(name, ".")
	if !isMechanism(mechanism) {
		return Key{}, false
	}
	k, ok = brokerIndex.find(rest)
	return k, ok && k.PerListener
}

// isBrokerClientJAAS reports whether `name` is a sasl.jaas.config key without a mechanism prefix. Such a key
// configures the broker as a SASL client, which a Holdfast broker never is, so the key has no effect.
func isBrokerClientJAAS(name string) bool {
	rest, ok := strings.CutSuffix(name, "sasl.jaas.config")
	_, mechanism := cutMechanism("." + strings.TrimSuffix(rest, "."))
	return ok && mechanism == ""
}

// forMechanism returns the key and the value of the most specific variant of a setting for the listener and the
// SASL mechanism. Pass an empty mechanism for settings that do not depend on the mechanism.
func (l layers) forMechanism(listener, mechanism, setting string) (name, text string) {
	if mechanism != "" {
		of := strings.ToLower(mechanism) + "."
		for _, name := range []string{listenerPrefix + strings.ToLower(listener) + "." + of + setting,
			listenerPrefix + strings.ToLower(listener) + "." + setting, of + setting} {
			if text, ok := l.static[name]; ok {
				return name, text
			}
		}
	}
	text, name = l.forListener(listener, setting)
	return name, text
}

// valueFor looks up a setting as forMechanism does, and parses the value according to the setting's type.
func (l layers) valueFor(listener, mechanism, setting string) (Value, *ValueError) {
	name, text := l.forMechanism(listener, mechanism, setting)
	k, _ := brokerIndex.find(setting)
	if k.Name = name; text == "" && k.NoDefault {
		return Value{}, nil
	}
	v, err := k.Parse(text)
	if err != nil {
		return v, err.(*ValueError)
	}
	return v, nil
}

func isMechanism(word string) bool {
	return slices.ContainsFunc(kafka.Mechanisms(), func(m string) bool { return strings.EqualFold(m, word) })
}

// Login returns the SASL settings of the named listener, or the zero Login if the listener does not use SASL.
func (b *Broker) Login(listener string) Login { return b.logins[listener] }

// fillLogins parses the SASL settings of every SASL listener into b.
func (b *Broker) fillLogins() []*ValueError {
	b.logins = make(map[string]Login)
	for _, l := range b.Listeners {
		if !l.Login() {
			continue
		}
		login, refused := b.layers.login(l)
		if refused != nil {
			return []*ValueError{refused}
		}
		b.logins[l.Name] = login
	}
	return nil
}

// login parses and validates the SASL settings of the listener `on`.
func (l layers) login(on Listener) (Login, *ValueError) {
	var refused *ValueError
	value := func(mechanism, setting string) Value {
		v, err := l.valueFor(on.Name, mechanism, setting)
		if refused == nil {
			refused = err
		}
		return v
	}
	login := Login{Lifetimes: map[string]time.Duration{},
		MessageMax:   int(min(max(value("", "sasl.server.max.receive.size").Int, 4<<10), loginMessageMax)),
		FailureDelay: millis(min(max(value("", "connection.failed.authentication.delay.ms").Int, 0), failureDelayMax))}
	for _, m := range value("", "sasl.enabled.mechanisms").List {
		m = strings.ToUpper(m)
		if err := l.checkMechanism(on, m); err != nil {
			return login, err
		}
		login.Mechanisms = append(login.Mechanisms, m)
		login.Lifetimes[m] = millis(max(value(m, "connections.max.reauth.ms").Int, 0))
		passwords, err := l.passwords(on, m)
		if err != nil {
			return login, err
		}
		if m == kafka.Plain {
			login.Passwords = passwords
		}
		// Default to the largest message size, because a token or a ticket may list thousands of groups.
		if (m == kafka.OAuthBearer || m == kafka.GSSAPI) && !l.isSetFor(on.Name, "sasl.server.max.receive.size") {
			login.MessageMax = loginMessageMax
		}
		if m == kafka.GSSAPI {
			if login.Kerberos, err = l.kerberos(on); err != nil {
				return login, err
			}
		}
		if m == kafka.OAuthBearer {
			login.Tokens = Tokens{Keys: value(m, "sasl.oauthbearer.jwks.endpoint.url").Text,
				Audiences: value(m, "sasl.oauthbearer.expected.audience").List,
				Issuer:    value(m, "sasl.oauthbearer.expected.issuer").Text, UserClaim: value(m, "sasl.oauthbearer.sub.claim.name").Text,
				Skew:    time.Duration(min(max(value(m, "sasl.oauthbearer.clock.skew.seconds").Int, 0), tokenSkewMax)) * time.Second,
				Refresh: max(millis(value(m, "sasl.oauthbearer.jwks.endpoint.refresh.ms").Int), time.Minute)}
			login.Tokens.GroupsClaim, login.Tokens.GroupsOptional = value(m, GroupsClaimKey).Text, value(m, GroupsOptionalKey).Bool
			login.Tokens.Truststore = l.issuerTruststore(on)
			if err := login.Tokens.check(); err != nil {
				return login, err
			}
		}
	}
	if len(login.Mechanisms) == 0 && refused == nil {
		refused = &ValueError{Key: "sasl.enabled.mechanisms", Cause: "nobody could log in on listener " + on.Name +
			"; name at least one of " + strings.Join(kafka.Mechanisms(), ", ")}
	}
	return login, refused
}

// checkMechanism returns an error if the SASL mechanism is unsupported, has a custom callback handler class, or
// would send passwords unencrypted without the operator's explicit consent.
func (l layers) checkMechanism(on Listener, mechanism string) *ValueError {
	name, text := l.forMechanism(on.Name, "", "sasl.enabled.mechanisms")
	refuse := func(cause string) *ValueError { return &ValueError{Key: name, Value: clip(text), Cause: cause} }
	if !slices.Contains(kafka.Mechanisms(), mechanism) {
		return refuse(fmt.Sprintf("unknown mechanism %q; expected %s", clip(mechanism), strings.Join(kafka.Mechanisms(), ", ")))
	}
	accepted, err := l.valueFor(on.Name, mechanism, plainWithoutTLSKey)
	if err != nil {
		return err
	}
	if mechanism == kafka.Plain && on.TLS == nil && !accepted.Bool {
		return refuse(fmt.Sprintf("listener %s is not encrypted, and PLAIN would show the passwords to everybody on the network: use "+
			"SASL_SSL or SCRAM, or accept it with sasl.plain.without.encryption=true", on.Name))
	}
	name, text = l.forMechanism(on.Name, mechanism, "sasl.server.callback.handler.class")
	if !isBuiltInClass(text, handlers[mechanism]) {
		return &ValueError{Key: name, Value: clip(text), Cause: "classes of Java cannot be loaded; remove the setting, and create the " +
			"users with `holdfast user create`"}
	}
	return nil
}

func className(text string) string {
	return text[strings.LastIndexByte(text, '.')+1:]
}

// modules maps each SASL mechanism to Kafka's standard login module class. These classes are accepted in the
// configuration because they add nothing to the mechanism.
var modules = map[string]string{kafka.Plain: "PlainLoginModule", kafka.ScramSHA256: "ScramLoginModule",
	kafka.ScramSHA512: "ScramLoginModule", kafka.OAuthBearer: "OAuthBearerLoginModule", kafka.GSSAPI: kerberosModule}

// isFor reports whether m is the standard login module of the mechanism.
func (m loginModule) isFor(mechanism string) bool {
	return m.class != "" && (m.class == modules[mechanism] || isBuiltInClass(m.class, className(modules[mechanism])))
}

// passwords returns the users and passwords in the listener's sasl.jaas.config for the mechanism. A key without a
// mechanism prefix is ignored, because it configures the broker as a SASL client, which a Holdfast broker never is.
func (l layers) passwords(on Listener, mechanism string) (Passwords, *ValueError) {
	name, text := l.forMechanism(on.Name, mechanism, "sasl.jaas.config")
	if text == "" || !strings.HasSuffix(strings.TrimSuffix(name, ".sasl.jaas.config"), strings.ToLower(mechanism)) {
		return nil, nil
	}
	m, err := parseJAAS(text)
	if err != nil {
		return nil, &ValueError{Key: name, Cause: err.Error()}
	}
	if !m.isFor(mechanism) {
		return nil, &ValueError{Key: name, Cause: fmt.Sprintf("login module %q cannot be loaded; for %s only %s is known",
			clip(m.class), mechanism, modules[mechanism])}
	}
	if _, handler := l.forMechanism(on.Name, mechanism, "sasl.server.callback.handler.class"); handler == "" {
		if m.options["unsecuredValidatorRequiredScope"] != "" {
			return nil, &ValueError{Key: name,
				Cause: "the scope of a token is not read; remove unsecuredValidatorRequiredScope to accept that"}
		}
	}
	passwords := Passwords{}
	for option, value := range m.options {
		if user, ok := strings.CutPrefix(option, "user_"); ok && user != "" {
			passwords[user] = value
		}
	}
	return passwords, nil
}

// check returns an error if the OAUTHBEARER settings lack a safe URL for the signing keys, an expected audience or
// an expected issuer. Without these, tokens could not be verified, or tokens for other services would be accepted.
func (t Tokens) check() *ValueError {
	const prefix = "sasl.oauthbearer."
	switch {
	case t.Keys == "":
		return &ValueError{Key: prefix + "jwks.endpoint.url",
			Cause: "OAUTHBEARER needs it: an https or file URL of the keys that sign the tokens"}
	case len(t.Audiences) == 0:
		return &ValueError{Key: prefix + "expected.audience",
			Cause: "OAUTHBEARER needs it: otherwise tokens for any other service would be accepted; for tokens " +
				"without aud, name their client_id"}
	case t.Issuer == "":
		return &ValueError{Key: prefix + "expected.issuer",
			Cause: "OAUTHBEARER needs it: otherwise tokens of anybody whose key is in the set would be accepted"}
	}
	u, err := url.Parse(t.Keys)
	loopback := err == nil && (Endpoint{Host: u.Hostname()}).Loopback()
	switch {
	case err == nil && u.User != nil:
		return &ValueError{Key: prefix + "jwks.endpoint.url", Cause: "a user and a password in the URL are not supported"}
	case err == nil && u.Scheme == "file" && u.Host == "" && path.IsAbs(u.Path):
	case err == nil && (u.Scheme == "https" || u.Scheme == "http" && loopback) && u.Host != "":
	default:
		return &ValueError{Key: prefix + "jwks.endpoint.url", Value: clip(t.Keys),
			Cause: "expected https://HOST/PATH or file:///PATH; http is accepted for this machine only, because anybody on the " +
				"network could replace the keys"}
	}
	return nil
}
