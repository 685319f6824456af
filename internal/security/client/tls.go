package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/certs"
)

var tlsVersions = map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}

// TLS returns the configuration of connections, without the name of the broker; nil where
// they are not encrypted.
func (s Settings) TLS(fs vfs.FS) (*tls.Config, error) {
	if err := s.Check(); err != nil || !s.Encrypts() {
		return nil, err
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	var err error
	if c.RootCAs, err = s.authorities.pool(fs); err != nil {
		return nil, err
	}
	if len(s.versions) > 0 {
		c.MinVersion, c.MaxVersion = tlsVersions[s.versions[0]], tlsVersions[s.versions[0]]
		for _, v := range s.versions {
			c.MinVersion, c.MaxVersion = min(c.MinVersion, tlsVersions[v]), max(c.MaxVersion, tlsVersions[v])
		}
	}
	if !s.chain.isEmpty() || !s.key.isEmpty() {
		own, err := s.certificate(fs)
		if err != nil {
			return nil, err
		}
		// It is sent whoever the broker says it trusts, so that the broker can say what is wrong.
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own, nil }
	}
	switch {
	case s.unverified:
		c.InsecureSkipVerify = true
	case s.anyName:
		c.InsecureSkipVerify = true // verify does the rest of it
		c.VerifyConnection = func(state tls.ConnectionState) error {
			_, err := verify(state, c.RootCAs, "")
			return err
		}
	}
	return c, nil
}

// verify verifies a certificate as TLS does, and its name unless host is empty.
func verify(state tls.ConnectionState, roots *x509.CertPool, host string) ([][]*x509.Certificate, error) {
	if len(state.PeerCertificates) == 0 {
		return nil, errors.New("the broker has sent no certificate")
	}
	between := certs.Pool(state.PeerCertificates[1:])
	chains, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, DNSName: host})
	if err != nil {
		return nil, &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
	}
	return chains, nil
}

// read returns the text of a source.
func (s source) read(fs vfs.FS) (string, error) {
	if s.file == "" {
		return s.text, nil
	}
	const most = 1 << 20
	data, err := vfs.ReadFile(fs, s.file, most)
	if err != nil {
		return "", fmt.Errorf("%s: %w", s.property, err)
	}
	return string(data), nil
}

// pool is nil, the system's authorities, for an empty source.
func (s source) pool(fs vfs.FS) (*x509.CertPool, error) {
	if s.isEmpty() {
		return nil, nil
	}
	all, err := certs.ReadTruststore(fs, config.Truststore{Location: s.file, Password: s.password, Certificates: s.text})
	if err != nil {
		return nil, s.named(err)
	}
	return certs.Pool(all), nil
}

// named puts the property that was set into an error, in place of Java's that says the same.
func (s source) named(err error) error {
	text := err.Error()
	for _, java := range []string{"ssl.truststore.location", "ssl.truststore.certificates", "ssl.keystore.location",
		"ssl.keystore.certificate.chain",
		"ssl.keystore.key"} {
		if after, ok := strings.CutPrefix(text, java); ok {
			return errors.New(s.property + after)
		}
	}
	return err
}

// certificate is the client's own.
func (s Settings) certificate(fs vfs.FS) (*tls.Certificate, error) {
	if s.chain.isEmpty() {
		return nil, fmt.Errorf("%s is set, but no certificate for that key: set ssl.certificate.location or ssl.keystore.certificate.chain",
			s.key.property)
	}
	store, from := config.Keystore{Location: s.chain.file, Password: s.chain.password, KeyPassword: s.key.password,
		Key: s.chain.text}, s.chain
	if !s.key.isEmpty() {
		chain, err := s.chain.read(fs)
		if err != nil {
			return nil, err
		}
		key, err := s.key.read(fs)
		if err != nil {
			return nil, err
		}
		store, from = config.Keystore{KeyPassword: s.key.password, Key: key, Chain: chain}, s.key
	}
	pair, err := certs.ReadKeystore(fs, store, certs.Use{As: x509.ExtKeyUsageClientAuth, Now: clock.Real{}.Now()})
	if err != nil {
		return nil, from.named(err)
	}
	return &pair, nil
}
