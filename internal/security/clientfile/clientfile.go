// Package clientfile formats the files with which clients connect to a secured cluster: for Java and `holdfast`, for
// librdkafka's bindings, and for kcat.
package clientfile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/authority"
)

// Login is what a client needs to connect. With a Password it logs in by SCRAM, and otherwise with its Certificate.
type Login struct {
	Brokers     []string // Brokers may be empty.
	CA          string   // CA has the trusted certificates as PEM.
	User        string
	Password    string
	Mechanism   string // Mechanism is the user's SCRAM mechanism, by default SCRAM-SHA-512.
	Certificate authority.Pair
}

type property struct{ key, value string }

func (l Login) common() (list []property) {
	if len(l.Brokers) > 0 {
		list = append(list, property{"bootstrap.servers", strings.Join(l.Brokers, ",")})
	}
	if l.Password == "" {
		return append(list, property{"security.protocol", "SSL"})
	}
	return append(list, property{"security.protocol", "SASL_SSL"}, property{"sasl.mechanism", cmp.Or(l.Mechanism, kafka.ScramSHA512)})
}

// Java returns a properties file for Java clients, Kafka's tools and `holdfast`. It refers to no other file.
func (l Login) Java() []byte {
	list := l.common()
	if l.Password == "" {
		list = append(list, property{"ssl.keystore.type", "PEM"}, property{"ssl.keystore.key", l.Certificate.Key},
			property{"ssl.keystore.certificate.chain", l.Certificate.Certificate})
	} else {
		const module = "org.apache.kafka.common.security.scram.ScramLoginModule"
		list = append(list, property{"sasl.jaas.config", fmt.Sprintf("%s required username=%q password=%q;", module, l.User, l.Password)})
	}
	list = append(list, property{"ssl.truststore.type", "PEM"}, property{"ssl.truststore.certificates", l.CA})
	// A value with several lines continues on indented lines.
	escape := strings.NewReplacer(`\`, `\\`, "\n", "\\n\\\n  ")
	var text []byte
	for _, p := range list {
		text = fmt.Appendf(text, "%s=%s\n", p.key, escape.Replace(strings.TrimSpace(p.value)))
	}
	return text
}

// Librdkafka returns a JSON object with the configuration for librdkafka's bindings, such as confluent-kafka. It refers
// to no other file.
func (l Login) Librdkafka() ([]byte, error) {
	object := map[string]string{"ssl.ca.pem": l.CA}
	for _, p := range l.librdkafka(property{"ssl.key.pem", l.Certificate.Key}, property{"ssl.certificate.pem", l.Certificate.Certificate}) {
		object[p.key] = p.value
	}
	text, err := json.MarshalIndent(object, "", "  ")
	return append(text, '\n'), err
}

// Kcat returns a file for `kcat -F`. That format has no line breaks in values, and so cannot hold PEM. The file refers
// to `caFile` instead, and without a password also to `keystoreFile`.
func (l Login) Kcat(caFile, keystoreFile string) []byte {
	list := l.librdkafka(property{"ssl.key.location", keystoreFile}, property{"ssl.certificate.location", keystoreFile})
	var text []byte
	for _, p := range append(list, property{"ssl.ca.location", caFile}) {
		text = fmt.Appendf(text, "%s=%s\n", p.key, p.value)
	}
	return text
}

// librdkafka returns librdkafka's properties for the login, without the CA. `key` and `certificate` are used for mTLS.
func (l Login) librdkafka(key, certificate property) []property {
	if l.Password == "" {
		return append(l.common(), key, certificate)
	}
	return append(l.common(), property{"sasl.username", l.User}, property{"sasl.password", l.Password})
}
