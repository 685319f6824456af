package cli_test

import (
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/security/certs/certstest"
	"holdfast/tests/harness/brokertest"
)

// realBroker starts an in-process broker, and returns its address and the path of its broker secret file.
func realBroker(t *testing.T, flags ...config.Setting) (address, secret string) {
	t.Helper()
	dir := t.TempDir()
	secret = filepath.Join(dir, "broker.secret")
	if err := os.WriteFile(secret, []byte(strings.Repeat("5a", 32)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if len(flags) == 0 {
		flags = []config.Setting{{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"}}
	}
	flags = append([]config.Setting{{Key: "admin.listen"}, {Key: "broker.secret.file", Value: secret}}, flags...)
	sources := config.Sources{Flags: flags, Hostname: "broker"}
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	n := brokertest.StartNode(t, sources, node.Options{Env: env.NewReal(), DataDir: filepath.Join(dir, "data"), Log: log})
	return n.Listeners()[0].Advertised.String(), secret
}

func TestUser_LifeOfOne(t *testing.T) {
	addr, secret := realBroker(t)
	login := []string{"-b", addr, "-X", "broker.secret.file=" + secret}
	user := func(input string, args ...string) result {
		t.Helper()
		return hf(t, input, append(append([]string{"user"}, args...), login...)...)
	}
	user("", "list").want(t, 0, "NAME")
	made := user("", "create", "alice", "-O", "json").want(t, 0, "cannot be shown again")
	var r struct{ User, Result, Password string }
	if err := json.Unmarshal([]byte(made.out), &r); err != nil || r.User != "alice" || len(r.Password) < 32 {
		t.Fatalf("%v: %s", err, made.out)
	}
	user("", "create", "alice").want(t, 1, "user alice exists", "user alter alice")
	user("from a pipe\n", "create", "=,\"x y", "--password-stdin", "--mechanism", "scram-sha-512").want(t, 0, "SCRAM-SHA-512")
	user("x", "create", "a\nb", "--password-stdin").want(t, 1, `a\nb`, "control character")
	user("", "create", "").want(t, 1, "name of the user is missing")
	user("", "create", "ANONYMOUS").want(t, 1, "have not logged in")
	listed := user("", "list", "-O", "wide").want(t, 0, "alice",
		"SCRAM-SHA-512 (8192 iterations)", `=,"x y`)
	if strings.Contains(listed.out, r.Password) {
		t.Error("the password is shown again")
	}
	user("", "list", "a*").want(t, 0, "alice")
	user("", "list", "bob").want(t, 1, "no user bob")
	user("", "alter", "alice").want(t, 2, "--ask-password", "--new-password")
	user("x", "alter", "alice", "--password-stdin", "--new-password").want(t, 2)
	user("next\n", "alter", "alice", "--password-stdin", "--mechanism", "SCRAM-SHA-256").want(t, 0, "altered (SCRAM-SHA-256)")
	if got := user("", "list", "alice").want(t, 0); strings.Contains(got.out, "512") {
		t.Errorf("the old password is still good: %s", got.out)
	}
	user("", "alter", "bob", "--new-password").want(t, 1, "no user bob")
	user("", "delete", "alice").want(t, 2, "--yes")
	user("", "delete", "alice", "--dry-run").want(t, 0, "would-delete")
	user("", "delete", "alice", "bob", "--yes").want(t, 1, "no user bob", "Nobody was deleted")
	hf(t, "", append([]string{"acl", "create", "alice", "--allow", "read", "--topic", "orders"}, login...)...).want(t, 0)
	user("", "delete", "alice", "=,\"x y", "--yes").want(t, 0, "alice: deleted", "1 ACL", "acl delete alice")
	if got := user("", "list").want(t, 0); strings.Contains(got.out, "alice") {
		t.Errorf("still there: %s", got.out)
	}
}

func TestUser_PasswordsThatAreRefused(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		input, says string
		code        int
		args        []string
	}{
		{"", "is empty", 1, []string{"--password-file", empty}},
		{"", "no such file", 1, []string{"--password-file", empty + "x"}},
		{"a\nb", "line break", 1, []string{"--password-stdin"}},
		{"\xff", "UTF-8", 1, []string{"--password-stdin"}},
		{strings.Repeat("p", 1025), "1024 bytes", 1, []string{"--password-stdin"}},
		{"", "needs a terminal", 2, []string{"--ask-password"}},
		{"", "expected SCRAM-SHA-256", 2, []string{"--mechanism", "PLAIN"}},
		{"", "expected 4096 to 16384", 2, []string{"--iterations", "1"}},
		{"", "unknown flag", 2, []string{"--password", "x"}},
	} {
		// The command must fail before it contacts a broker.
		r := hf(t, c.input, append([]string{"user", "create", "alice", "-b", "127.0.0.1:1"}, c.args...)...).want(t, c.code, c.says)
		if c.input != "" && strings.Contains(r.err, strings.TrimSpace(c.input)) {
			t.Errorf("the password is shown: %s", r.err)
		}
	}
}

// One request may set both SCRAM mechanisms for a user, as Kafka's own example for kafka-configs.sh does.
func TestUser_BothMechanismsAtOnce(t *testing.T) {
	addr, _ := realBroker(t, config.Setting{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"},
		config.Setting{Key: "super.users", Value: "User:ANONYMOUS"})
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	answers, err := kadm.NewClient(cl).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{
		{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 8192, Password: "secret"},
		{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "secret"}})
	if err != nil || answers.Error() != nil || len(answers) != 1 {
		t.Errorf("%v, %+v", err, answers)
	}
}

// On a SASL listener with no users yet, the broker secret can be used to create the first user.
func TestOperator_FirstAdministrator(t *testing.T) {
	addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: "SASL_PLAINTEXT://127.0.0.1:0"})
	withSecret := []string{"-b", addr, "-X", "broker.secret.file=" + secret}
	hf(t, "first\n", append([]string{"user", "create", "admin", "--password-stdin", "--mechanism", "SCRAM-SHA-256,SCRAM-SHA-512"},
		withSecret...)...).want(t, 0, "admin: created")
	login := scram.Auth{User: "admin", Pass: "first"}
	for _, m := range []sasl.Mechanism{login.AsSha256Mechanism(), login.AsSha512Mechanism()} {
		cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.SASL(m))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := kadm.NewClient(cl).ListTopics(t.Context()); err != nil {
			t.Errorf("%s: %v", m.Name(), err)
		}
		cl.Close()
	}
	other := filepath.Join(t.TempDir(), "other.secret")
	if err := os.WriteFile(other, []byte(strings.Repeat("77", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	hf(t, "", "user", "list", "-b", addr, "-X", "broker.secret.file="+other).want(t, 1, "another broker secret")
	hf(t, "", "user", "list", "-b", addr, "-X", "broker.secret.file="+other+"x").want(t, 1, "no such file")
}

// The CLI takes the broker secret file from the same environment variable as the broker does.
func TestOperator_OnAPlainListener(t *testing.T) {
	addr, secret := realBroker(t)
	c := newCall("")
	c.env = []string{"HOLDFAST_BROKER_SECRET_FILE=" + secret, "HOLDFAST_BROKERS=" + addr}
	if code := c.run(t, "user", "create", "alice"); code != 0 {
		t.Errorf("status %d: %s", code, c.err)
	}
	if code := c.run(t, "cluster", "config", "set", "security.mode=observe"); code != 0 {
		t.Errorf("status %d: %s", code, c.err)
	}
}

// A listener that requires client certificates accepts the broker secret without TLS, but rejects other clients
// without TLS.
func TestOperator_NeedsNoCertificate(t *testing.T) {
	authority := certstest.New(t)
	broker := authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
	var settings []config.Setting
	for key, value := range map[string]string{"listeners": "SASL_SSL://127.0.0.1:0", "ssl.client.auth": "required",
		"ssl.keystore.type": "PEM", "ssl.keystore.key": broker.KeyPEM(t), "ssl.keystore.certificate.chain": broker.PEM(),
		"ssl.truststore.type": "PEM", "ssl.truststore.certificates": authority.PEM()} {
		settings = append(settings, config.Setting{Key: key, Value: value})
	}
	addr, secret := realBroker(t, settings...)
	hf(t, "first", "user", "create", "admin", "--password-stdin", "-b", addr, "-X", "broker.secret.file="+secret).
		want(t, 0, "admin: created")
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.SASL(scram.Auth{User: "admin", Pass: "first"}.AsSha256Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.Ping(t.Context()); err == nil {
		t.Error("a client without TLS is let in")
	}
}

// With security.mode=enforce and no users or ACLs, the broker secret still gives administrative access.
func TestOperator_WhenEverybodyIsLockedOut(t *testing.T) {
	addr, secret := realBroker(t)
	c := newCall("")
	c.env = []string{"HOLDFAST_BROKER_SECRET_FILE=" + secret, "HOLDFAST_BROKERS=" + addr}
	for _, line := range []string{"cluster config set security.mode=enforce", "user create admin", "acl grant admin admin --yes",
		"cluster config get security.mode", "cluster config set security.mode=off"} {
		if code := c.run(t, strings.Fields(line)...); code != 0 {
			t.Errorf("%s: status %d: %s", line, code, c.err)
		}
	}
}

// While ACLs are not enforced, a client on loopback may create topics. Without the broker secret it still may not
// change users, ACLs or the security mode.
func TestOperator_ALoopbackAddressProvesNothing(t *testing.T) {
	addr, _ := realBroker(t)
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	if _, err := adm.CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	users, err := adm.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "eve", Mechanism: kadm.ScramSha256, Iterations: 4096,
		Password: "x"}})
	if !errors.Is(errors.Join(err, users.Error()), kerr.ClusterAuthorizationFailed) {
		t.Errorf("a user without the secret: %v, %v", err, users.Error())
	}
	rules, err := adm.CreateACLs(t.Context(), kadm.NewACLs().Topics("orders").Allow("User:eve").AllowHosts().Operations(kadm.OpAll))
	if err != nil || len(rules) != 1 || !errors.Is(rules[0].Err, kerr.ClusterAuthorizationFailed) {
		t.Errorf("a rule without the secret: %v, %+v", err, rules)
	}
	off := "off"
	modes, err := adm.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: config.SecurityModeKey, Value: &off}})
	if err != nil || !errors.Is(modes[0].Err, kerr.ClusterAuthorizationFailed) {
		t.Errorf("the mode without the secret: %v, %+v", err, modes)
	}
	hf(t, "", "user", "create", "eve", "-b", addr, "-X", "broker.secret.file="+filepath.Join(t.TempDir(), "none")).
		want(t, 1, "CLUSTER_AUTHORIZATION_FAILED", "as somebody who can read the")
}

