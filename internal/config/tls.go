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

// TLS is what a listener encrypts with, and which certificates of clients it believes.
type TLS struct {
	Keystore               Keystore
	Truststore             Truststore
	ClientAuth             ClientAuth
	Users                  subject.Rules // what clients are called by their certificates
	MinVersion, MaxVersion uint16        // as in crypto/tls
	CipherSuites           []uint16      // for TLS 1.2, as in crypto/tls
}

// ClientAuth says whether clients show a certificate.
type ClientAuth string

// The values of ssl.client.auth.
const (
	ClientAuthNone      ClientAuth = "none"
	ClientAuthRequested ClientAuth = "requested" // if they have one
	ClientAuthRequired  ClientAuth = "required"
)

// Keystore says where a private key and its certificates are, in the words of Kafka's
// settings ssl.keystore.* and ssl.key.password.
type Keystore struct {
	Location    string // a PEM, PKCS12 or JKS file
	Password    string // of a PKCS12 or JKS file
	KeyPassword string // of the key; empty: that of the file
	Key, Chain  string // PEM texts, instead of a file
}

// Truststore says whose certificates are believed, in the words of Kafka's settings
// ssl.truststore.*.
type Truststore struct {
	Location     string // a PEM, PKCS12 or JKS file
	Password     string // of a PKCS12 or JKS file
	Certificates string // PEM text, instead of a file
}

// IsZero reports whether nothing is named.
func (t Truststore) IsZero() bool { return t.Location == "" && t.Certificates == "" }

// listenerPrefix begins the settings of one listener: listener.name.internal.ssl.client.auth.
const listenerPrefix = "listener.name."

// ofListener finds the setting that name sets for one listener. Names of listeners may have
// dots.
func ofListener(name string) (listener string, k Key, ok bool) {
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

// readBy reports whether a listener reads the setting: what is about TLS where it encrypts,
// the rest where clients log in.
func (k Key) readBy(on Listener) bool {
	if strings.HasPrefix(k.Name, "ssl.") {
		return on.Protocol == "SSL" || on.Protocol == "SASL_SSL"
	}
	return on.Login()
}

// doors are the listeners by name and protocol, before anything else of them is judged. One that
// is not opened has no protocol.
func (l layers) doors() (doors []Listener) {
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
		doors = append(doors, on)
	}
	for _, door := range httpDoors {
		on := Listener{Name: door.name}
		if strings.HasPrefix(text(door.key), "https://") {
			on.Protocol = "SSL"
		}
		doors = append(doors, on)
	}
	return doors
}

// checkListenerSettings refuses wrong values that a listener reads. Elsewhere they do no harm.
func (l layers) checkListenerSettings() (refused []*ValueError) {
	doors := l.doors()
	for _, k := range brokerIndex.keys {
		for _, on := range doors {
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

// idleListenerSettings warns of settings that no listener reads.
func (l layers) idleListenerSettings(origins map[string]string) (warnings []Warning) {
	doors := l.doors()
	for _, name := range slices.Sorted(maps.Keys(l.static)) {
		listener, k, ok := ofListener(name)
		if !ok {
			k, ok = brokerIndex.find(name)
		}
		if !ok {
			k, ok = ofMechanism(name)
		}
		if !ok || !k.PerListener || Classify(Setting{Key: name, Value: l.static[name]}).Warning != "" {
			continue
		}
		named, read := listener == "", false
		for _, on := range doors {
			if listener == "" || strings.EqualFold(on.Name, listener) {
				named, read = true, read || k.readBy(on)
			}
		}
		if k.Name == plainInClear && (listener == "" || isHTTPDoor(listener)) {
			_, err := k.Parse(l.static[name])
			read = read || err == nil // the admin listener takes passwords whatever its protocol is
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
			warnings = append(warnings, Warning{Key: name, Origin: origins[name], Text: WithoutEffect + why})
		}
	}
	return warnings
}

// forListener is a setting as it is for a listener, with the name under which it was set.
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

// tls reads what a listener encrypts with.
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
	case !isKafkas(get("ssl.engine.factory.class"), "DefaultSslEngineFactory"):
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

// clientAuth says whether the clients of a listener with TLS show a certificate.
func (l layers) clientAuth(on Listener) ClientAuth {
	text, set := l.forListener(on.Name, clientAuthKey)
	if on.Login() && !strings.HasPrefix(set, listenerPrefix) {
		return ClientAuthNone // who logs in needs no certificate, unless this listener says so
	}
	return ClientAuth(text)
}

// versions are the limits of what ssl.enabled.protocols allows, which names one at least.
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

// aead are the suites of TLS 1.2 that encrypt and authenticate in one, with forward secrecy.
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

// suites reads ssl.cipher.suites. Those of TLS 1.3 are all good and come together: who names
// none of them gets TLS 1.2.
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
