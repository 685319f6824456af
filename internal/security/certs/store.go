package certs

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
)

// fileMax is the largest file that is read, in bytes. A list of all public authorities
// has a fifth of that.
const fileMax = 1 << 20

// entries are what a file holds.
type entries struct {
	key   crypto.PrivateKey // nil: none
	certs []*x509.Certificate
}

// ReadKeystore reads a private key and its certificates. The error names the setting to
// change.
func ReadKeystore(fs vfs.FS, k config.Keystore) (tls.Certificate, error) {
	where, found, err := readEntries(fs, k)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%s: %w", where, err)
	}
	pair, err := pairOf(found)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%s: %w", where, err)
	}
	return pair, nil
}

func readEntries(fs vfs.FS, k config.Keystore) (where string, found entries, err error) {
	if k.Location == "" {
		if found, err = parsePEM([]byte(k.Key), k.KeyPassword); err != nil {
			return "ssl.keystore.key", found, err
		}
		chain, err := parsePEM([]byte(k.Chain), "")
		found.certs = append(found.certs, chain.certs...)
		return "ssl.keystore.certificate.chain", found, err
	}
	where = "ssl.keystore.location=" + k.Location
	data, err := vfs.ReadFile(fs, k.Location, fileMax)
	if err != nil {
		return where, found, err
	}
	if isPEM(data) {
		found, err = parsePEM(data, k.KeyPassword)
		return where, found, err
	}
	found, err = parseBinary(data, k.Password, k.KeyPassword, true)
	if errors.Is(err, errPassword) {
		err = fmt.Errorf("%w; check ssl.keystore.password", err)
	}
	return where, found, err
}

// ReadTruststore reads the certificates of a truststore. There is at least one. The error
// names the setting to change.
func ReadTruststore(fs vfs.FS, t config.Truststore) ([]*x509.Certificate, error) {
	where, data := "ssl.truststore.certificates", []byte(t.Certificates)
	if t.Location != "" {
		where = "ssl.truststore.location=" + t.Location
		var err error
		if data, err = vfs.ReadFile(fs, t.Location, fileMax); err != nil {
			return nil, fmt.Errorf("%s: %w", where, err)
		}
	}
	found, err := entries{}, error(nil)
	if isPEM(data) || t.Location == "" {
		found, err = parsePEM(data, "")
	} else if found, err = parseBinary(data, t.Password, "", false); errors.Is(err, errPassword) {
		err = fmt.Errorf("%w; check ssl.truststore.password", err)
	}
	if err == nil && len(found.certs) == 0 {
		err = errors.New("it has no certificate of an authority")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", where, err)
	}
	return found.certs, nil
}

// isPEM reports whether a file is text: its content counts, not its name or type, as one
// kind is often taken for the other.
func isPEM(data []byte) bool { return bytes.Contains(data, []byte("-----BEGIN ")) }
