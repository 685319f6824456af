package config

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/config/subject"
)

// TLS holds the TLS settings of one listener: the broker's key and certificate, and the client certificates to
// trust.
type TLS struct {
	Keystore               Keystore
	Truststore             Truststore
	ClientAuth             ClientAuth
	Users                  subject.Rules // Users maps the subjects of client certificates to user names.
	MinVersion, MaxVersion uint16        // crypto/tls version constants
	CipherSuites           []uint16      // crypto/tls suite ids, for TLS 1.2 only
}

// ClientAuth is the value of ssl.client.auth, which says whether clients must present a certificate.
type ClientAuth string

// These are the values of ssl.client.auth.
const (
	ClientAuthNone      ClientAuth = "none"
	ClientAuthRequested ClientAuth = "requested" // The client certificate is optional.
	ClientAuthRequired  ClientAuth = "required"
)

// Keystore locates a private key and its certificate chain. The fields correspond to Kafka's settings
// ssl.keystore.* and ssl.key.password.
type Keystore struct {
	Location    string // the path of a PEM, PKCS12 or JKS file
	Password    string // the password of a PKCS12 or JKS file
	KeyPassword string // KeyPassword decrypts the private key. If it is empty, Password is used.
	Key, Chain  string // Key and Chain are PEM text, used instead of a file.
}

// Truststore locates the trusted CA certificates. The fields correspond to Kafka's settings ssl.truststore.*.
type Truststore struct {
	Location     string // the path of a PEM, PKCS12 or JKS file
	Password     string // the password of a PKCS12 or JKS file
	Certificates string // PEM text, used instead of a file
}

// IsZero reports whether the truststore has neither a file nor PEM certificates.
func (t Truststore) IsZero() bool { return t.Location == "" && t.Certificates == "" }

// listenerPrefix is the key prefix of per-listener settings, as in listener.name.internal.ssl.client.auth.
const listenerPrefix = "listener.name."

// parseListenerKey splits a key of the form listener.name.LISTENER[.MECHANISM].SETTING into the listener's name and
// the definition of SETTING. Listener names may contain dots.
func parseListenerKey(name string) (listener string, k Key, ok bool) {
	rest, ok := strings.CutPrefix(name, listenerPrefix)
	for at := 0; ok && at < len(rest); at++ {
		if rest[at] != '.' {
			continue
		}
		if k, found := brokerIndex.find(rest[at+1:]); found && k.PerListener {
			listener, _ = cutMechanism(rest[:at])
			return listener, k, true
		}
	}
	return "", Key{}, false
}

// readBy reports whether the per-listener setting k applies to the listener. The ssl.* settings apply to TLS
// listeners, and all other settings to SASL listeners.
func (k Key) readBy(on Listener) bool {
	if strings.HasPrefix(k.Name, "ssl.") {
		return on.Protocol == "SSL" || on.Protocol == "SASL_SSL"
	}
	return on.Login()
}

// declaredListeners returns the Kafka and HTTP listeners with only their names and protocols, without validating
// them. The protocol is empty for a listener that is not opened, and for an HTTP listener without TLS.
func (l layers) declaredListeners() (listeners []Listener) {
	text := func(name string) string {
		text, _ := l.forListener("", name)
		return text
	}
	protocols, _ := parseProtocols(splitList(text("listener.security.protocol.map")))
	var closed listenerSettings
	if roleOf(splitList(text("process.roles"))).HoldsPartitions() {
		closed.controllers = splitList(text("controller.listener.names"))
	}
	for _, item := range splitList(text("listeners")) {
		name, _, _ := strings.Cut(item, "://")
		on := Listener{Name: strings.ToUpper(name)}
		if !closed.controller(name) {
			on.Protocol = protocols[on.Name]
		}
		listeners = append(listeners, on)
	}
	for _, endpoint := range httpListeners {
		on := Listener{Name: endpoint.name}
		if strings.HasPrefix(text(endpoint.key), "https://") {
			on.Protocol = "SSL"
		}
		listeners = append(listeners, on)
	}
	return listeners
}

