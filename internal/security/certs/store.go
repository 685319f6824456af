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

// fileMax is the largest file that is read, in bytes. A list of all public authorities
// has a fifth of that.
const fileMax = 1 << 20

// entries are what a file holds.
type entries struct {
	keys  []crypto.PrivateKey
	certs []*x509.Certificate
	odd   []error // why other certificates are left out
}

// addCertificate leaves out one that Go cannot read, such as one with a negative serial number:
// the others of a bundle are no worse for it.
func (e *entries) addCertificate(der []byte) {
	if c, err := x509.ParseCertificate(der); err != nil {
		e.odd = append(e.odd, fmt.Errorf("certificate %d cannot be read: %w", len(e.certs)+len(e.odd)+1, err))
	} else {
		e.certs = append(e.certs, c)
	}
}

// lacking is why something is missing: a certificate that was left out, or else what it is told.
func (e *entries) lacking(otherwise error) error {
	if len(e.odd) > 0 {
		return fmt.Errorf("%w: %w", otherwise, e.odd[0])
	}
	return otherwise
}

// ReadKeystore reads a private key and its certificates. Of several keys it takes the best for
// a use. The error names the setting to change.
func ReadKeystore(fs vfs.FS, k config.Keystore, use Use) (tls.Certificate, error) {
	pair, _, err := readKeystore(fs, k, use)
	return pair, err
}

// readKeystore also returns what an operator should know of the file.
func readKeystore(fs vfs.FS, k config.Keystore, use Use) (pair tls.Certificate, remarks []string, err error) {
	where, found, err := readEntries(fs, k)
	if err == nil {
		pair, err = pairOf(found, use)
	}
	if err != nil {
		return tls.Certificate{}, nil, fmt.Errorf("%s: %w", where, err)
	}
	remarks = found.remarks(where)
	if len(found.keys) > 1 {
		remarks = append(remarks, fmt.Sprintf("%s: of %d private keys, only that of %q (serial number %x) is used", where, len(found.keys),
			pair.Leaf.Subject.String(), pair.Leaf.SerialNumber))
	}
	return pair, remarks, nil
}

func (e *entries) remarks(where string) []string {
	if len(e.odd) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s: %d of its certificates are left out: %v", where, len(e.odd), e.odd[0])}
}

func readEntries(fs vfs.FS, k config.Keystore) (where string, found entries, err error) {
	if k.Location == "" {
		if found, err = parsePEM([]byte(k.Key), k.KeyPassword); err != nil {
			return "ssl.keystore.key", found, err
		}
		chain, err := parsePEM([]byte(k.Chain), "")
		found.certs, found.odd = append(found.certs, chain.certs...), append(found.odd, chain.odd...)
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
		found, err = store.own(k.Password, k.KeyPassword)
	}
	return where, found, err
}

// readKeyFiles reads a keystore. A name that ends in a slash is a directory, as Kubernetes mounts a Secret for TLS.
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

// ReadTruststore reads the certificates of a truststore. There is at least one. The error
// names the setting to change.
func ReadTruststore(fs vfs.FS, t config.Truststore) ([]*x509.Certificate, error) {
	authorities, _, err := readTruststore(fs, t)
	return authorities, err
}

// readTruststore also returns what an operator should know of the file.
func readTruststore(fs vfs.FS, t config.Truststore) (authorities []*x509.Certificate, remarks []string, err error) {
	where := "ssl.truststore.certificates"
	if t.Location != "" {
		where = "ssl.truststore.location=" + t.Location
	}
	found, err := readAuthorities(fs, t)
	if err == nil && len(found.certs) == 0 {
		err = found.lacking(errors.New("it has no certificate of an authority"))
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", where, err)
	}
	return found.certs, found.remarks(where), nil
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
	return store.authorities()
}

// Pool is a list of authorities as package tls wants it.
func Pool(authorities []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, a := range authorities {
		pool.AddCert(a)
	}
	return pool
}

// isPEM reports whether a file is text: its content counts, not its name or type, as one
// kind is often taken for the other.
func isPEM(data []byte) bool { return bytes.Contains(data, []byte("-----BEGIN ")) }
