package certs

import (
	"cmp"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"slices"
)

// The first bytes of Java's own formats.
const (
	magicJKS   = 0xfeedfeed
	magicJCEKS = 0xcececece
)

// binaryStore is what a PKCS12 or JKS file holds. One file can be keystore and truststore.
type binaryStore struct {
	keys    []func(password string) (pkcs8 []byte, err error)
	leaves  [][]byte // the certificates of the keys
	chains  [][]byte // these, and what may have signed them
	trusted [][]byte // what `keytool -importcert` has added
}

// readBinary reads a PKCS12 or JKS file. Java writes PKCS12 where nobody asks for JKS, and
// reads each under the other's name: the first bytes tell.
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

// own are the private keys and their certificates.
func (s binaryStore) own(password, keyPassword string) (entries, error) {
	found := certificatesOf(s.chains)
	for _, unlock := range s.keys {
		der, err := unlock(cmp.Or(keyPassword, password))
		if errors.Is(err, errPassword) && keyPassword != "" { // keytool ignores -keypass for PKCS12
			der, err = unlock(password)
		}
		if errors.Is(err, errPassword) {
			return entries{}, errKeyPassword
		} else if err != nil {
			return entries{}, err
		}
		if key, err := x509.ParsePKCS8PrivateKey(der); err == nil { // keytool used to make DSA keys unless told otherwise
			found.keys = append(found.keys, key)
		}
	}
	if len(s.keys) > 0 && len(found.keys) == 0 {
		return entries{}, errors.New("the private key is neither RSA, ECDSA nor Ed25519")
	}
	return found, nil
}

// authorities are the certificates that were added to be trusted. What has only signed a key's
// certificate is none of them, in Java either. A file without any vouches for its own keys, if
// they have signed their certificates themselves.
func (s binaryStore) authorities() (entries, error) {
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
