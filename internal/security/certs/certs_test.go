package certs_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/certs"
	"holdfast/internal/security/certs/certstest"
	"holdfast/tests/harness/logtest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func write(t testing.TB, fs vfs.FS, name string, data []byte) {
	t.Helper()
	f, err := fs.OpenFile(name, vfs.Write|vfs.Create|vfs.Truncate)
	if err == nil {
		_, err = f.WriteAt(data, 0)
		f.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}

func jks(t testing.TB, set func(keystore.KeyStore)) []byte {
	ks := keystore.New()
	set(ks)
	var out bytes.Buffer
	if err := ks.Store(&out, []byte("changeit")); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestReadKeystore(t *testing.T) {
	authority := certstest.New(t)
	own := authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
	other := authority.Issue(t, pkix.Name{CommonName: "other"}, time.Hour)
	chain := []*x509.Certificate{authority.Cert}
	der := must(x509.MarshalPKCS8PrivateKey(own.Key))
	locked := must(pkcs8.MarshalPrivateKey(own.Key, []byte("secret"), nil))
	lockedPEM := strings.NewReplacer("PRIVATE", "ENCRYPTED PRIVATE").Replace(certstest.Text("PRIVATE KEY", locked))
	pbes2 := []byte("\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0d") // the OID's last byte selects the encryption scheme
	oldPEM := strings.NewReplacer("PRIVATE", "ENCRYPTED PRIVATE").Replace(certstest.Text("PRIVATE KEY",
		bytes.Replace(locked, pbes2, append(pbes2[:8:8], 1), 1)))
	java := jks(t, func(ks keystore.KeyStore) {
		chain := []keystore.Certificate{{Type: "X509", Content: own.Cert.Raw}, {Type: "X509", Content: authority.Cert.Raw}}
		entry := keystore.PrivateKeyEntry{PrivateKey: der, CertificateChain: chain}
		if err := ks.SetPrivateKeyEntry("broker", entry, []byte("changeit")); err != nil {
			t.Fatal(err)
		}
	})
	p12 := must(pkcs12.Modern.Encode(own.Key, own.Cert, chain, "changeit"))
	for _, tc := range []struct {
		name string
		file []byte
		k    config.Keystore
		want string // substring of the error; empty for success
	}{
		{"PEM", []byte(own.KeyPEM(t) + own.PEM() + authority.PEM()), config.Keystore{}, ""},
		{"PEM in another order", []byte(authority.PEM() + own.PEM() + own.KeyPEM(t)), config.Keystore{}, ""},
		{"PEM on one line", []byte(strings.ReplaceAll(own.KeyPEM(t)+own.PEM()+authority.PEM(), "\n", " ")), config.Keystore{}, ""},
		{"encrypted PEM", []byte(lockedPEM + own.PEM() + authority.PEM()), config.Keystore{KeyPassword: "secret"}, ""},
		{"PKCS12", p12, config.Keystore{Password: "changeit"}, ""},
		{"JKS", java, config.Keystore{Password: "changeit"}, ""},
		{"no file", nil, config.Keystore{}, "not exist"},
		{"an empty file", []byte{}, config.Keystore{}, "still being written"},
		{"something else", []byte("hello, this is no certificate"), config.Keystore{}, "cannot be read as PKCS12, JKS or PEM"},
		{"half a PEM", []byte(own.KeyPEM(t) + own.PEM()[:300]), config.Keystore{}, "still being written"},
		{"half a PKCS12", p12[:len(p12)/2], config.Keystore{Password: "changeit"}, "cannot be read"},
		{"half a JKS", java[:len(java)/2], config.Keystore{Password: "changeit"}, "damaged"},
		{"only a key", []byte(own.KeyPEM(t)), config.Keystore{}, "no certificate"},
		{"only a certificate", []byte(own.PEM()), config.Keystore{}, "no private key"},
		{"a key of another", []byte(other.KeyPEM(t) + own.PEM()), config.Keystore{}, "does not belong to the certificate of"},
		{"a key encrypted in an old way", []byte(oldPEM + own.PEM()), config.Keystore{KeyPassword: "secret"}, "openssl pkcs8 -topk8 -v2"},
		{"no password for the key", []byte(lockedPEM + own.PEM()), config.Keystore{}, "set ssl.key.password"},
		{"a wrong one for the key", []byte(lockedPEM + own.PEM()), config.Keystore{KeyPassword: "hush"}, "check ssl.key.password"},
		{"a wrong one for PKCS12", p12, config.Keystore{Password: "hush"}, "check ssl.keystore.password"},
		{"a wrong one for JKS", java, config.Keystore{Password: "hush"}, "check ssl.keystore.password"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fs := vfs.NewMem(1)
			if tc.file != nil {
				write(t, fs, "/broker.store", tc.file)
			}
			tc.k.Location = "/broker.store"
			pair, err := certs.ReadKeystore(fs, tc.k, serving)
			switch {
			case tc.want == "" && (err != nil || len(pair.Certificate) != 2 || !pair.Leaf.Equal(own.Cert)):
				t.Errorf("%d certificates, %v", len(pair.Certificate), err)
			case tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)):
				t.Errorf("%v, want %q", err, tc.want)
			case err != nil && !strings.Contains(err.Error(), "ssl.keystore.location=/broker.store"):
				t.Errorf("%v does not name the setting", err)
			case err != nil && strings.Contains(err.Error(), "hush"):
				t.Errorf("%v shows a password", err)
			}
		})
	}
	if _, err := certs.ReadKeystore(vfs.NewMem(1), config.Keystore{Key: own.KeyPEM(t), Chain: own.PEM()}, serving); err != nil {
		t.Error(err)
	}
}

