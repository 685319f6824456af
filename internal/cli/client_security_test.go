package cli_test

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"software.sslmate.com/src/go-pkcs12"

	"holdfast/internal/security/certs/certstest"
)

const password = `hunter2, with "quotes"; and =x`

// fakeSecured starts a fake cluster that accepts SASL logins by alice. It uses TLS if cert is not nil.
func fakeSecured(t *testing.T, cert *tls.Certificate, change func(*tls.Config)) string {
	t.Helper()
	opts := []kfake.Opt{kfake.NumBrokers(1), kfake.SeedTopics(3, "here"), kfake.EnableSASL()}
	for _, m := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		opts = append(opts, kfake.Superuser(m, "alice", password))
	}
	if cert == nil {
		opts = append(opts, kfake.ListenFn(func(network, address string) (net.Listener, error) {
			l, err := net.Listen(network, address)
			return plainOnly{l}, err
		}))
	} else {
		c := &tls.Config{Certificates: []tls.Certificate{*cert}}
		if change != nil {
			change(c)
		}
		opts = append(opts, kfake.TLS(c))
	}
	c, err := kfake.NewCluster(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return strings.Join(c.ListenAddrs(), ",")
}

// plainOnly is a listener that closes connections that begin with a TLS handshake, as real brokers do. kfake would
// wait for more bytes.
type plainOnly struct{ net.Listener }

func (l plainOnly) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return &plainConn{Conn: c}, err
}

type plainConn struct {
	net.Conn
	begun bool
}

func (c *plainConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	const handshake = 0x16
	if !c.begun && n > 0 && b[0] == handshake {
		return 0, io.EOF
	}
	c.begun = true
	return n, err
}

