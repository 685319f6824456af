package config

import (
	"path"
	"strings"
)

// secretsDir is the directory in which apache/kafka and cp-kafka look for the files named by the *_FILENAME and
// *_CREDENTIALS variables.
const secretsDir = "/etc/kafka/secrets"

// bitnamiFiles returns the paths at which bitnami/kafka looks for the named configuration file, in order of
// precedence.
func bitnamiFiles(name string) []string {
	return []string{"/bitnami/kafka/config/" + name, "/opt/bitnami/kafka/config/" + name, "/opt/bitnami/kafka/conf/" + name}
}

const (
	bitnamiPassword   = "KAFKA_CERTIFICATE_PASSWORD"
	bitnamiClientAuth = "KAFKA_TLS_CLIENT_AUTH"
	clientAuthKey     = "ssl.client.auth"
)

// configureTLS fills in the missing keystore, truststore, password and ssl.client.auth settings of a TLS listener
// from environment variables and mounted files.
func (x *script) configureTLS(on Listener) {
	keyless := !x.has(on, "ssl.keystore.location") && !x.has(on, "ssl.keystore.key")
	named := keyless && x.setStoreFromVariable(on, "ssl.keystore.location", "KAFKA_SSL_KEYSTORE_FILENAME")
	mounted := keyless && !named && x.findBitnamiKeys(on)
	x.fillPassword(on, "ssl.keystore.password", "KAFKA_SSL_KEYSTORE_CREDENTIALS", named)
	x.fillPassword(on, "ssl.key.password", "KAFKA_SSL_KEY_CREDENTIALS", named)
	if !isHTTPListener(on.Name) {
		x.configureClientAuth(on, mounted)
	}
	if x.settings.clientAuth(on) == ClientAuthNone {
		return
	}
	trustless := !x.has(on, "ssl.truststore.location") && !x.has(on, "ssl.truststore.certificates")
	named = trustless && x.setStoreFromVariable(on, "ssl.truststore.location", "KAFKA_SSL_TRUSTSTORE_FILENAME")
	if trustless && !named {
		x.findBitnamiTruststore(on)
	}
	x.fillPassword(on, "ssl.truststore.password", "KAFKA_SSL_TRUSTSTORE_CREDENTIALS", named)
}

// setStoreFromVariable points the listener's keystore or truststore setting at the file that the environment
// variable names. It reports whether the variable is set.
func (x *script) setStoreFromVariable(on Listener, setting, variable string) bool {
	name := x.variable(variable)
	if name == "" {
		return false
	}
	file := path.Join(secretsDir, name)
	if _, err := readText(x.sources, file); err != nil {
		x.refuse(variable, cannotRead(err))
	}
	x.setFor(on, setting, file, variable)
	return true
}

// fillPassword sets a missing password setting from the file that the environment variable names, or else from
// Bitnami's password variable. An unreadable file is an error only if `needed` is true, that is, if a variable
// named the store too. Otherwise the variable may be a leftover, because Kafka's scripts ignore it unless a
// listener is called SSL.
func (x *script) fillPassword(on Listener, setting, variable string, needed bool) {
	if x.has(on, setting) {
		return
	}
	if name := x.variable(variable); name != "" {
		password, err := readText(x.sources, path.Join(secretsDir, name))
		switch {
		case err == nil:
			x.setFor(on, setting, password, variable)
		case needed:
			x.refuse(variable, cannotRead(err))
		default:
			x.warn(variable, cannotRead(err))
		}
		return
	}
	const ofStore = "ssl.keystore.password"
	if setting == "ssl.key.password" && x.has(on, ofStore) && x.origins[x.keyOf(on, ofStore)] != bitnamiPassword {
		return // The key then uses the keystore's password.
	}
	if password := x.variable(bitnamiPassword); password != "" {
		x.setFor(on, setting, password, bitnamiPassword)
	}
}

// keyOf returns the key that supplies a setting's value for the listener: the per-listener key if that is set, and
// otherwise the general key.
func (x *script) keyOf(on Listener, setting string) string {
	_, key := x.settings.forListener(on.Name, setting)
	return key
}

func (x *script) wantsPEM() bool { return strings.EqualFold(x.variable("KAFKA_TLS_TYPE"), "PEM") }

// findBitnamiKeys configures the listener's keystore from the files mounted where bitnami/kafka expects them. It
// reports whether it found a private key file.
func (x *script) findBitnamiKeys(on Listener) bool {
	if !x.wantsPEM() {
		file := x.find(bitnamiFiles("certs/kafka.keystore.jks")...)
		if file != "" {
			x.setFor(on, "ssl.keystore.location", file, file)
		}
		return file != ""
	}
	key := x.find(bitnamiFiles("certs/kafka.keystore.key")...)
	if key == "" {
		return false
	}
	chain := strings.TrimSuffix(key, "key") + "pem"
	for _, part := range [][2]string{{"ssl.keystore.key", key}, {"ssl.keystore.certificate.chain", chain}} {
		text, err := readText(x.sources, part[1])
		if err != nil {
			x.refuse("KAFKA_TLS_TYPE", cannotRead(err))
		}
		x.setFor(on, part[0], text, part[1])
	}
	return true
}

func (x *script) findBitnamiTruststore(on Listener) {
	name := "certs/kafka.truststore.jks"
	if x.wantsPEM() {
		name = "certs/kafka.truststore.pem"
	}
	file := x.variable("KAFKA_TLS_TRUSTSTORE_FILE")
	if file == "" {
		file = x.find(bitnamiFiles(name)...)
	}
	if file != "" {
		x.setFor(on, "ssl.truststore.location", file, file)
	}
}

// configureClientAuth sets ssl.client.auth as bitnami/kafka does, whose SSL listeners require a client certificate
// unless configured otherwise. `mounted` is true if the listener's private key was found at a Bitnami path.
func (x *script) configureClientAuth(on Listener, mounted bool) {
	key := x.keyOf(on, clientAuthKey)
	_, written := x.settings.static[key]
	ofListener := strings.HasPrefix(key, listenerPrefix)
	own := "KAFKA_TLS_" + on.Name + "_CLIENT_AUTH"
	keystore, _ := x.settings.forListener(on.Name, "ssl.keystore.location")
	switch {
	case ofListener && x.outranksFiles(key):
	case x.variable(own) != "":
		x.setFor(on, clientAuthKey, x.variable(own), own)
	case ofListener || on.Login() || x.outranksFiles(key):
	case x.variable(bitnamiClientAuth) != "":
		x.setFor(on, clientAuthKey, x.variable(bitnamiClientAuth), bitnamiClientAuth)
	case written:
	case mounted:
		x.setFor(on, clientAuthKey, string(ClientAuthRequired), bitnamiClientAuth)
	case strings.Contains(keystore, "/bitnami/"):
		x.warn(bitnamiClientAuth, "it is not set, so listener "+on.Name+" asks for no certificate; bitnami/kafka would require one. "+
			"Set it to required or none")
	}
}