func TestSource_ReadsADirectory(t *testing.T) {
	authority, fs := certstest.New(t), vfs.NewMem(1)
	first := authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
	second := authority.Issue(t, pkix.Name{CommonName: "broker"}, 2*time.Hour)
	o := certs.Options{Name: "SSL", FS: fs, Clock: &clock.Wall{}, Log: slog.New(slog.DiscardHandler),
		TLS: config.TLS{Keystore: config.Keystore{Location: "/"}, ClientAuth: config.ClientAuthNone}}
	write(t, fs, "/tls.key", []byte(strings.TrimSpace(first.KeyPEM(t))))
	if _, err := certs.Open(o); err == nil || !strings.Contains(err.Error(), "tls.crt") {
		t.Fatalf("without a certificate: %v", err)
	}
	write(t, fs, "/tls.crt", []byte(first.PEM()))
	s := must(certs.Open(o))
	write(t, fs, "/tls.key", []byte(second.KeyPEM(t)))
	if s.Refresh(); !s.Expires().Equal(first.Cert.NotAfter) {
		t.Error("half a renewal is in use")
	}
	write(t, fs, "/tls.crt", []byte(second.PEM()))
	if s.Refresh(); !s.Expires().Equal(second.Cert.NotAfter) {
		t.Error("the renewed certificate is not in use")
	}
}

func TestReadTruststore(t *testing.T) {
	authority := certstest.New(t)
	java := jks(t, func(ks keystore.KeyStore) {
		entry := keystore.TrustedCertificateEntry{Certificate: keystore.Certificate{Type: "X509", Content: authority.Cert.Raw}}
		if err := ks.SetTrustedCertificateEntry("ca", entry); err != nil {
			t.Fatal(err)
		}
	})
	own := authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
	keys := must(pkcs12.Modern.Encode(own.Key, own.Cert, nil, "changeit"))
	p12 := must(pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{authority.Cert}, "changeit"))
	for _, tc := range []struct {
		name     string
		file     []byte
		password string
		want     string
	}{
		{"PEM", []byte(authority.PEM()), "", ""},
		{"PKCS12", p12, "changeit", ""},
		{"JKS", java, "changeit", ""},
		{"JKS without a password", java, "", ""},
		{"a wrong password", p12, "hush", "check ssl.truststore.password"},
		{"the keystore of a broker", keys, "changeit", "keytool -importcert"},
		{"a text without certificates", []byte("-----BEGIN X-----\n-----END X-----"), "", "no certificate of an authority"},
	} {
		fs := vfs.NewMem(1)
		write(t, fs, "/ca.store", tc.file)
		list, err := certs.ReadTruststore(fs, config.Truststore{Location: "/ca.store", Password: tc.password})
		if tc.want == "" && (err != nil || len(list) != 1) || tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%s: %d certificates, %v, want %q", tc.name, len(list), err, tc.want)
		}
	}
}