func properties(t *testing.T, lines ...string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// Client properties files written for Kafka's Java tools or for kcat work with every command.
func TestSecurity_PropertiesOfOthers(t *testing.T) {
	ca := newAuthority(t, "test authority")
	cert, _, _ := ca.pair(forThisMachine())
	addr := fakeSecured(t, &cert, nil)
	quoted := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(password)
	inFile := strings.ReplaceAll(quoted, `\`, `\\`)
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		module := "scram.ScramLoginModule"
		if mechanism == "PLAIN" {
			module = "plain.PlainLoginModule"
		}
		java := properties(t, "security.protocol=SASL_SSL", "sasl.mechanism="+mechanism, "ssl.truststore.type=PEM",
			"ssl.truststore.location="+ca.file,
			`sasl.jaas.config=org.apache.kafka.common.security.`+module+` required \`, `  username="alice" password="`+inFile+`";`)
		librdkafka := properties(t, "security.protocol=sasl_ssl", "sasl.mechanisms="+mechanism, "ssl.ca.location="+ca.file,
			"sasl.username=alice", "sasl.password="+password)
		hf(t, "", "topic", "list", "--command-config", java, "-b", addr).want(t, 0, "here")
		hf(t, "", "topic", "list", "-F", librdkafka, "-b", addr).want(t, 0, "here")
		hf(t, "x\ny\n", "produce", "here", "-F", java, "-b", addr).want(t, 0, "acknowledged=2")
		hf(t, "", "consume", "here", "-o", ":end", "-n", "1", "-f", "%v", "-F", java, "-b", addr).want(t, 0)
	}
}

// Java PKCS#12 trust stores and key stores work without conversion, including for client certificates.
func TestSecurity_KeyStoresOfJava(t *testing.T) {
	ca := newAuthority(t, "test authority")
	cert, _, _ := ca.pair(forThisMachine())
	pool := x509.NewCertPool()
	pool.AddCert(ca.cert)
	addr := fakeSecured(t, &cert, func(c *tls.Config) { c.ClientAuth, c.ClientCAs = tls.RequireAndVerifyClientCert, pool })
	own, key := issue(t, ca, &x509.Certificate{Subject: pkix.Name{CommonName: "client"}})
	trust, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca.cert}, "trusted")
	if err != nil {
		t.Fatal(err)
	}
	keys, err := pkcs12.Modern.Encode(key, own, nil, "hush")
	if err != nil {
		t.Fatal(err)
	}
	file := properties(t, "security.protocol=SASL_SSL", "sasl.mechanism=PLAIN", "sasl.username=alice", "sasl.password="+password,
		"ssl.truststore.location="+properties(t, string(trust)), "ssl.truststore.password=trusted",
		"ssl.keystore.location="+properties(t, string(keys)), "ssl.keystore.password=hush")
	hf(t, "", "topic", "list", "-F", file, "-b", addr).want(t, 0, "here")
	r := hf(t, "", "topic", "list", "-F", file, "-X", "ssl.keystore.password=hushed", "-b", addr).want(t, 1, "ssl.keystore.password")
	if strings.Contains(r.err, "hushed") {
		t.Errorf("it tells the password: %s", r.err)
	}
}

// Every command reports a connection error together with the setting that fixes it, and never prints the password.
func TestSecurity_FaultsNameTheirSetting(t *testing.T) {
	ca := newAuthority(t, "test authority")
	good, own, ownKey := ca.pair(forThisMachine())
	elsewhere := forThisMachine()
	elsewhere.DNSNames, elsewhere.IPAddresses = []string{"broker.example"}, nil
	other, _, _ := ca.pair(elsewhere)
	past := forThisMachine()
	past.NotAfter = time.Now().Add(-48 * time.Hour)
	expired, _, _ := ca.pair(past)
	pool := x509.NewCertPool()
	pool.AddCert(ca.cert)

	open, encrypted, misnamed, old := fakeSecured(t, nil, nil), fakeSecured(t, &good, nil), fakeSecured(t, &other, nil),
		fakeSecured(t, &expired, nil)
	mutual := fakeSecured(t, &good, func(c *tls.Config) { c.ClientAuth, c.ClientCAs = tls.RequireAndVerifyClientCert, pool })
	cluster, plain := fake(t, "here")
	cluster.ControlKey(int16(kmsg.SASLHandshake), func(q kmsg.Request) (kmsg.Response, error, bool) { // as Kafka does
		cluster.KeepControl()
		r := q.ResponseKind().(*kmsg.SASLHandshakeResponse)
		r.ErrorCode = kerr.IllegalSaslState.Code
		return r, nil, true
	})

	login := []string{"sasl.mechanism=SCRAM-SHA-256", "sasl.username=alice", "sasl.password=" + password}
	trust := "ssl.ca.location=" + ca.file
	for _, c := range []struct {
		name, addr string
		options    []string
		code       int
		says       []string
	}{
		{"no TLS", encrypted, nil, 1, []string{"expects TLS, but security.protocol is PLAINTEXT", "security.protocol=SASL_SSL",
			"ssl.truststore.location"}},
		{"no TLS, login", encrypted, append(login, "security.protocol=SASL_PLAINTEXT"), 1,
			[]string{"expects TLS, but security.protocol is SASL_PLAINTEXT"}},
		{"needless TLS", open, append(login, "security.protocol=SASL_SSL"), 1,
			[]string{"does not use TLS", "security.protocol=SASL_PLAINTEXT"}},
		{"no login", open, nil, 1, []string{"asks for a login", "security.protocol=SASL_PLAINTEXT, sasl.mechanism=SCRAM-SHA-512"}},
		{"no login in TLS", encrypted, []string{"security.protocol=SSL", trust}, 1,
			[]string{"asks for a login", "security.protocol=SASL_SSL"}},
		{"needless login", plain, append(login, "security.protocol=SASL_PLAINTEXT"), 1,
			[]string{"takes no login", "security.protocol=PLAINTEXT"}},
		{"unknown authority", encrypted, append(login, "security.protocol=SASL_SSL"), 1,
			[]string{`signed by "CN=test authority"`, "ssl.truststore.location (or ssl.ca.location)"}},
		{"wrong name", misnamed, append(login, "security.protocol=SASL_SSL", trust), 1,
			[]string{"is for broker.example, not for 127.0.0.1", "ssl.endpoint.identification.algorithm"}},
		{"any name", misnamed, append(login, "security.protocol=SASL_SSL", trust, "ssl.endpoint.identification.algorithm="), 0,
			[]string{"here"}},
		{"any name of strangers", misnamed, append(login, "security.protocol=SASL_SSL", "ssl.endpoint.identification.algorithm=none"), 1,
			[]string{"does not trust"}},
		{"anybody", misnamed, append(login, "security.protocol=SASL_SSL", "enable.ssl.certificate.verification=false"), 0,
			[]string{"here"}},
		{"expired", old, append(login, "security.protocol=SASL_SSL", trust), 1, []string{"expired on", "ssl.keystore.location"}},
		{"no certificate", mutual, append(login, "security.protocol=SASL_SSL", trust), 1,
			[]string{"this client has sent none", "ssl.certificate.location"}},
		{"a certificate", mutual, append(login, "security.protocol=SASL_SSL", trust, "ssl.certificate.location="+own,
			"ssl.key.location="+ownKey), 0, []string{"here"}},
		{"wrong password", open, append(login, "security.protocol=SASL_PLAINTEXT", "sasl.password=hunter3"), 1,
			[]string{"refuses the login of alice by SCRAM-SHA-256", "Check sasl.username and sasl.password"}},
		{"wrong user", open, append(login, "security.protocol=SASL_PLAINTEXT", "sasl.username=bob"), 1,
			[]string{"refuses the login of bob"}},
		{"mechanism", open, []string{"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER", "sasl.oauthbearer.token=hunter4"}, 1,
			[]string{"does not take OAUTHBEARER; it takes", "sasl.enabled.mechanisms"}},
		{"incomplete", open, login, 2, []string{"security.protocol is not; set it to SSL"}},
		{"without user", open, []string{"security.protocol=SASL_SSL"}, 2, []string{"sasl.username and sasl.password, or sasl.jaas.config"}},
		{"no file", open, []string{"security.protocol=SSL", "ssl.ca.location=/nonexistent"}, 1,
			[]string{"ssl.ca.location=/nonexistent: open /nonexistent"}},
		{"not PEM", open, []string{"security.protocol=SSL", "ssl.ca.location=" + properties(t, "-----BEGIN NOTHING")}, 1,
			[]string{"ssl.ca.location="}},
		{"Kerberos", open, []string{"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=GSSAPI", "sasl.kerberos.keytab=a.keytab"}, 2,
			[]string{"set sasl.kerberos.principal"}},
		{"jaas", open, []string{`sasl.jaas.config=a.PlainLoginModule required password="hunter2`}, 2,
			[]string{"-X sasl.jaas.config=(hidden): expected a closing quote"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, command := range [][]string{{"topic", "list"}, {"produce", "here", "--give-up-after", "5m"}} {
				if c.code == 0 && command[0] == "produce" {
					continue
				}
				args := append(command, "-b", c.addr)
				for _, o := range c.options {
					args = append(args, "-X", o)
				}
				if r := hf(t, "", args...).want(t, c.code, c.says...); strings.Contains(r.out+r.err, "hunter") {
					t.Errorf("it tells the password: %s%s", r.out, r.err)
				}
			}
		})
	}
}