// checkListenerSettings returns an error for each invalid TLS or SASL value that some listener uses. Invalid values
// that no listener uses are harmless.
func (l layers) checkListenerSettings() (refused []*ValueError) {
	listeners := l.declaredListeners()
	for _, k := range brokerIndex.keys {
		for _, on := range listeners {
			if !k.PerListener || k.Ignored != "" || !k.readBy(on) {
				continue
			}
			if _, err := l.valueFor(on.Name, "", k.Name); err != nil {
				refused = append(refused, err)
			}
		}
	}
	return refused
}

// unusedListenerSettings returns a warning for each TLS or SASL setting that applies to no listener.
func (l layers) unusedListenerSettings(origins map[string]string) (warnings []Warning) {
	listeners := l.declaredListeners()
	for _, name := range slices.Sorted(maps.Keys(l.static)) {
		listener, k, ok := parseListenerKey(name)
		if !ok {
			k, ok = brokerIndex.find(name)
		}
		if !ok {
			k, ok = mechanismKey(name)
		}
		if !ok || !k.PerListener || Classify(Setting{Key: name, Value: l.static[name]}).Warning != "" {
			continue
		}
		named, read := listener == "", false
		for _, on := range listeners {
			if listener == "" || strings.EqualFold(on.Name, listener) {
				named, read = true, read || k.readBy(on)
			}
		}
		if k.Name == plainWithoutTLSKey && (listener == "" || isHTTPListener(listener)) {
			_, err := k.Parse(l.static[name])
			// The admin listener accepts passwords whatever its protocol is, so this setting always applies.
			read = read || err == nil
		}
		why := "it only applies to listeners with the protocol SASL_PLAINTEXT or SASL_SSL"
		if strings.HasPrefix(k.Name, "ssl.") {
			why = "it only applies to listeners with the protocol SSL or SASL_SSL"
		}
		if !named {
			why = "listeners names none that is called " + clip(listener)
		}
		if read && name != strings.ToLower(name) {
			read, why = false, "listeners and mechanisms are written in lower case here: "+clip(strings.ToLower(name))
		}
		if !read {
			warnings = append(warnings, noEffect(name, origins[name], why))
		}
	}
	return warnings
}

// forListener returns a setting's value for the listener, and the key that supplied the value. The per-listener key
// takes precedence over the general key, and the default applies if neither is set.
func (l layers) forListener(listener, name string) (text, set string) {
	own := listenerPrefix + strings.ToLower(listener) + "." + name
	if text, ok := l.static[own]; ok {
		return strings.TrimSpace(text), own
	}
	if text, ok := l.static[name]; ok {
		return strings.TrimSpace(text), name
	}
	k, _ := brokerIndex.find(name)
	return k.Default, name
}

// tls parses and validates the TLS settings of a listener.
func (l layers) tls(listener Listener) (*TLS, *ValueError) {
	get := func(name string) string {
		text, _ := l.forListener(listener.Name, name)
		return text
	}
	refuse := func(name, cause string) (*TLS, *ValueError) {
		_, set := l.forListener(listener.Name, name)
		return nil, &ValueError{Key: set, Cause: cause}
	}
	t := &TLS{
		Keystore: Keystore{Location: get("ssl.keystore.location"), Password: get("ssl.keystore.password"),
			KeyPassword: get("ssl.key.password"), Key: get("ssl.keystore.key"), Chain: get("ssl.keystore.certificate.chain")},
		Truststore: Truststore{Location: get("ssl.truststore.location"), Password: get("ssl.truststore.password"),
			Certificates: get("ssl.truststore.certificates")},
		ClientAuth: l.clientAuth(listener),
	}
	switch k := t.Keystore; {
	case !isBuiltInClass(get("ssl.engine.factory.class"), "DefaultSslEngineFactory"):
		return refuse("ssl.engine.factory.class", "Java classes cannot be loaded; name the certificate in ssl.keystore.location")
	case k.Location != "" && k.Key != "":
		return refuse("ssl.keystore.key", "ssl.keystore.location names a private key as well; remove one of them")
	case k.Location == "" && k.Key == "":
		return refuse("ssl.keystore.location", fmt.Sprintf(
			"listener %s encrypts, and needs a private key with its certificate: name a PEM, PKCS12 or JKS file", listener.Name))
	case k.Location == "" && k.Chain == "":
		return refuse("ssl.keystore.certificate.chain", "the certificate of ssl.keystore.key is missing")
	case t.ClientAuth != ClientAuthNone && t.Truststore.IsZero():
		return refuse("ssl.truststore.location",
			"name a file with the authorities that sign the certificates of clients; otherwise every public authority could make users")
	}
	var err error
	if t.Users, err = subject.ParseRules(get("ssl.principal.mapping.rules")); err != nil {
		return refuse("ssl.principal.mapping.rules", err.Error())
	}
	t.MinVersion, t.MaxVersion = versions(splitList(get("ssl.enabled.protocols")))
	if t.CipherSuites, err = t.suites(splitList(get("ssl.cipher.suites"))); err != nil {
		return refuse("ssl.cipher.suites", err.Error())
	}
	return t, nil
}

