package config

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/config/subject"
)

const javaTLS = "it chooses among implementations for Java"

// tlsTable defines the TLS settings. Each setting can be overridden per listener as listener.name.NAME.SETTING.
// File paths can be set only in the static configuration, but the broker reloads the files while it runs.
var tlsTable = perListener([]Key{
	{Name: "ssl.keystore.location", Type: String, NoDefault: true, Importance: High, Travel: local,
		Doc: "A PEM, PKCS12 or JKS file with the private key and the certificate of this broker. It may be replaced while " +
			"the broker runs."},
	{Name: "ssl.keystore.password", Type: Password, NoDefault: true, Sensitive: true, Importance: High, Travel: local,
		Doc: "The password of a PKCS12 or JKS file."},
	{Name: "ssl.keystore.type", Type: String, Default: "JKS", Rule: storeTypes, Importance: Medium, Travel: local,
		Doc: "The format of the file. It is detected, so a wrong value does no harm."},
	{Name: "ssl.keystore.key", Type: Password, NoDefault: true, Sensitive: true, Importance: Medium, Travel: local,
		Doc: "The private key as PEM text, instead of a file."},
	{Name: "ssl.keystore.certificate.chain", Type: Password, NoDefault: true, Sensitive: true, Importance: Medium, Travel: local,
		Doc: "The certificates of ssl.keystore.key as PEM text."},
	{Name: "ssl.key.password", Type: Password, NoDefault: true, Sensitive: true, Importance: High, Travel: local,
		Doc: "The password of the private key, if it has one of its own."},
	{Name: "ssl.truststore.location", Type: String, NoDefault: true, Importance: High, Travel: local,
		Doc: "A PEM, PKCS12 or JKS file with the authorities that sign the certificates of clients."},
	{Name: "ssl.truststore.password", Type: Password, NoDefault: true, Sensitive: true, Importance: High, Travel: local,
		Doc: "The password of a PKCS12 or JKS file."},
	{Name: "ssl.truststore.type", Type: String, Default: "JKS", Rule: storeTypes, Importance: Medium, Travel: local,
		Doc: "The format of the file. It is detected, so a wrong value does no harm."},
	{Name: "ssl.truststore.certificates", Type: Password, NoDefault: true, Sensitive: true, Importance: Medium, Travel: local,
		Doc: "The authorities as PEM text, instead of a file."},
	{Name: "ssl.client.auth", Type: String, Default: string(ClientAuthNone), Importance: Medium, Travel: local,
		Rule: oneOf(string(ClientAuthRequired), string(ClientAuthRequested), string(ClientAuthNone)),
		Doc:  "Whether clients show a certificate. A SASL_SSL listener asks for one only if it is set for that listener."},
	{Name: "ssl.principal.mapping.rules", Type: String, Default: "DEFAULT", Importance: Low, Travel: local,
		Rule: Rule{Text: "DEFAULT, or RULE:PATTERN/REPLACEMENT/ with L or U", Check: mappingRules},
		Doc:  "How the name in a client's certificate becomes its principal."},
	{Name: "ssl.enabled.protocols", Type: List, Default: "TLSv1.2,TLSv1.3", Importance: Medium, Travel: local,
		Rule: Rule{Text: "TLSv1.2, TLSv1.3 or both", Check: tlsVersions},
		Doc:  "The versions of TLS that are spoken. Others in the list are left out."},
	{Name: "ssl.cipher.suites", Type: List, Importance: Low, Travel: local,
		Doc: "The suites that may be used, of those with authenticated encryption. Unset: all of them."},
	{Name: "ssl.engine.factory.class", Type: Class, NoDefault: true, Importance: Low, Travel: local,
		Doc: "A Java class that encrypts. On a listener with TLS only Kafka's default is accepted, because no class can be loaded."},
}, []ignoredKey{
	{"ssl.protocol", String, "TLSv1.3", "the version of TLS that clients begin with", "ssl.enabled.protocols says what is spoken"},
	{"ssl.provider", String, "", "the provider of TLS", javaTLS},
	{"ssl.secure.random.implementation", String, "", "the source of randomness", javaTLS},
	{"ssl.keymanager.algorithm", String, "SunX509", "how keys are chosen", javaTLS},
	{"ssl.trustmanager.algorithm", String, "PKIX", "how certificates are verified", javaTLS},
	{"ssl.endpoint.identification.algorithm", String, "https", "how brokers verify names", "brokers prove themselves with their secret"},
	{"ssl.allow.dn.changes", Bool, "false", "whether a new certificate may have another name", "a new certificate may have any name"},
	{"ssl.allow.san.changes", Bool, "false", "whether a new certificate may have other hosts", "a new certificate may have any hosts"},
})

func perListener(keys []Key, ignored []ignoredKey) []Key {
	keys = slices.Concat(keys, keysOf(Low, ignored))
	for i := range keys {
		keys[i].PerListener = true
	}
	return keys
}

var storeTypes = Rule{Text: "PEM, PKCS12 or JKS", Check: storeType}

func storeType(v Value) error {
	if !slices.Contains([]string{"PEM", "PKCS12", "JKS"}, strings.ToUpper(v.Text)) {
		return fmt.Errorf("expected PEM, PKCS12 or JKS")
	}
	return nil
}

func mappingRules(v Value) error {
	_, err := subject.ParseRules(v.Text)
	return err
}