// The certificate in use must stay until the keystore file holds a valid replacement.
func TestSource_ReplacesOnlyByWhatWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority := certstest.New(t)
		issue := func(valid time.Duration) (*certstest.Issued, []byte) {
			i := authority.Issue(t, pkix.Name{CommonName: "broker"}, valid)
			return i, []byte(i.KeyPEM(t) + i.PEM())
		}
		first, file := issue(24 * time.Hour)
		fs := vfs.NewMem(1)
		write(t, fs, "/broker.pem", file)
		var said logtest.Buffer
		s, err := certs.Open(certs.Options{Name: "SSL", FS: fs, Clock: &clock.Wall{}, Log: slog.New(slog.NewTextHandler(&said, nil)),
			TLS: config.TLS{Keystore: config.Keystore{Location: "/broker.pem"}, ClientAuth: config.ClientAuthNone}})
		if err != nil {
			t.Fatal(err)
		}
		go s.Run(t.Context())
		inUse := func() *x509.Certificate {
			return must(x509.ParseCertificate(s.Config().Certificates[0].Certificate[0]))
		}
		_, expired := issue(-time.Minute)
		second, next := issue(48 * time.Hour)
		for _, bad := range [][]byte{next[:len(next)-100], []byte(first.KeyPEM(t) + second.PEM()), expired, {}} {
			said.Reset()
			write(t, fs, "/broker.pem", bad)
			<-time.After(time.Minute)
			synctest.Wait()
			if !inUse().Equal(first.Cert) {
				t.Fatal("what worked has been replaced")
			}
			if n := strings.Count(said.String(), "the one before stays in use"); n != 1 {
				t.Errorf("%d warnings: %s", n, said.String())
			}
		}
		write(t, fs, "/broker.pem", next)
		<-time.After(6 * time.Second)
		synctest.Wait()
		if !inUse().Equal(second.Cert) || !s.Expires().Equal(second.Cert.NotAfter) {
			t.Errorf("the new certificate is not in use: %s", said.String())
		}
	})
}

