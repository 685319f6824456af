package certs

import (
	"cmp"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"slices"
)

// These are the magic numbers at the start of Java's JKS and JCEKS files.
const (
	magicJKS   = 0xfeedfeed
	magicJCEKS = 0xcececece
)

// binaryStore is the content of a PKCS12 or JKS file. One file can serve as both keystore and truststore.
type binaryStore struct {
	keys    []func(password string) (pkcs8 []byte, err error)
	leaves  [][]byte // the leaf certificates of the private keys
	chains  [][]byte // the leaf certificates and their possible issuers
	trusted [][]byte // trusted certificates, as added by `keytool -importcert`
}

// readBinary parses a PKCS12 or JKS file. The format is detected from the first bytes, because Java writes PKCS12
// by default and reads either format whatever the configured type is.
func readBinary(data []byte, password string) (binaryStore, error) {
	if len(data) < 4 {
		return binaryStore{}, errors.New("it is empty, or still being written")
	}
	switch binary.BigEndian.Uint32(data) {
	case magicJKS:
		return readJKS(data, password)
	case magicJCEKS:
		return binaryStore{}, errors.New("JCEKS files are not supported; convert it with `keytool -importkeystore -deststoretype PKCS12`")
	}
	return readPKCS12(data, password)
}

// keystoreEntries decrypts the private keys, and returns the keys with their certificate chains.
func (s binaryStore) keystoreEntries(password, keyPassword string) (entries, error) {
	found := certificatesOf(s.chains)
	for _, unlock := range s.keys {
		der, err := unlock(cmp.Or(keyPassword, password))
		// Retry with the store's password, because keytool ignores -keypass for PKCS12.
		if errors.Is(err, errPassword) && keyPassword != "" {
			der, err = unlock(password)
		}
		if errors.Is(err, errPassword) {
			return entries{}, errKeyPassword
		} else if err != nil {
			return entries{}, err
		}
		// Skip keys of unsupported types. Older versions of keytool generate DSA keys by default.
		if key, err := x509.ParsePKCS8PrivateKey(der); err == nil {
			found.keys = append(found.keys, key)
		}
	}
	if len(s.keys) > 0 && len(found.keys) == 0 {
		return entries{}, errors.New("the private key is neither RSA, ECDSA nor Ed25519")
	}
	return found, nil
}

// trustedEntries returns the certificates that are marked as trusted. As in Java, a CA that appears only in a
// private key's chain is not trusted. If no certificate is marked, the self-signed certificates of the file's own
// keys are returned.
func (s binaryStore) trustedEntries() (entries, error) {
	if len(s.trusted) > 0 {
		return certificatesOf(s.trusted), nil
	}
	found := certificatesOf(s.leaves)
	found.certs = slices.DeleteFunc(found.certs, func(c *x509.Certificate) bool { return !hasSigned(c, c) })
	if len(found.certs) == 0 {
		return entries{}, errors.New("none of its certificates is marked as trusted; add the authority with `keytool -importcert`, " +
			"or name a PEM file")
	}
	return found, nil
}

func certificatesOf(list [][]byte) (found entries) {
	for _, der := range list {
		found.addCertificate(der)
	}
	return found
}