// clientAuth returns the effective ssl.client.auth of a TLS listener.
func (l layers) clientAuth(on Listener) ClientAuth {
	text, set := l.forListener(on.Name, clientAuthKey)
	if on.Login() && !strings.HasPrefix(set, listenerPrefix) {
		// A SASL listener asks for a client certificate only if ssl.client.auth is set for that specific listener.
		return ClientAuthNone
	}
	return ClientAuth(text)
}

// versions returns the lowest and the highest TLS version in ssl.enabled.protocols. The list must contain TLSv1.2
// or TLSv1.3.
func versions(names []string) (low, high uint16) {
	low, high = tls.VersionTLS13, tls.VersionTLS12
	if slices.Contains(names, "TLSv1.2") {
		low = tls.VersionTLS12
	}
	if slices.Contains(names, "TLSv1.3") {
		high = tls.VersionTLS13
	}
	return low, high
}

func tlsVersions(v Value) error {
	if !slices.Contains(v.List, "TLSv1.2") && !slices.Contains(v.List, "TLSv1.3") {
		return errors.New("expected TLSv1.3, TLSv1.2, or both; older versions are broken, and are never spoken")
	}
	return nil
}

// aead returns the TLS 1.2 cipher suites with authenticated encryption and forward secrecy, as a list of ids and by
// name.
func aead() (ids []uint16, names map[string]uint16) {
	names = map[string]uint16{}
	for _, s := range tls.CipherSuites() {
		if slices.Contains(s.SupportedVersions, tls.VersionTLS12) && strings.HasPrefix(s.Name, "TLS_ECDHE_") &&
			(strings.Contains(s.Name, "_GCM_") || strings.Contains(s.Name, "_CHACHA20_")) {
			ids = append(ids, s.ID)
			names[s.Name] = s.ID
		}
	}
	return ids, names
}

// suites returns the ids of the supported TLS 1.2 suites in ssl.cipher.suites, and narrows t's range of versions to
// match. The TLS 1.3 suites are all secure and cannot be selected individually, so a list that names none of them
// disables TLS 1.3.
func (t *TLS) suites(wanted []string) (ids []uint16, err error) {
	all, names := aead()
	if len(wanted) == 0 {
		return all, nil
	}
	newest := false
	for _, name := range wanted {
		if id, ok := names[name]; ok {
			ids = append(ids, id)
		}
		newest = newest || slices.ContainsFunc(tls.CipherSuites(), func(s *tls.CipherSuite) bool {
			return s.Name == name && slices.Contains(s.SupportedVersions, tls.VersionTLS13)
		})
	}
	if !newest {
		t.MaxVersion = min(t.MaxVersion, tls.VersionTLS12)
	}
	if len(ids) == 0 {
		t.MinVersion = max(t.MinVersion, tls.VersionTLS13)
	}
	if t.MinVersion > t.MaxVersion {
		return nil, errors.New("none of these suites can be used; remove the setting, or name one such as " +
			"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384")
	}
	return ids, nil
}
