package certs_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"log/slog"
	"math/big"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/certs"
	"holdfast/internal/security/certs/certstest"
	"holdfast/tests/harness/logtest"
)

var serving = certs.Use{As: x509.ExtKeyUsageServerAuth}

// names returns the common names of the certificates in a chain.
func names(chain [][]byte) string {
	var all []string
	for _, der := range chain {
		all = append(all, must(x509.ParseCertificate(der)).Subject.CommonName)
	}
	return strings.Join(all, " ")
}

// Reads the keystores that testdata/make.sh generated with other tools.
func TestReadKeystore_OfOtherPrograms(t *testing.T) {
	for _, c := range []struct{ file, password, keyPassword string }{
		{"plain.p12", "changeit", "ignored by keytool"}, {"no-mac.p12", "changeit", ""}, {"java8.p12", "changeit", ""},
		{"sha384.p12", "changeit", ""}, {"wide.p12", "пароль🔑", ""}, {"latin1.p12", "grün", ""}, {"wide.jks", "пароль", "schlüssel€"},
		{"all.p12", "changeit", ""}, {"all.jks", "changeit", ""},
	} {
		k := config.Keystore{Location: "testdata/" + c.file, Password: c.password, KeyPassword: c.keyPassword}
		if pair, err := certs.ReadKeystore(vfs.OS{}, k, serving); err != nil || names(pair.Certificate) != "broker ca" {
			t.Errorf("%s: %q, %v", c.file, names(pair.Certificate), err)
		}
		k.Password += "x"
		_, err := certs.ReadKeystore(vfs.OS{}, k, serving)
		if err == nil || !strings.Contains(err.Error(), "check ssl.keystore.password") {
			t.Errorf("%s with a wrong password: %v", c.file, err)
		}
	}
	bundle := string(must(os.ReadFile("testdata/bundle.pem")))
	for i, key := range strings.SplitAfterN(string(must(os.ReadFile("testdata/locked-keys.pem"))), "END ENCRYPTED PRIVATE KEY-----", 7) {
		k := config.Keystore{Key: key, Chain: bundle, KeyPassword: "changeit"}
		if pair, err := certs.ReadKeystore(vfs.OS{}, k, serving); err != nil || names(pair.Certificate) != "broker ca" {
			t.Errorf("key %d: %q, %v", i, names(pair.Certificate), err)
		}
		k.KeyPassword = "hush"
		if _, err := certs.ReadKeystore(vfs.OS{}, k, serving); err == nil || !strings.Contains(err.Error(), "check ssl.key.password") {
			t.Errorf("key %d with a wrong password: %v", i, err)
		}
	}
}

// openLengths re-encodes DER as BER, with indefinite lengths wherever they are allowed and with octet strings split
// in two.
func openLengths(der []byte) (ber []byte) {
	for len(der) > 0 {
		var v asn1.RawValue
		der = must(asn1.Unmarshal(der, &v))
		switch {
		case v.IsCompound:
			ber = slices.Concat(ber, []byte{v.FullBytes[0], 0x80}, openLengths(v.Bytes), []byte{0, 0})
		case v.FullBytes[0] == asn1.TagOctetString && len(v.Bytes) > 1:
			ber = slices.Concat(ber, []byte{0x24, 0x80}, must(asn1.Marshal(v.Bytes[:1])), must(asn1.Marshal(v.Bytes[1:])), []byte{0, 0})
		default:
			ber = append(ber, v.FullBytes...)
		}
	}
	return ber
}

func TestReadKeystore_EveryEncodingOfPKCS12(t *testing.T) {
	own := certstest.New(t).Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
	read := func(file []byte, password string) error {
		fs := vfs.NewMem(1)
		write(t, fs, "/x", file)
		_, err := certs.ReadKeystore(fs, config.Keystore{Location: "/x", Password: password}, serving)
		return err
	}
	for i, e := range []*pkcs12.Encoder{pkcs12.LegacyDES, pkcs12.Modern2023, pkcs12.Modern2026} {
		for _, password := range []string{"", "changeit"} {
			file := must(e.Encode(own.Key, own.Cert, nil, password))
			if der, ber := read(file, password), read(openLengths(file), password); der != nil || ber != nil {
				t.Errorf("encoder %d, password %q: DER %v, BER %v", i, password, der, ber)
			}
			file[len(file)/2] ^= 1
			if read(file, password) == nil {
				t.Errorf("encoder %d, password %q: a changed file is read", i, password)
			}
		}
	}
	if err := read(must(pkcs12.Passwordless.Encode(own.Key, own.Cert, nil, "")), "not needed"); err != nil {
		t.Error(err)
	}
}

