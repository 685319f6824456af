package schemaweb

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"holdfast/internal/security/client"
)

// Settings holds a schema registry's URL, credentials and TLS settings. The zero value names no registry. It is a
// value type: With returns a modified copy.
type Settings struct {
	// URL is one URL, or a comma-separated list of URLs of the same registry. It may contain USER:PASSWORD@.
	URL            string
	User, Password string // for HTTP basic authentication
	Token          string // for bearer token authentication

	tls client.Settings // from the properties schema.registry.ssl.*
}

// These are the names of the schema registry's client properties, as in Confluent's clients.
const (
	Prefix = "schema.registry."

	URLProperty     = Prefix + "url"
	LoginProperty   = Prefix + "basic.auth.user.info"
	TokenProperty   = Prefix + "bearer.auth.token"
	CAProperty      = Prefix + "ssl.ca.location"
	CertProperty    = Prefix + "ssl.certificate.location"
	CertKeyProperty = Prefix + "ssl.key.location"
)

var properties = []client.Property{
	{Name: URLProperty, Doc: "consume --decode: the same as --schema-registry"},
	{Name: LoginProperty, Doc: "USER:PASSWORD for the schema registry", Secret: true},
	{Name: "basic.auth.user.info", Doc: "the same as " + LoginProperty, Secret: true},
	{Name: TokenProperty, Doc: "token for the schema registry", Secret: true},
	{Name: "bearer.auth.token", Doc: "the same as " + TokenProperty, Secret: true},
	{Name: CAProperty, Doc: "file with the certificate authorities of the schema registry; default: the system's", File: true},
	{Name: CertProperty, Doc: "PEM file with the client's own certificate for the schema registry", File: true},
	{Name: CertKeyProperty, Doc: "PEM file with the key of that certificate", File: true},
	{Name: Prefix + "ssl.key.password", Doc: "password of that key", Secret: true},
	{Name: Prefix + "ssl.truststore.location", Doc: "the same as " + CAProperty, File: true},
	{Name: Prefix + "ssl.truststore.password", Doc: "password of that file", Secret: true},
	{Name: Prefix + "ssl.keystore.location", Doc: "file with the client's own certificate and key for the schema registry", File: true},
	{Name: Prefix + "ssl.keystore.password", Doc: "password of that file", Secret: true},
}

// Properties returns the properties that Settings.With accepts.
func Properties() []client.Property { return properties }

// Find returns the schema registry property with the given name, and whether there is one.
func Find(name string) (client.Property, bool) {
	i := slices.IndexFunc(properties, func(p client.Property) bool { return p.Name == name })
	if i < 0 {
		return client.Property{}, false
	}
	return properties[i], true
}

// With returns a copy of s with one property set. Its errors say what was expected and never include the value.
func (s Settings) With(name, value string) (_ Settings, err error) {
	if _, ok := Find(name); !ok {
		return s, errors.New("unknown property")
	}
	value = strings.TrimSpace(value)
	switch name = strings.TrimPrefix(name, Prefix); Prefix + name {
	case URLProperty:
		if s.URL = value; value != "" {
			_, err = addresses(value)
		}
	case LoginProperty:
		var both bool
		if s.User, s.Password, both = strings.Cut(value, ":"); !both && value != "" {
			err = errors.New("expected USER:PASSWORD")
		}
		s.Token = ""
	case TokenProperty:
		s.User, s.Password, s.Token = "", "", value
	default:
		s.tls, err = s.tls.With(name, value)
	}
	return s, err
}

var errAddress = errors.New("expected a URL such as http://localhost:8081, with any / ? # , or % of a password percent-encoded")

func addresses(list string) (all []*url.URL, _ error) {
	for text := range strings.SplitSeq(list, ",") {
		u, err := url.Parse(strings.TrimSpace(text)) // The parser's error is not passed on, because it would show the password.
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
			return nil, errAddress
		}
		if u.RawQuery != "" || u.Fragment != "" || strings.Contains(u.Path, "@") {
			return nil, errAddress
		}
		// Reject a list in which only a later URL has credentials, because the comma may be part of a password.
		if u.User != nil && len(all) > 0 && all[0].User == nil {
			return nil, errAddress
		}
		all = append(all, u)
	}
	return all, nil
}

// ShowURL returns a URL, or a list of URLs, without credentials, for printing. An invalid value that may contain a
// secret is hidden entirely.
func ShowURL(list string) string {
	all, err := addresses(list)
	if err != nil && strings.ContainsAny(list, "@?#") {
		return client.Hidden
	}
	if err != nil {
		return list
	}
	shown := make([]string, len(all))
	for i, u := range all {
		u.User = nil
		shown[i] = u.String()
	}
	return strings.Join(shown, ",")
}

// Show returns a KEY=VALUE option with any schema registry secret hidden, for printing. Other properties are
// returned unchanged.
func Show(option string) string {
	name, value, _ := strings.Cut(option, "=")
	switch p, _ := Find(name); {
	case p.Secret:
		return name + "=" + client.Hidden
	case name == URLProperty:
		return name + "=" + ShowURL(value)
	}
	return option
}

// String returns only the URL without credentials, so that printing the settings reveals no secret.
func (s Settings) String() string { return ShowURL(s.URL) }
