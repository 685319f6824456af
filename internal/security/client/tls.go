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

// TLS returns the TLS configuration for connections to brokers, without a server name (see ForHost). It returns nil
// if the security protocol does not use TLS.
func (s Settings) TLS(fs vfs.FS) (*tls.Config, error) {
	if err := s.Check(); err != nil || !s.Encrypts() {
		return nil, err
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	var err error
	if c.RootCAs, err = s.truststore.pool(fs); err != nil {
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
		// Send the certificate whichever CAs the broker asks for, so that the broker can report what is wrong with
		// the certificate.
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own, nil }
	}
	switch {
	case s.unverified:
		c.InsecureSkipVerify = true
	case s.skipHostCheck:
		c.InsecureSkipVerify = true // VerifyConnection below still verifies the chain, without the host name.
		c.VerifyConnection = func(state tls.ConnectionState) error {
			_, err := verify(state, c.RootCAs, "")
			return err
		}
	}
	return c, nil
}

// verify verifies the server's certificate chain against `roots`, as crypto/tls would. It also verifies the host
// name unless `host` is empty.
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

// read returns the contents of the source's file, or the inline text if there is no file.
func (s certSource) read(fs vfs.FS) (string, error) {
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

// pool returns the source's CA certificates as a pool. For an empty source it returns nil, which selects the
// system's CAs.
func (s certSource) pool(fs vfs.FS) (*x509.CertPool, error) {
	if s.isEmpty() {
		return nil, nil
	}
	all, err := certs.ReadTruststore(fs, config.Truststore{Location: s.file, Password: s.password, Certificates: s.text})
	if err != nil {
		return nil, s.withPropertyName(err)
	}
	return certs.Pool(all), nil
}

// withPropertyName rewrites an error from package certs so that it names the property that the user set, instead of
// the equivalent Java property.
func (s certSource) withPropertyName(err error) error {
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

// certificate loads the client's certificate chain and private key for mTLS.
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
		return nil, from.withPropertyName(err)
	}
	return &pair, nil
}