// listener opens the TLS certificate source of a broker's SSL listener. `settings` are additional key and value
// pairs.
func listener(t *testing.T, fs vfs.FS, settings ...string) *certs.Source {
	t.Helper()
	all := []config.Setting{{Key: "listeners", Value: "SSL://127.0.0.1:9093"}, {Key: "ssl.keystore.location", Value: "/broker.pem"},
		{Key: "ssl.truststore.location", Value: "/ca.pem"}}
	for i := 0; i < len(settings); i += 2 {
		all = append(all, config.Setting{Key: settings[i], Value: settings[i+1]})
	}
	b, _, err := config.Load(config.Sources{File: all, Hostname: "broker"})
	if err != nil {
		t.Fatal(err)
	}
	s, err := certs.Open(certs.Options{Name: "SSL", FS: fs, Clock: &clock.Wall{}, Log: slog.New(slog.DiscardHandler),
		TLS: *b.Listeners[0].TLS})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// handshake connects a client and returns the negotiated TLS version. The client also reads a byte, because in TLS
// 1.3 a client certificate is rejected only after the client's handshake has finished.
func handshake(t *testing.T, s *certs.Source, c *tls.Config) (version uint16, err error) {
	t.Helper()
	inside := vnet.NewMem(&clock.Wall{}, 1)
	l := must(inside.Listen("broker:9093"))
	defer l.Close()
	go func() {
		if there, err := l.Accept(); err == nil {
			_, _ = tls.Server(there, s.Config()).Write([]byte("x"))
			_ = there.Close()
		}
	}()
	client := tls.Client(must(inside.Dial("broker:9093", time.Second)), c)
	defer client.Close()
	_, err = client.Read(make([]byte, 1))
	return client.ConnectionState().Version, err
}

// Checks which TLS versions, cipher suites and client certificates each configuration accepts.
func TestSource_SpeaksAsConfigured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority, other := certstest.New(t), certstest.New(t)
		fs, own := vfs.NewMem(1), authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
		write(t, fs, "/broker.pem", []byte(own.KeyPEM(t)+own.PEM()))
		write(t, fs, "/ca.pem", []byte(authority.PEM()))
		known := authority.Issue(t, pkix.Name{CommonName: "ann"}, time.Hour).TLS()
		stranger := other.Issue(t, pkix.Name{CommonName: "ann"}, time.Hour).TLS()
		const cbc, gcm = tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
		for _, c := range []struct {
			name, setting, value string
			client               *tls.Config
			want                 uint16 // TLS version, or 0 if rejected
		}{
			{"the newest", "", "", &tls.Config{}, tls.VersionTLS13},
			{"TLS 1.2", "", "", &tls.Config{MaxVersion: tls.VersionTLS12}, tls.VersionTLS12},
			{"TLS 1.2 where it is off", "ssl.enabled.protocols", "TLSv1.3", &tls.Config{MaxVersion: tls.VersionTLS12}, 0},
			{"TLS 1.1", "", "", &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}, 0},
			{"a suite with AEAD", "", "", &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{gcm}}, tls.VersionTLS12},
			{"a suite without AEAD", "", "", &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{cbc}}, 0},
			{"no certificate, and none is asked for", "ssl.client.auth", "none", &tls.Config{}, tls.VersionTLS13},
			{"no certificate where one is requested", "ssl.client.auth", "requested", &tls.Config{}, tls.VersionTLS13},
			{"a certificate where one is requested", "ssl.client.auth", "requested", &tls.Config{Certificates: []tls.Certificate{known}},
				tls.VersionTLS13},
			{"a stranger's where one is requested", "ssl.client.auth", "requested",
				&tls.Config{Certificates: []tls.Certificate{stranger}}, 0},
			{"no certificate where one is required", "ssl.client.auth", "required", &tls.Config{}, 0},
			{"a certificate where one is required", "ssl.client.auth", "required", &tls.Config{Certificates: []tls.Certificate{known}},
				tls.VersionTLS13},
		} {
			settings := []string{c.setting, c.value}
			if c.setting == "" {
				settings = nil
			}
			c.client.RootCAs, c.client.ServerName = authority.Pool(), "broker"
			if len(c.client.Certificates) > 0 { // Send the certificate even if the broker does not list its CA.
				shown := c.client.Certificates[0]
				c.client.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &shown, nil }
			}
			got, err := handshake(t, listener(t, fs, settings...), c.client)
			if (err == nil) != (c.want != 0) || err == nil && got != c.want {
				t.Errorf("%s: version %x, %v; want %x", c.name, got, err, c.want)
			}
		}
	})
}

// Clients of a new CA must be accepted once the CA is in the truststore file. A partly written file must change
// nothing.
func TestSource_AuthoritiesAreReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := certstest.New(t), certstest.New(t)
		fs, own := vfs.NewMem(1), first.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
		write(t, fs, "/broker.pem", []byte(own.KeyPEM(t)+own.PEM()))
		write(t, fs, "/ca.pem", []byte(first.PEM()))
		s := listener(t, fs, "ssl.client.auth", "required")
		letsIn := func(by *certstest.Authority) bool {
			shown := by.Issue(t, pkix.Name{CommonName: "ann"}, time.Hour).TLS()
			_, err := handshake(t, s, &tls.Config{RootCAs: first.Pool(), ServerName: "broker",
				GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &shown, nil }})
			return err == nil
		}
		both := first.PEM() + second.PEM()
		for _, c := range []struct {
			text         string
			first, other bool
		}{{both[:len(both)-50], true, false}, {"", true, false}, {both, true, true}, {second.PEM(), false, true}} {
			write(t, fs, "/ca.pem", []byte(c.text))
			s.Refresh()
			if one, two := letsIn(first), letsIn(second); one != c.first || two != c.other {
				t.Errorf("after %d bytes: the first authority %v, the second %v; want %v, %v", len(c.text), one, two, c.first, c.other)
			}
		}
	})
}

// A broker must start even with an expired certificate, because its partitions matter more than one listener.
func TestSource_StartsWithAnExpiredOne(t *testing.T) {
	i := certstest.New(t).Issue(t, pkix.Name{CommonName: "broker"}, -time.Minute)
	var said logtest.Buffer
	_, err := certs.Open(certs.Options{Name: "SSL", FS: vfs.NewMem(1), Clock: clock.Real{}, Log: slog.New(slog.NewTextHandler(&said, nil)),
		TLS: config.TLS{Keystore: config.Keystore{Key: i.KeyPEM(t), Chain: i.PEM()}, ClientAuth: config.ClientAuthNone}})
	if err != nil || !strings.Contains(said.String(), "expired on") {
		t.Errorf("%v; the log says %s", err, said.String())
	}
}