// Environment variables and profiles set the same properties as -X. A profile's credentials go only to the
// profile's brokers, and the password is never printed.
func TestSecurity_EnvironmentAndProfiles(t *testing.T) {
	ca := newAuthority(t, "test authority")
	cert, _, _ := ca.pair(forThisMachine())
	addr := fakeSecured(t, &cert, nil)
	home := t.TempDir()
	run := func(env []string, code int, args ...string) result {
		t.Helper()
		c := newCall("")
		c.env = append([]string{"HOME=" + home}, env...)
		r := result{c.run(t, args...), c.out.String(), c.err.String()}
		if strings.Contains(r.out+r.err, "hunter2") {
			t.Errorf("%v tells the password: %s%s", args, r.out, r.err)
		}
		return r.want(t, code)
	}
	env := []string{"HOLDFAST_CLIENT_SECURITY_PROTOCOL=SASL_SSL", "HOLDFAST_CLIENT_SASL_MECHANISM=SCRAM-SHA-512",
		"HOLDFAST_CLIENT_SASL_USERNAME=alice",
		"HOLDFAST_CLIENT_SASL_PASSWORD=" + password, "HOLDFAST_CLIENT_SSL_CA_LOCATION=" + ca.file}
	run(env, 0, "topic", "list", "-b", addr).want(t, 0, "here")
	run([]string{"HOLDFAST_CLIENT_SASL_PASWORD=hunter2"}, 2, "topic", "list", "-b", addr).want(t, 2,
		"HOLDFAST_CLIENT_SASL_PASWORD: no client property")

	t.Chdir(filepath.Dir(ca.file)) // the profile must find this relative path from any directory
	file := properties(t, "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512", "sasl.username=alice", "sasl.password="+password,
		"ssl.ca.location="+filepath.Base(ca.file))
	run([]string{"HOLDFAST_COMMAND_CONFIG=" + file}, 0, "topic", "list", "-b", addr).want(t, 0, "here")
	run(nil, 0, "profile", "create", "prod", "-b", addr, "-F", file)
	t.Chdir(home)
	run(nil, 0, "topic", "list").want(t, 0, "here")
	run(nil, 0, "topic", "list", "-b", addr).want(t, 0, "here")
	run(nil, 0, "profile", "show").want(t, 0, "sasl.username=alice", "sasl.password=(hidden)")
	run(nil, 0, "profile", "list", "-O", "json").want(t, 0, "sasl.password=(hidden)")
	if info, err := os.Stat(filepath.Join(home, ".config", "holdfast", "config.yaml")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file with the password: %v, %v", info.Mode(), err)
	}

	_, plain := fake(t, "there")
	run(nil, 0, "topic", "list", "-b", plain).want(t, 0, "there")
	other := fakeSecured(t, &cert, nil)
	run(nil, 1, "topic", "list", "-b", other).want(t, 1, "expects TLS", "The login of profile prod was not used", "--profile prod uses it")
	run(nil, 0, "topic", "list", "-b", other, "--profile", "prod").want(t, 0, "here")
}