// With ACLs enforced, the broker secret is enough to check the cluster's health, and without it the check is
// denied.
func TestOperator_SeesHowTheClusterIs(t *testing.T) {
	own := certstest.New(t).Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
	for listener, admin := range map[string]string{"PLAINTEXT": "", "SASL_SSL": "https://"} {
		addr, secret := realBroker(t, config.Setting{Key: "listeners", Value: listener + "://127.0.0.1:0"},
			config.Setting{Key: "admin.listen", Value: admin + freeAddress()}, config.Setting{Key: "ssl.keystore.type", Value: "PEM"},
			config.Setting{Key: "ssl.keystore.key", Value: own.KeyPEM(t)},
			config.Setting{Key: "ssl.keystore.certificate.chain", Value: own.PEM()})
		if listener == "PLAINTEXT" {
			hf(t, "", "topic", "create", "orders", "-b", addr).want(t, 0)
		}
		at := []string{"-b", addr, "-X", "broker.secret.file=" + secret}
		hf(t, "", append([]string{"cluster", "config", "set", "security.mode=enforce"}, at...)...).want(t, 0)
		seen := hf(t, "", append([]string{"cluster", "health"}, at...)...).want(t, 0, "healthy: 1 broker")
		if strings.Contains(seen.out, "unknown") || listener == "PLAINTEXT" && !strings.Contains(seen.out, "1 partition of 1 topic") {
			t.Errorf("%s: %s", listener, seen.out)
		}
		hf(t, "", append([]string{"cluster", "controllers"}, at...)...).want(t, 0, "leads")
		at[3] += "x"
		for _, command := range []string{"health", "controllers"} {
			hf(t, "", append([]string{"cluster", command}, at...)...).want(t, 1, "broker's secret", "no such file")
		}
	}
}
