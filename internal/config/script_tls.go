package config

import (
	"path"
	"strings"
)

// secretsDir is where apache/kafka and cp-kafka look for the files that *_FILENAME and *_CREDENTIALS name.
const secretsDir = "/etc/kafka/secrets"

// bitnamiFiles are the places of a file of bitnami/kafka's configuration, the one that counts first.
func bitnamiFiles(name string) []string {
	return []string{"/bitnami/kafka/config/" + name, "/opt/bitnami/kafka/config/" + name, "/opt/bitnami/kafka/conf/" + name}
}

const (
	bitnamiPassword   = "KAFKA_CERTIFICATE_PASSWORD"
	bitnamiClientAuth = "KAFKA_TLS_CLIENT_AUTH"
	clientAuthKey     = "ssl.client.auth"
)

// encrypt finds the stores of a listener with TLS, and their passwords.
func (x *script) encrypt(on Listener) {
	keyless := !x.has(on, "ssl.keystore.location") && !x.has(on, "ssl.keystore.key")
	named := keyless && x.nameStore(on, "ssl.keystore.location", "KAFKA_SSL_KEYSTORE_FILENAME")
	mounted := keyless && !named && x.findBitnamiKeys(on)
	x.fillPassword(on, "ssl.keystore.password", "KAFKA_SSL_KEYSTORE_CREDENTIALS", named)
	x.fillPassword(on, "ssl.key.password", "KAFKA_SSL_KEY_CREDENTIALS", named)
	if !isHTTPDoor(on.Name) {
		x.askForCertificates(on, mounted)
	}
	if x.settings.clientAuth(on) == ClientAuthNone {
		return
	}
	trustless := !x.has(on, "ssl.truststore.location") && !x.has(on, "ssl.truststore.certificates")
	named = trustless && x.nameStore(on, "ssl.truststore.location", "KAFKA_SSL_TRUSTSTORE_FILENAME")
	if trustless && !named {
		x.findBitnamiAuthorities(on)
	}
	x.fillPassword(on, "ssl.truststore.password", "KAFKA_SSL_TRUSTSTORE_CREDENTIALS", named)
}

// nameStore reports whether the variable names a store.
func (x *script) nameStore(on Listener, setting, variable string) bool {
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

// fillPassword reads the file that the variable names. It has to be there only where the store is named in the
// same way: the scripts look at neither if no listener is called SSL, so files have leftovers.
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
		return // the key has the store's
	}
	if password := x.variable(bitnamiPassword); password != "" {
		x.setFor(on, setting, password, bitnamiPassword)
	}
}

// keyOf is the name under which a setting counts for the listener.
func (x *script) keyOf(on Listener, setting string) string {
	_, key := x.settings.forListener(on.Name, setting)
	return key
}

func (x *script) wantsPEM() bool { return strings.EqualFold(x.variable("KAFKA_TLS_TYPE"), "PEM") }

// findBitnamiKeys reports whether a key is mounted where bitnami/kafka expects it.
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

func (x *script) findBitnamiAuthorities(on Listener) {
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

// askForCertificates follows bitnami/kafka, whose SSL listeners require a certificate unless something says otherwise.
// mounted: the listener's key was found by the rules of that image.
func (x *script) askForCertificates(on Listener, mounted bool) {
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