func TestDoctor_ConnectNamesTheIssuerThatEndsFirst(t *testing.T) {
	root := certstest.New(t)
	for valid, x := range map[time.Duration]struct {
		code int
		text string
	}{
		time.Hour:  {0, `when its authority "CN=issuer" ends`},
		-time.Hour: {10, `the authority "CN=issuer" in the chain of`},
	} {
		cert := root.Intermediate(t, "issuer", valid).IssueWith(t, pkix.Name{CommonName: "broker"}, 100*time.Hour,
			func(c *x509.Certificate) {
				c.IPAddresses = forThisMachine().IPAddresses
			}).TLS()
		file := properties(t, "security.protocol=SASL_SSL", "sasl.mechanism=PLAIN", "sasl.username=alice", "sasl.password="+password,
			"ssl.ca.location="+properties(t, root.PEM()))
		hf(t, "", "doctor", "connect", fakeSecured(t, &cert, nil), "-F", file).want(t, x.code, x.text)
	}
}

// `doctor connect` reports every step up to the first failure, and checks every advertised address.
func TestDoctor_Connect(t *testing.T) {
	ca := newAuthority(t, "test authority")
	cert, _, _ := ca.pair(forThisMachine())
	addr := fakeSecured(t, &cert, nil)
	file := properties(t, "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=alice", "sasl.password="+password,
		"ssl.ca.location="+ca.file)
	hf(t, "", "doctor", "connect", addr, "-F", file).want(t, 0, "name        ok", "port        ok",
		"tls         ok      TLS 1.3; the certificate is valid until ",
		"for localhost, 127.0.0.1", "login       ok      logged in as alice by SCRAM-SHA-256", "protocol    ok", "advertised  ok")
	r := hf(t, "", "doctor", "connect", addr, "-F", file, "-X", "sasl.password=hunter3", "-O", "json").want(t, 10)
	var found []struct {
		Check, Detail, Side, Fix string
		OK                       bool
	}
	if err := json.Unmarshal([]byte(r.out), &found); err != nil || len(found) != 4 || found[3].OK || found[3].Check != "login" ||
		found[3].Side != "client" || !found[2].OK {
		t.Errorf("%v: %s", err, r.out)
	}
	hf(t, "", "doctor", "connect", "127.0.0.1:1").want(t, 10, "port        FAILED", "nothing listens there: connection refused",
		"broker: Start the broker")
	hf(t, "", "doctor", "connect", "nowhere.invalid:9092").want(t, 10, "name        FAILED", "cannot be resolved", "network: ")
	hf(t, "", "doctor", "connect", addr).want(t, 10, "tls         FAILED", "expects TLS")
}

