package config

import (
	"net/url"
	"strings"
	"unicode"
)

const (
	registryURLKey   = "schema.registry.url"
	registryLoginKey = "schema.registry.basic.auth.user.info"
)

// schemaRegistryTable defines the settings of the schema registry that the console uses to decode records. The keys
// are the same as in a client profile.
var schemaRegistryTable = []Key{
	{Name: registryURLKey, Type: String, Importance: Medium, Travel: local,
		Doc: "The schema registry through which the console decodes Avro and Protobuf, such as http://localhost:8081; " +
			"or several addresses of one registry, separated by commas."},
	{Name: registryLoginKey, Type: Password, NoDefault: true, Sensitive: true, Importance: Low, Travel: local,
		Doc: "USER:PASSWORD for the schema registry."},
	{Name: "schema.registry.bearer.auth.token", Type: Password, NoDefault: true, Sensitive: true, Importance: Low, Travel: local,
		Doc: "A token for the schema registry, instead of a user and a password."},
	{Name: "schema.registry.ssl.truststore.location", Type: String, NoDefault: true, Importance: Low, Travel: local,
		Doc: "A PEM, PKCS12 or JKS file with the authorities that sign the schema registry's certificate, instead of the system's."},
	{Name: "schema.registry.ssl.truststore.password", Type: Password, NoDefault: true, Sensitive: true, Importance: Low, Travel: local,
		Doc: "The password of the truststore for the schema registry."},
	{Name: "schema.registry.ssl.keystore.location", Type: String, NoDefault: true, Importance: Low, Travel: local,
		Doc: "A PEM, PKCS12 or JKS file with the key and the certificate that the console shows to the schema registry."},
	{Name: "schema.registry.ssl.keystore.password", Type: Password, NoDefault: true, Sensitive: true, Importance: Low, Travel: local,
		Doc: "The password of the keystore for the schema registry."},
	{Name: "schema.registry.ssl.key.password", Type: Password, NoDefault: true, Sensitive: true, Importance: Low, Travel: local,
		Doc: "The password of the key in that keystore, if it has one of its own."},
}

// SchemaRegistry returns the client properties for the configured schema registry, including secrets. It returns
// nil if no registry URL is configured.
func (b *Broker) SchemaRegistry() (properties []Setting) {
	if len(b.registryURLs) == 0 {
		return nil
	}
	properties = append(properties, Setting{Key: registryURLKey, Value: strings.Join(b.registryURLs, ",")})
	for _, k := range schemaRegistryTable {
		if text := b.layers.static[k.Name]; text != "" && k.Name != registryURLKey {
			properties = append(properties, Setting{Key: k.Name, Value: text})
		}
	}
	return properties
}

// whyNoRegistry returns a warning if `s` is an invalid schema.registry.url, and "" otherwise. An invalid URL is
// ignored and does not stop the broker, because only the console needs the registry, and files written for other
// programs use many forms of this setting.
func whyNoRegistry(s Setting) string {
	if s.Key != registryURLKey {
		return ""
	}
	if _, refusal := parseRegistryURLs(s.Value); refusal != nil {
		return refusal.Cause + ignoredSuffix
	}
	return ""
}

// parseRegistryURLs parses a list of schema registry URLs. The returned error never quotes a URL, because an
// invalid URL may contain a password.
func parseRegistryURLs(list string) (urls []string, _ *ValueError) {
	for text := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		if !strings.Contains(text, "://") { // Compose files for other images often omit the scheme.
			text = "http://" + text
		}
		switch u, err := url.Parse(text); {
		case strings.Contains(list, "@"):
			return nil, &ValueError{Key: registryURLKey, Cause: "clients can read this setting: put the login into " + registryLoginKey}
		case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "", strings.ContainsAny(text, "?#"):
			return nil, &ValueError{Key: registryURLKey, Cause: "expected a URL such as http://localhost:8081"}
		}
		urls = append(urls, text)
	}
	return urls, nil
}
