package client

import (
	"fmt"
	"strings"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/kerberos"
)

// These are the values of security.protocol.
const (
	Plaintext     = "PLAINTEXT"
	SSL           = "SSL"
	SASLPlaintext = "SASL_PLAINTEXT"
	SASLSSL       = "SASL_SSL"
)

// Protocols lists all values of security.protocol.
var Protocols = []string{Plaintext, SSL, SASLPlaintext, SASLSSL}

// Settings holds a client's TLS and SASL configuration. The zero value means PLAINTEXT with no properties set.
// Settings is a value type: With returns a modified copy.
type Settings struct {
	protocol  string // security.protocol, or empty if unset
	mechanism string // sasl.mechanism, or empty if unset

	user, password string
	delegated      bool // true if `user` is the id of a delegation token

	oauth    oauthSettings
	iam      iamSettings
	kerberos kerberos.Login

	systemUser int // the user whose default ticket cache Kerberos reads

	truststore    certSource // the trusted CAs; empty means the system's CAs
	chain         certSource // the client's certificate chain, possibly with the private key
	key           certSource // the private key; empty if the key is in `chain`
	skipHostCheck bool       // Do not verify the broker's host name.
	unverified    bool       // Do not verify the broker's certificate at all.
	versions      []string

	lastProperty string // lastProperty is the most recently set TLS or SASL property. Check names it if security.protocol is unset.
}

// certSource supplies keys or certificates, either from a file or as inline PEM text.
type certSource struct {
	file     string
	text     string
	password string
	property string // the property that configured this source, for error messages
}

func (s certSource) isEmpty() bool { return s.file == "" && s.text == "" }

// With returns a copy of the settings with one property applied. An error describes the values that the property
// expects.
func (s Settings) With(name, value string) (Settings, error) {
	p, ok := find(name)
	if !ok {
		return s, fmt.Errorf("unknown property")
	}
	if p.set == nil {
		return s, nil
	}
	value = strings.TrimSpace(value)
	// Files for plaintext listeners often have a leftover Kerberos property, which Check must not refuse.
	if name != "security.protocol" && !strings.HasPrefix(name, "sasl.kerberos.") {
		s.lastProperty = name
	}
	return s, p.set(&s, value)
}

// Protocol returns the effective security.protocol, which defaults to PLAINTEXT.
func (s Settings) Protocol() string {
	if s.protocol == "" {
		return Plaintext
	}
	return s.protocol
}

// Encrypts reports whether connections use TLS.
func (s Settings) Encrypts() bool { return s.protocol == SSL || s.protocol == SASLSSL }

// HasCertificate reports whether the client uses TLS and has a client certificate to present.
func (s Settings) HasCertificate() bool {
	return s.Encrypts() && (s.chain.file != "" || s.chain.text != "")
}

// UsesSASL reports whether connections authenticate with SASL.
func (s Settings) UsesSASL() bool { return s.protocol == SASLPlaintext || s.protocol == SASLSSL }

// User returns the user name for PLAIN or SCRAM. It returns "" if the client does not use SASL, or authenticates
// with an OAuth token, a Kerberos ticket or AWS credentials.
func (s Settings) User() string {
	if !s.UsesSASL() || s.mechanism == kafka.OAuthBearer || s.mechanism == MSKIAM || s.mechanism == kafka.GSSAPI {
		return ""
	}
	return s.user
}

// Mechanism returns the effective SASL mechanism, or "" if the client does not use SASL.
func (s Settings) Mechanism() string {
	switch {
	case !s.UsesSASL():
		return ""
	case s.mechanism == "" && s.user == "" && s.kerberos != kerberos.Login{}: // GSSAPI is the default of Java and librdkafka.
		return kafka.GSSAPI
	case s.mechanism == "":
		return kafka.ScramSHA512
	}
	return s.mechanism
}

// Check returns an error if a required property is missing or if properties conflict.
func (s Settings) Check() error {
	switch {
	case s.protocol == "" && s.lastProperty != "":
		return fmt.Errorf("%s is set, but security.protocol is not; set it to %s for TLS, to %s for TLS and a login, or to %s for a login "+
			"without encryption",
			s.lastProperty, SSL, SASLSSL, SASLPlaintext)
	case !s.UsesSASL():
		return nil
	case s.mechanism == kafka.OAuthBearer:
		return s.oauth.check()
	case s.mechanism == MSKIAM:
		return s.iam.check()
	case s.Mechanism() == kafka.GSSAPI:
		if s.kerberos.Keytab != "" && s.kerberos.Principal == "" {
			return fmt.Errorf("a keytab needs a principal: set sasl.kerberos.principal, or principal in sasl.jaas.config")
		}
	case s.user == "" || s.password == "":
		return fmt.Errorf("security.protocol=%s needs a user and a password: set sasl.username and sasl.password, or sasl.jaas.config",
			s.protocol)
	}
	return nil
}

// CheckProtocol checks the protocol prefix of a bootstrap address, such as SSL://, against security.protocol.
// `written` is that protocol and may be empty. As in Kafka's clients, the prefix selects nothing, but a prefix that
// implies TLS or SASL is an error if the settings lack it, so that the user is not left unprotected without notice.
func (s Settings) CheckProtocol(written string) error {
	if expected := (Settings{protocol: written}); expected.Encrypts() && !s.Encrypts() || expected.UsesSASL() && !s.UsesSASL() {
		return fmt.Errorf("the address begins with %s://, but security.protocol is %s; set security.protocol=%[1]s", written, s.Protocol())
	}
	return nil
}