// A wrong advertised address is detected even though the broker responds at its bootstrap address.
func TestDoctor_WrongAdvertisedAddress(t *testing.T) {
	c, addr := fake(t, "here")
	c.ControlKey(int16(kmsg.Metadata), func(q kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		r := q.ResponseKind().(*kmsg.MetadataResponse)
		r.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 7, Host: "127.0.0.1", Port: 1}}
		return r, nil, true
	})
	hf(t, "", "doctor", "connect", addr).want(t, 10, "advertised  FAILED",
		"broker 7 tells clients to connect to 127.0.0.1:1: nothing listens there", "advertised.listeners")
}

// The broker sends only its leaf certificate, and the client connects by host name. The expiring intermediate CA
// must still be named.
func TestDoctor_ConnectNamesAnAuthorityThatOnlyTheClientHas(t *testing.T) {
	authority := certstest.New(t).Intermediate(t, "brief", time.Hour)
	cert := authority.IssueWith(t, pkix.Name{CommonName: "broker"}, 100*time.Hour, func(c *x509.Certificate) {
		c.DNSNames = forThisMachine().DNSNames
	}).TLS()
	cert.Certificate = cert.Certificate[:1]
	file := properties(t, "security.protocol=SASL_SSL", "sasl.mechanism=PLAIN", "sasl.username=alice", "sasl.password="+password,
		"ssl.ca.location="+properties(t, authority.PEM()))
	got := hf(t, "", "doctor", "connect", strings.Replace(fakeSecured(t, &cert, nil), "127.0.0.1", "localhost", 1), "-F", file)
	got.want(t, got.code, `when its authority "CN=brief" ends`)
}

// The user may be created meanwhile, so the command goes on waiting.
func TestHealthWait_SaysThatTheLoginIsRefused(t *testing.T) {
	t.Parallel()
	var r result
	for _, wait := range []string{"1s", "20s"} { // On a busy machine, the short wait can end before the first attempt.
		r = hf(t, "", "cluster", "health", "--wait", wait, "-b", fakeSecured(t, nil, nil), "-X", "security.protocol=SASL_PLAINTEXT",
			"-X", "sasl.mechanism=PLAIN", "-X", "sasl.username=alice", "-X", "sasl.password=wrong").want(t, 1)
		if strings.Contains(r.err, "trying again") {
			break
		}
	}
	if notice, rest, _ := strings.Cut(r.err, "trying again"); !strings.Contains(notice, "alice") || rest == "" ||
		strings.Contains(rest, "trying again") {
		t.Errorf("want the cause once, before the wait:\n%s", r.err)
	}
}
