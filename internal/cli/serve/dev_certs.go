package serve

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"time"

	"holdfast/internal/cli/connect"
)

// The certificates of `dev --secure` are valid for a year, and are regenerated at the first start within their last
// month.
const (
	devCertValid = 365 * 24 * time.Hour
	devCertRenew = 30 * 24 * time.Hour
)

// devCertificate ensures that the file `keystore` holds a certificate for all of `names`, and the file `authority`
// the CA certificate for clients. The CA's key signs once and is then discarded.
func devCertificate(keystore, authority string, names []string, now time.Time) error {
	if pair, err := tls.LoadX509KeyPair(keystore, keystore); err == nil && now.Before(pair.Leaf.NotAfter.Add(-devCertRenew)) {
		if _, err := os.Stat(authority); err == nil && coversAll(pair.Leaf, names) {
			return nil
		}
	}
	ca := &x509.Certificate{Subject: pkix.Name{CommonName: "holdfast dev --secure"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign, SerialNumber: big.NewInt(now.UnixNano()),
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(devCertValid)}
	own := &x509.Certificate{Subject: pkix.Name{CommonName: "broker"}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, SerialNumber: big.NewInt(now.UnixNano() + 1),
		NotBefore: ca.NotBefore, NotAfter: ca.NotAfter}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			own.IPAddresses = append(own.IPAddresses, ip)
		} else {
			own.DNSNames = append(own.DNSNames, name)
		}
	}
	caKey, err := ecdsa.GenerateKey(elliptic.P256(), nil)
	if err != nil {
		return err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), nil)
	if err != nil {
		return err
	}
	caRaw, err := x509.CreateCertificate(nil, ca, ca, caKey.Public(), caKey)
	if err != nil {
		return fmt.Errorf("make a certificate: %w", err)
	}
	raw, err := x509.CreateCertificate(nil, own, ca, key.Public(), caKey)
	if err != nil {
		return fmt.Errorf("make a certificate: %w", err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	var text bytes.Buffer
	for _, b := range []*pem.Block{{Type: "PRIVATE KEY", Bytes: secret}, {Type: "CERTIFICATE", Bytes: raw}} {
		if err := pem.Encode(&text, b); err != nil {
			return err
		}
	}
	if err := connect.ReplacePrivate(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: caRaw})); err != nil {
		return err
	}
	return connect.ReplacePrivate(keystore, text.Bytes())
}

func coversAll(c *x509.Certificate, names []string) bool {
	for _, name := range names {
		if c.VerifyHostname(name) != nil {
			return false
		}
	}
	return true
}