func FuzzPEM(f *testing.F) {
	i := certstest.New(f).Issue(f, pkix.Name{CommonName: "broker"}, time.Hour)
	f.Add(i.KeyPEM(f), i.PEM())
	f.Add("-----BEGIN PRIVATE KEY-----", "-----BEGIN -----END -----")
	if _, err := certs.ReadKeystore(vfs.NewMem(1), config.Keystore{Key: i.KeyPEM(f), Chain: i.PEM()}, serving); err != nil {
		f.Fatalf("a good seed is refused: %v", err)
	}
	f.Fuzz(func(t *testing.T, key, chain string) {
		pair, err := certs.ReadKeystore(vfs.NewMem(1), config.Keystore{Key: key, Chain: chain, KeyPassword: "changeit"}, serving)
		if err == nil && pair.Leaf == nil {
			t.Fatal("a pair without a certificate")
		}
	})
}

func FuzzBinary(f *testing.F) {
	i := certstest.New(f).Issue(f, pkix.Name{CommonName: "broker"}, time.Hour)
	f.Add(must(pkcs12.Passwordless.Encode(i.Key, i.Cert, nil, "")))
	f.Add(jks(f, func(keystore.KeyStore) {}))
	for _, name := range []string{"all.jks", "no-mac.p12", "java8.p12"} {
		f.Add(must(os.ReadFile("testdata/" + name)))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		fs := vfs.NewMem(1)
		write(t, fs, "/x", data)
		if list, err := certs.ReadTruststore(fs, config.Truststore{Location: "/x"}); err == nil && len(list) == 0 {
			t.Fatal("a truststore without a certificate")
		}
		pair, err := certs.ReadKeystore(fs, config.Keystore{Location: "/x", KeyPassword: "changeit"}, serving)
		if err == nil && pair.Leaf == nil {
			t.Fatal("a pair without a certificate")
		}
	})
}

// If clients of the listener would reject a renewed certificate, the old certificate must stay in use as long as it
// is valid.
func TestSource_KeepsItsNameAndPurpose(t *testing.T) {
	authority := certstest.New(t)
	issue := func(valid time.Duration, change func(*x509.Certificate)) []byte {
		i := authority.IssueWith(t, pkix.Name{CommonName: "Some broker"}, valid, change)
		return []byte(i.KeyPEM(t) + i.PEM())
	}
	same := func(*x509.Certificate) {}
	elsewhere := func(c *x509.Certificate) { c.DNSNames = []string{"other"} }
	ofClient := func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }
	for name, tc := range map[string]struct {
		valid     time.Duration // remaining validity of the old certificate
		old, next func(*x509.Certificate)
		taken     bool
	}{
		"for clients":              {time.Hour, same, ofClient, false},
		"for another host":         {time.Hour, same, elsewhere, false},
		"by its common name":       {time.Hour, same, func(c *x509.Certificate) { c.DNSNames, c.Subject.CommonName = nil, "Broker" }, true},
		"both for another host":    {time.Hour, elsewhere, elsewhere, true},
		"both for clients":         {time.Hour, ofClient, ofClient, true},
		"the old one has run out":  {-time.Minute, same, elsewhere, true},
		"a name in place of a use": {time.Hour, elsewhere, ofClient, false},
	} {
		fs := vfs.NewMem(1)
		write(t, fs, "/broker.pem", issue(tc.valid, tc.old))
		s := must(certs.Open(certs.Options{Name: "SSL", Host: "broker", FS: fs, Clock: &clock.Wall{}, Log: slog.New(slog.DiscardHandler),
			TLS: config.TLS{Keystore: config.Keystore{Location: "/broker.pem"}, ClientAuth: config.ClientAuthNone}}))
		before := s.Expires()
		write(t, fs, "/broker.pem", issue(48*time.Hour, tc.next))
		if s.Refresh(); s.Expires().After(before) != tc.taken {
			t.Errorf("%s: taken is %v", name, !tc.taken)
		}
	}
}
