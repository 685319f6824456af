package client

import (
	"fmt"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// The values of security.protocol.
const (
	Plaintext     = "PLAINTEXT"
	SSL           = "SSL"
	SASLPlaintext = "SASL_PLAINTEXT"
	SASLSSL       = "SASL_SSL"
)

// Protocols are all values of security.protocol.
var Protocols = []string{Plaintext, SSL, SASLPlaintext, SASLSSL}

// Settings are what a client was told about security. The zero value is a client that was
// told nothing. They are a value: With returns others.
type Settings struct {
	protocol  string // empty: nobody said
	mechanism string // empty: nobody said

	user, password string
	delegated      bool // the user is the id of a delegation token

	oauth tokens
	iam   iam

	authorities source // whom the client trusts; empty: whom the system trusts
	chain       source // the client's own certificate, perhaps with its key
	key         source // its key; empty: it is in chain
	anyName     bool   // the certificate may have another name than the broker
	unverified  bool   // the certificate may be anybody's
	versions    []string

	last string // the property that was set last of those that need a secured protocol
}

// source is a file with keys or certificates, or their text.
type source struct {
	file     string
	text     string
	password string
	property string // by which it was named
}

func (s source) isEmpty() bool { return s.file == "" && s.text == "" }

// With adds a property. Its errors say what is expected.
func (s Settings) With(name, value string) (Settings, error) {
	p, ok := find(name)
	if !ok {
		return s, fmt.Errorf("unknown property")
	}
	if p.set == nil {
		return s, nil
	}
	value = strings.TrimSpace(value)
	if name != "security.protocol" {
		s.last = name
	}
	return s, p.set(&s, value)
}

// Protocol is the security.protocol that holds.
func (s Settings) Protocol() string {
	if s.protocol == "" {
		return Plaintext
	}
	return s.protocol
}

// Encrypts reports whether connections use TLS.
func (s Settings) Encrypts() bool { return s.protocol == SSL || s.protocol == SASLSSL }

// HasCertificate reports whether the client has one of its own to show.
func (s Settings) HasCertificate() bool {
	return s.Encrypts() && (s.chain.file != "" || s.chain.text != "")
}

// LogsIn reports whether connections log in.
func (s Settings) LogsIn() bool { return s.protocol == SASLPlaintext || s.protocol == SASLSSL }

// User is who logs in by a password; empty: nobody, or a token or a key does.
func (s Settings) User() string {
	if !s.LogsIn() || s.mechanism == kafka.OAuthBearer || s.mechanism == MSKIAM {
		return ""
	}
	return s.user
}

// Mechanism is that of the login; empty: there is none.
func (s Settings) Mechanism() string {
	switch {
	case !s.LogsIn():
		return ""
	case s.mechanism == "":
		return kafka.ScramSHA512
	}
	return s.mechanism
}

// Check reports what is missing, or does not fit together.
func (s Settings) Check() error {
	switch {
	case s.protocol == "" && s.last != "":
		return fmt.Errorf("%s is set, but security.protocol is not; set it to %s for TLS, to %s for TLS and a login, or to %s for a login "+
			"without encryption",
			s.last, SSL, SASLSSL, SASLPlaintext)
	case !s.LogsIn():
		return nil
	case s.mechanism == kafka.OAuthBearer:
		return s.oauth.check()
	case s.mechanism == MSKIAM:
		return s.iam.check()
	case s.user == "" || s.password == "":
		return fmt.Errorf("security.protocol=%s needs a user and a password: set sasl.username and sasl.password, or sasl.jaas.config",
			s.protocol)
	}
	return nil
}

// CheckProtocol judges the protocol before an address, which may be empty. As in Kafka's clients it chooses nothing.
// But whoever writes SSL:// expects encryption, and must not go without it unawares.
func (s Settings) CheckProtocol(written string) error {
	if expected := (Settings{protocol: written}); expected.Encrypts() && !s.Encrypts() || expected.LogsIn() && !s.LogsIn() {
		return fmt.Errorf("the address begins with %s://, but security.protocol is %s; set security.protocol=%[1]s", written, s.Protocol())
	}
	return nil
}
