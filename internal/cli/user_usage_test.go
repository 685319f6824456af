package cli_test

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/ops"
	"holdfast/internal/platform/env"
	"holdfast/internal/security/certs/certstest"
	"holdfast/internal/security/kerberos/kerberostest"
	"holdfast/internal/serving/userstats"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/polling"
)

// usageBroker is a broker with real files and sockets, so that it uses sendfile. It offers every way to log in.
type usageBroker struct {
	*testing.T
	open, sasl, mutual, admin string // the addresses of its listeners
	secret                    string
	authority                 *certstest.Authority
	tokenKey                  jose.JSONWebKey
	serviceKey                kerberostest.Key
}

func startUsageBroker(t *testing.T) *usageBroker {
	t.Helper()
	dir := t.TempDir()
	file := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	b := &usageBroker{T: t, secret: file("secret", []byte(strings.Repeat("5a", 32))), authority: certstest.New(t),
		tokenKey:   jose.JSONWebKey{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), KeyID: "k"},
		serviceKey: kerberostest.KeyOf("kafka/broker@EXAMPLE.COM")}
	keys := kerberostest.Must(json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{b.tokenKey.Public()}}))
	keytab := file("keytab", kerberostest.Keytab(b.serviceKey))
	own := b.authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
	const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required user_plain="x";`
	var flags []config.Setting
	for key, value := range map[string]string{
		"listeners":    "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0",
		"admin.listen": "127.0.0.1:0", "broker.secret.file": b.secret, "connection.failed.authentication.delay.ms": "0",
		"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,OAUTHBEARER,GSSAPI", "sasl.plain.without.encryption": "true",
		"plain.sasl.jaas.config":                               jaas,
		"listener.name.sasl_plaintext.gssapi.sasl.jaas.config": kerberostest.JAAS(keytab, b.serviceKey.Principal),
		"sasl.oauthbearer.jwks.endpoint.url":                   "file://" + file("keys.json", keys),
		"sasl.oauthbearer.expected.audience":                   "kafka", "sasl.oauthbearer.expected.issuer": "us",
		"ssl.client.auth": "required", "ssl.keystore.type": "PEM", "ssl.keystore.key": own.KeyPEM(t),
		"ssl.keystore.certificate.chain": own.PEM(), "ssl.truststore.type": "PEM", "ssl.truststore.certificates": b.authority.PEM(),
	} {
		flags = append(flags, config.Setting{Key: key, Value: value})
	}
	n := brokertest.StartNode(t, config.Sources{Flags: flags, Hostname: "broker"},
		node.Options{Env: env.NewReal(), DataDir: filepath.Join(dir, "data"), Log: slog.New(slog.DiscardHandler)})
	at := n.Listeners()
	b.open, b.sasl, b.mutual, b.admin = at[0].Advertised.String(), at[1].Advertised.String(), at[2].Advertised.String(), n.AdminAddress()
	return b
}

// run runs a command with the broker secret. Its input is the password "x".
func (b *usageBroker) run(line string) result {
	b.Helper()
	return hf(b.T, "x", append(strings.Fields(line), "-b", b.open, "-X", "broker.secret.file="+b.secret)...)
}

func (b *usageBroker) get(path string) string {
	b.Helper()
	answer := kerberostest.Must(http.Get("http://" + b.admin + path))
	defer answer.Body.Close()
	return string(kerberostest.Must(io.ReadAll(answer.Body)))
}

func (b *usageBroker) client(address string, opts ...kgo.Opt) *kgo.Client {
	cl := kerberostest.Must(kgo.NewClient(append(opts, kgo.SeedBrokers(address), kgo.DisableClientMetrics())...))
	b.Cleanup(cl.Close)
	return cl
}

func (b *usageBroker) token(user string) sasl.Mechanism {
	signer := kerberostest.Must(jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: b.tokenKey}, nil))
	claims := map[string]any{"sub": user, "aud": "kafka", "iss": "us", "exp": time.Now().Unix() + 3600}
	return oauth.Auth{Token: kerberostest.Must(jwt.Signed(signer).Claims(claims).Serialize())}.AsMechanism()
}

func usageIn(t *testing.T, r result) map[string]userstats.User {
	t.Helper()
	var stats ops.UserStats
	if err := json.Unmarshal([]byte(r.out), &stats); err != nil {
		t.Fatalf("%v: %s%s", err, r.out, r.err)
	}
	all := map[string]userstats.User{}
	for _, u := range stats.Users {
		all[u.Name] = u
	}
	return all
}

// wireBytes counts what a client sends and gets, above TLS.
type wireBytes struct{ sent, got atomic.Int64 }

type countedConn struct {
	net.Conn
	bytes *wireBytes
}

func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.bytes.got.Add(int64(n))
	return n, err
}

func (c countedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.bytes.sent.Add(int64(n))
	return n, err
}

func (w *wireBytes) dialer(secure *tls.Config) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		if secure != nil {
			c = tls.Client(c, secure)
		}
		return countedConn{c, w}, nil
	})
}

// writeAndRead produces large records to an empty partition, reads them back, and closes the client.
func writeAndRead(t *testing.T, cl *kgo.Client, partition int32, records int) {
	t.Helper()
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for range records {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: partition, Value: make([]byte, 512<<10)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	cl.AddConsumePartitions(map[string]map[int32]kgo.Offset{"t": {partition: kgo.NewOffset().AtStart()}})
	for read := 0; read < records; {
		got := cl.PollFetches(ctx)
		if err := got.Err(); err != nil {
			t.Fatal(err)
		}
		read += got.NumRecords()
	}
}

func TestUserUsage_AgreesWithEachClientHoweverItLogsIn(t *testing.T) {
	t.Parallel()
	b := startUsageBroker(t)
	b.run("user create scram --password-stdin").want(t, 0)
	if got := usageIn(t, b.run("user usage -O json").want(t, 0)); len(got) != 0 {
		t.Errorf("users after commands with the broker secret = %+v, want none", got)
	}
	b.run("topic create t -p 6").want(t, 0)
	anonymousBefore := usageIn(t, b.run("user usage -O json"))["ANONYMOUS"]
	b.run("quota set producer_byte_rate=100000 --user plain").want(t, 0)
	mutual := &tls.Config{RootCAs: b.authority.Pool(), ServerName: "broker", MinVersion: tls.VersionTLS12,
		Certificates: []tls.Certificate{b.authority.Issue(t, pkix.Name{CommonName: "mtls"}, time.Hour).TLS()}}
	ticket := kerberostest.NewLogin("kerberos@EXAMPLE.COM", b.serviceKey, time.Now())
	kerberos := kerberostest.Mechanism(func() (first, last []byte) { return ticket.First(), ticket.Last() })
	for i, c := range []struct {
		user, address string
		records       int
		login         []sasl.Mechanism
		tls           *tls.Config
	}{
		{user: "ANONYMOUS", address: b.open, records: 3},
		{user: "CN=mtls", address: b.mutual, records: 4, tls: mutual},
		{user: "scram", address: b.sasl, records: 5, login: []sasl.Mechanism{scram.Auth{User: "scram", Pass: "x"}.AsSha256Mechanism()}},
		{user: "plain", address: b.sasl, records: 2, login: []sasl.Mechanism{plain.Auth{User: "plain", Pass: "x"}.AsMechanism()}},
		{user: "oauth", address: b.sasl, records: 6, login: []sasl.Mechanism{b.token("oauth")}},
		{user: "kerberos", address: b.sasl, records: 7, login: []sasl.Mechanism{kerberos}},
	} {
		var wire wireBytes
		writeAndRead(t, b.client(c.address, wire.dialer(c.tls), kgo.SASL(c.login...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.ProducerBatchCompression(kgo.NoCompression())), int32(i), c.records)
		var got userstats.User
		polling.Until(t, c.user+" has disconnected", func() bool {
			got = usageIn(t, b.run("user usage -O json"))[c.user]
			return got.Connections == 0
		})
		in, out := got.BytesIn, got.BytesOut
		if c.user == "ANONYMOUS" {
			in, out = in-anonymousBefore.BytesIn, out-anonymousBefore.BytesOut
		}
		isNear := func(counted, want int64) bool { return math.Abs(float64(counted-want)) <= 0.05*float64(want) }
		if !isNear(in, wire.sent.Load()) || !isNear(out, wire.got.Load()) {
			t.Errorf("%s: %d bytes in and %d out, want within 5 %% of %d and %d", c.user, in, out, wire.sent.Load(), wire.got.Load())
		}
		if got.Requests < int64(c.records) || got.LastLogin.IsZero() || (got.ThrottledSeconds > 0) != (c.user == "plain") {
			t.Errorf("%s = %+v, want its requests, a login, and throttle time only with a quota", c.user, got)
		}
	}
	scrape := b.get("/metrics")
	for _, series := range []string{`received_bytes_total{user="CN=mtls"} 2.`, `sent_bytes_total{user="scram"} 2.`,
		`requests_total{user="(others)"} 0`, `throttled_seconds_total{user="oauth"} 0`, `throttled_seconds_total{user="plain"} `} {
		if !strings.Contains(scrape, "\nholdfast_user_"+series) {
			t.Errorf("the metrics lack holdfast_user_%s", series)
		}
	}
	polling.Until(t, "the peak rate is sampled", func() bool { return usageIn(t, b.run("user usage -O json"))["scram"].Peak.In > 0 })
	if r := b.run("user usage scr* nobody -O wide").want(t, 0, "BROKER", "scram", "for user nobody"); strings.Contains(r.out, "oauth") {
		t.Errorf("want only the chosen users:\n%s", r.out)
	}
}

func wantLine(t *testing.T, text, pattern string) {
	t.Helper()
	if !regexp.MustCompile(`(?m)^` + pattern + `$`).MatchString(text) {
		t.Errorf("want a line like %s:\n%s", pattern, text)
	}
}

func TestUserList_ShowsConnectionsAndLoginsThatKeepFailing(t *testing.T) {
	t.Parallel()
	b := startUsageBroker(t)
	logIn := func(user, password string) error {
		cl := b.client(b.sasl, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()))
		err := cl.Ping(t.Context())
		if err != nil {
			cl.Close()
		}
		return err
	}
	for _, user := range []string{"busy", "idle", "pipeline", "retired"} {
		b.run("user create "+user+" --password-stdin").want(t, 0)
	}
	if err := logIn("busy", "x"); err != nil {
		t.Fatal(err)
	}
	doctor, health := b.run("doctor").code, b.run("cluster health").code
	for _, user := range slices.Repeat([]string{"pipeline", "retired", "invented"}, 3) {
		if logIn(user, "outdated") == nil {
			t.Fatalf("%s is let in with a wrong password", user)
		}
	}
	listed := b.run("user list").want(t, 0, "the logins of user pipeline keep failing", "from 127.0.0.1 on listener SASL_PLAINTEXT",
		"failed logins named no user with a password", "have counted since 2")
	wantLine(t, listed.out, `busy .* 1 +2\S+Z +0`)
	wantLine(t, listed.out, `idle .* 0 +none +0`)
	wantLine(t, listed.out, `pipeline .* 0 +none +[1-9]\d*`)
	advice := b.run("doctor").want(t, doctor, "ADVICE: the cluster\n  what: the logins of user pipeline keep failing")
	b.run("doctor -O json").want(t, doctor, `"logins-fail"`)
	public := b.run("cluster health").want(t, health).out + b.get("/readyz") + b.get("/healthz") + b.get("/metrics")
	if strings.Contains(public, "pipeline") || strings.Contains(listed.out+listed.err+advice.out+b.get("/v1/users"), "invented") {
		t.Error("want no failing user in health, readiness and the metrics, and an unknown name nowhere")
	}

	wantLine(t, b.run("user delete busy --dry-run").want(t, 0, "would-delete", "have counted since").err, `busy +1 +2\S+Z +0`)
	wantLine(t, b.run("user delete idle").want(t, 2, "--yes").err, `idle +0 +none +0`)
	for _, name := range []string{"busy", "User:busy"} {
		if r := b.run("cluster connections --user "+name).want(t, 0, "User:busy"); strings.Contains(r.out, "ANONYMOUS") {
			t.Errorf("want only the connections of %s:\n%s", name, r.out)
		}
	}
	b.run("cluster connections --user=").want(t, 2, "--user has no name")

	if err := logIn("pipeline", "x"); err != nil {
		t.Fatal(err)
	}
	b.run("user delete retired --yes").want(t, 0)
	if got := b.run("user list").err + b.run("doctor").out; strings.Contains(got, "keep failing") {
		t.Errorf("want no failing logins after one user has logged in and the other was deleted:\n%s", got)
	}
}

func TestUserUsage_LeavesOutBrokersAndSaysWhichOneIsSilent(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 3, Secure: true})
	p.AddUser("ann")
	as := func(user, line string) result {
		t.Helper()
		return p.run(fmt.Sprintf("%s -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=%s -F %s",
			line, user, properties(t, "sasl.password="+brokertest.Password)))
	}
	as("admin", "topic create t -p 3").want(t, 0)
	p.Must(p.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("replicated")}).FirstErr())
	if got := usageIn(t, as("admin", "user usage -O json").want(t, 0)); len(got) != 1 || got["admin"].Requests == 0 {
		t.Errorf("users = %+v, want only admin", got)
	}
	for _, password := range []string{"outdated", brokertest.Password} {
		q := kerberostest.Must(http.NewRequestWithContext(t.Context(), http.MethodGet, p.URL(0)+"/metrics", nil))
		q.SetBasicAuth("ann", password)
		answer, err := http.DefaultClient.Do(q)
		p.Must(err)
		p.Must(answer.Body.Close())
	}
	wantLine(t, as("admin", "user list ann").want(t, 0).out, `ann .* 0 +2\S+Z +1`) // Logins over HTTP count too.
	as("ann", "user usage").want(t, 1, "cluster")
	p.Stop(2)
	const silent = "the figures are incomplete: broker 3 has not reported its users"
	as("admin", "user usage").want(t, 11, "admin", silent)
	wantLine(t, as("admin", "user list").want(t, 0, silent).out, `admin .* \d+ or more +\S+ or later +unknown`)
}

func TestUserList_SaysUnknownIfNoBrokerCountsLogins(t *testing.T) {
	_, addr := fake(t)
	hf(t, "x", "user", "create", "ann", "--password-stdin", "-b", addr).want(t, 0)
	wantLine(t, hf(t, "", "user", "list", "-b", addr).want(t, 0, "the figures are incomplete").out, `ann .* unknown +unknown +unknown`)
}
