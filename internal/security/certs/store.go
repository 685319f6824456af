package certs

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
)

// fileMax is the maximum size in bytes of a keystore or truststore file. A bundle of all public CAs is about a
// fifth of this size.
const fileMax = 1 << 20

// entries holds the private keys and certificates parsed from a file.
type entries struct {
	keys    []crypto.PrivateKey
	certs   []*x509.Certificate
	skipped []error // one error for each certificate that could not be parsed
}

// addCertificate parses and adds a DER certificate. A certificate that Go cannot parse, such as one with a negative
// serial number, is skipped so that the rest of the bundle stays usable.
func (e *entries) addCertificate(der []byte) {
	if c, err := x509.ParseCertificate(der); err != nil {
		e.skipped = append(e.skipped, fmt.Errorf("certificate %d cannot be read: %w", len(e.certs)+len(e.skipped)+1, err))
	} else {
		e.certs = append(e.certs, c)
	}
}

// explainMissing returns the error `otherwise`, extended with the parse error of the first skipped certificate if
// there is one. The skipped certificate may be the reason that something is missing.
func (e *entries) explainMissing(otherwise error) error {
	if len(e.skipped) > 0 {
		return fmt.Errorf("%w: %w", otherwise, e.skipped[0])
	}
	return otherwise
}

// ReadKeystore reads a private key and its certificate chain. If the keystore has several keys, it chooses the key
// that best suits `use`. An error names the setting to correct.
func ReadKeystore(fs vfs.FS, k config.Keystore, use Use) (tls.Certificate, error) {
	pair, _, err := readKeystore(fs, k, use)
	return pair, err
}

// readKeystore is like ReadKeystore, but also returns warnings about skipped certificates and unused keys.
func readKeystore(fs vfs.FS, k config.Keystore, use Use) (pair tls.Certificate, remarks []string, err error) {
	where, found, err := readEntries(fs, k)
	if err == nil {
		pair, err = pairOf(found, use)
	}
	if err != nil {
		return tls.Certificate{}, nil, fmt.Errorf("%s: %w", where, err)
	}
	remarks = found.warnings(where)
	if len(found.keys) > 1 {
		remarks = append(remarks, fmt.Sprintf("%s: of %d private keys, only that of %q (serial number %x) is used", where, len(found.keys),
			pair.Leaf.Subject.String(), pair.Leaf.SerialNumber))
	}
	return pair, remarks, nil
}

func (e *entries) warnings(where string) []string {
	if len(e.skipped) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s: %d of its certificates are left out: %v", where, len(e.skipped), e.skipped[0])}
}

func readEntries(fs vfs.FS, k config.Keystore) (where string, found entries, err error) {
	if k.Location == "" {
		if found, err = parsePEM([]byte(k.Key), k.KeyPassword); err != nil {
			return "ssl.keystore.key", found, err
		}
		chain, err := parsePEM([]byte(k.Chain), "")
		found.certs, found.skipped = append(found.certs, chain.certs...), append(found.skipped, chain.skipped...)
		return "ssl.keystore.certificate.chain", found, err
	}
	where = "ssl.keystore.location=" + k.Location
	data, err := readKeyFiles(fs, k.Location)
	if err != nil {
		return where, found, err
	}
	if isPEM(data) {
		found, err = parsePEM(data, k.KeyPassword)
		return where, found, err
	}
	store, err := readBinary(data, k.Password)
	if errors.Is(err, errPassword) {
		err = fmt.Errorf("%w; check ssl.keystore.password", err)
	}
	if err == nil {
		found, err = store.keystoreEntries(k.Password, k.KeyPassword)
	}
	return where, found, err
}

// readKeyFiles returns the contents of a keystore. A location that ends in a slash is a directory with tls.key and
// tls.crt, as Kubernetes mounts a TLS Secret.
func readKeyFiles(fs vfs.FS, location string) ([]byte, error) {
	if !strings.HasSuffix(location, "/") {
		return vfs.ReadFile(fs, location, fileMax)
	}
	key, err := vfs.ReadFile(fs, location+"tls.key", fileMax)
	if err != nil {
		return nil, err
	}
	chain, err := vfs.ReadFile(fs, location+"tls.crt", fileMax)
	return bytes.Join([][]byte{key, chain}, []byte("\n")), err
}

// ReadTruststore returns the CA certificates of a truststore, and fails if there are none. An error names the
// setting to correct.
func ReadTruststore(fs vfs.FS, t config.Truststore) ([]*x509.Certificate, error) {
	authorities, _, err := readTruststore(fs, t)
	return authorities, err
}

// readTruststore is like ReadTruststore, but also returns warnings about skipped certificates.
func readTruststore(fs vfs.FS, t config.Truststore) (authorities []*x509.Certificate, remarks []string, err error) {
	where := "ssl.truststore.certificates"
	if t.Location != "" {
		where = "ssl.truststore.location=" + t.Location
	}
	found, err := readAuthorities(fs, t)
	if err == nil && len(found.certs) == 0 {
		err = found.explainMissing(errors.New("it has no certificate of an authority"))
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", where, err)
	}
	return found.certs, found.warnings(where), nil
}

func readAuthorities(fs vfs.FS, t config.Truststore) (entries, error) {
	if t.Location == "" {
		return parsePEM([]byte(t.Certificates), "")
	}
	data, err := vfs.ReadFile(fs, t.Location, fileMax)
	if err != nil {
		return entries{}, err
	}
	if isPEM(data) {
		return parsePEM(data, "")
	}
	store, err := readBinary(data, t.Password)
	if errors.Is(err, errPassword) {
		err = fmt.Errorf("%w; check ssl.truststore.password", err)
	}
	if err != nil {
		return entries{}, err
	}
	return store.trustedEntries()
}

// Pool returns an x509.CertPool that contains the given CA certificates.
func Pool(authorities []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, a := range authorities {
		pool.AddCert(a)
	}
	return pool
}

// isPEM reports whether the data is PEM text. The format is detected from the content, because file names and
// configured store types are often wrong.
func isPEM(data []byte) bool { return bytes.Contains(data, []byte("-----BEGIN ")) }
