package certs

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

var errPassword = errors.New("the password is wrong, or the file is damaged")

// The first bytes of Java's own formats.
const (
	magicJKS   = 0xfeedfeed
	magicJCEKS = 0xcececece
)

// parseBinary reads a PKCS12 or JKS file. Java writes PKCS12 where nobody asks for JKS, and
// reads each under the other's name: the first bytes tell. own says which of the two things
// such files are made for is wanted: a private key, or the certificates of authorities.
func parseBinary(data []byte, password, keyPassword string, own bool) (entries, error) {
	if len(data) < 4 {
		return entries{}, errors.New("it is empty, or still being written")
	}
	switch binary.BigEndian.Uint32(data) {
	case magicJKS:
		return parseJKS(data, password, cmp.Or(keyPassword, password), own)
	case magicJCEKS:
		return entries{}, errors.New("JCEKS files are not supported; convert it with `keytool -importkeystore -deststoretype PKCS12`")
	}
	var found entries
	var leaf *x509.Certificate
	var err error
	if own {
		if found.key, leaf, found.certs, err = pkcs12.DecodeChain(data, password); leaf != nil {
			found.certs = append([]*x509.Certificate{leaf}, found.certs...)
		}
	} else {
		found.certs, err = pkcs12.DecodeTrustStore(data, password)
	}
	switch {
	case errors.Is(err, pkcs12.ErrIncorrectPassword):
		return entries{}, errPassword
	case err != nil && !own && !strings.Contains(err.Error(), "error reading P12 data"):
		return entries{}, fmt.Errorf("it is not a truststore: that holds only what `keytool -importcert` adds; a PEM file works as well "+
			"(%w)", err)
	case err != nil:
		return entries{}, fmt.Errorf("it cannot be read as PKCS12, JKS or PEM: %w", err)
	}
	return found, nil
}

func parseJKS(data []byte, password, keyPassword string, own bool) (found entries, err error) {
	ks := keystore.New(keystore.WithOrderedAliases())
	if err := ks.Load(bytes.NewReader(data), []byte(password)); err != nil && (password != "" || len(ks.Aliases()) == 0) {
		// Without a password the entries are read and not verified, as Java does it.
		return entries{}, errPassword
	}
	for _, alias := range ks.Aliases() {
		var certs []keystore.Certificate
		switch {
		case own && ks.IsPrivateKeyEntry(alias):
			if found.key != nil {
				return entries{}, errors.New("it has several private keys; keep one")
			}
			entry, err := ks.GetPrivateKeyEntry(alias, []byte(keyPassword))
			if err != nil {
				return entries{}, errors.New("the private key cannot be decrypted; check ssl.key.password")
			}
			if found.key, err = x509.ParsePKCS8PrivateKey(entry.PrivateKey); err != nil {
				return entries{}, errors.New("the private key is neither RSA, ECDSA nor Ed25519")
			}
			certs = entry.CertificateChain
		case !own && ks.IsTrustedCertificateEntry(alias):
			entry, err := ks.GetTrustedCertificateEntry(alias)
			if err != nil {
				return entries{}, err
			}
			certs = append(certs, entry.Certificate)
		}
		for _, c := range certs {
			parsed, err := x509.ParseCertificate(c.Content)
			if err != nil {
				return entries{}, fmt.Errorf("a certificate cannot be read: %w", err)
			}
			found.certs = append(found.certs, parsed)
		}
	}
	return found, nil
}