// If a keystore is used as a truststore, neither its key entries nor their issuers may become trusted CAs.
func TestReadTruststore_OnlyWhatIsTrusted(t *testing.T) {
	for file, want := range map[string]string{"all.p12": "clients", "all.jks": "clients", "self-signed.p12": "ca", "plain.p12": "",
		"bundle.pem": "broker ca"} {
		list, err := certs.ReadTruststore(vfs.OS{}, config.Truststore{Location: "testdata/" + file, Password: "changeit"})
		var all [][]byte
		for _, c := range list {
			all = append(all, c.Raw)
		}
		if names(all) != want || (err == nil) != (want != "") {
			t.Errorf("%s: %q, %v; want %q", file, names(all), err, want)
		}
	}
}

func TestReadKeystore_ChoosesAmongKeys(t *testing.T) {
	k := config.Keystore{Location: "testdata/all.p12", Password: "changeit"}
	if pair, err := certs.ReadKeystore(vfs.OS{}, k, certs.Use{As: x509.ExtKeyUsageClientAuth}); names(pair.Certificate) != "ann ca" {
		t.Errorf("for a client: %q, %v", names(pair.Certificate), err)
	}
	authority, fs := certstest.New(t), vfs.NewMem(1)
	write(t, fs, "/x", jks(t, func(ks keystore.KeyStore) {
		for name, valid := range map[string]time.Duration{"expired": -time.Minute, "old": time.Hour, "renewed": 2 * time.Hour} {
			i := authority.Issue(t, pkix.Name{CommonName: name}, valid)
			if err := ks.SetPrivateKeyEntry(name, keystore.PrivateKeyEntry{PrivateKey: must(x509.MarshalPKCS8PrivateKey(i.Key)),
				CertificateChain: []keystore.Certificate{{Type: "X509", Content: i.Cert.Raw}}}, []byte("changeit")); err != nil {
				t.Fatal(err)
			}
		}
	}))
	k.Location = "/x"
	if pair, err := certs.ReadKeystore(fs, k, certs.Use{Now: clock.Real{}.Now()}); names(pair.Certificate) != "renewed" {
		t.Errorf("of three ages: %q, %v", names(pair.Certificate), err)
	}
}

func TestSource_SaysWhatIsLeftOut(t *testing.T) {
	var said logtest.Buffer
	_, err := certs.Open(certs.Options{Name: "SSL", FS: vfs.OS{}, Clock: clock.Real{}, Log: slog.New(slog.NewTextHandler(&said, nil)),
		TLS: config.TLS{Keystore: config.Keystore{Location: "testdata/all.jks", Password: "changeit"},
			Truststore: config.Truststore{Location: "testdata/bundle.pem"}, ClientAuth: config.ClientAuthRequired}})
	for _, want := range []string{`of 2 private keys, only that of \"CN=broker\"`, "bundle.pem: 1 of its certificates", "negative serial"} {
		if err != nil || !strings.Contains(said.String(), want) {
			t.Errorf("%v; the log lacks %q: %s", err, want, said.String())
		}
	}
}

// The chain must be built across an issuer name in different case, a CA with a renewed key, and a cross-signed
// root. A certificate that signed nothing in the chain must be left out.
func TestReadKeystore_TheWholeChain(t *testing.T) {
	keys := make([]*ecdsa.PrivateKey, 6)
	for i := range keys {
		keys[i] = must(ecdsa.GenerateKey(elliptic.P256(), nil))
	}
	text := func(name string, key int, issuer string, by int) string {
		own := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}}
		parent := &x509.Certificate{Subject: pkix.Name{CommonName: issuer}}
		return certstest.Text("CERTIFICATE", must(x509.CreateCertificate(nil, own, parent, keys[key].Public(), keys[by])))
	}
	chain := text("mid", 5, "mid", 5) + text("root", 3, "root", 3) + text("mid", 2, "root", 3) + text("root", 3, "older", 4) +
		text("mid", 1, "mid", 2) + text("broker", 0, "MID", 1)
	key := certstest.Text("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(keys[0])))
	pair, err := certs.ReadKeystore(vfs.OS{}, config.Keystore{Key: key, Chain: chain}, serving)
	if got := names(pair.Certificate); got != "broker mid mid root root" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestSource_ReloadsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority, fs := certstest.New(t), vfs.NewMem(1)
		renew := func(valid time.Duration) time.Time {
			i := authority.Issue(t, pkix.Name{CommonName: "broker"}, valid)
			write(t, fs, "/broker.pem", []byte(i.KeyPEM(t)+i.PEM()))
			return i.Cert.NotAfter
		}
		renew(time.Hour)
		write(t, fs, "/ca.pem", []byte(authority.PEM()))
		s := listener(t, fs)
		go s.Run(t.Context())
		synctest.Wait()
		ends := renew(2 * time.Hour)
		s.Reload()
		synctest.Wait()
		if !s.Expires().Equal(ends) {
			t.Error("the old certificate is in use")
		}
	})
}
