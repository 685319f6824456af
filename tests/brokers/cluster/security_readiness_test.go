package cluster_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/auth"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

// The health check must verify a changed broker secret in both directions, even though existing connections keep
// working.
func TestHealth_AChangedSecretIsProved(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 2, Seed: 2104})
		old, next := f.Secret.Text(), auth.NewSecret(f.World.Rand).Text()
		f.Secret, f.SecretFile = auth.Secret{}, "/home/me/broker.secret"
		write := func(b *brokertest.Broker, text string) {
			if err := b.Env.FS.MkdirAll("/home/me"); err != nil {
				t.Fatal(err)
			}
			if err := vfs.WritePrivateFile(b.Env.FS, f.SecretFile, []byte(text)); err != nil {
				t.Fatal(err)
			}
		}
		write(f.Brokers[0], old)
		write(f.Brokers[1], old)
		f.StartAll()
		c := f.Client()
		for _, step := range []struct {
			name       string
			box        int
			text, says string
		}{
			{"the other has never heard of it", 0, next, "with broker 2"},
			{"the other accepts it, but proves itself with the old one", 1, old + next, "with broker 1"},
			{"the other has it first", 1, next + old, ""},
			{"the old one is gone", 1, next, ""},
			{"a file that a restart would refuse", 0, "short", "its file is of no use"},
			{"it is put right", 0, next, ""},
		} {
			write(f.Brokers[step.box], step.text)
			<-time.After(12 * time.Second)
			got := brokertest.CheckOf(t, c, f.Brokers[step.box].ID, "secret")
			if !strings.Contains(got.Reason, step.says) || got.Damage != (step.says != "") {
				t.Errorf("%s: %+v, want %q", step.name, got, step.says)
			}
			if other := brokertest.CheckOf(t, c, f.Brokers[1-step.box].ID, "secret"); step.says == "" && other.Reason != "" {
				t.Errorf("%s: the other says %+v", step.name, other)
			}
		}
	})
}

// A broker that cannot read its OAuth signing keys must not be ready, because no client can log in and a rolling
// restart must not continue.
func TestReady_NeedsTheKeysOfTokens(t *testing.T) {
	const keys = `{"keys":[{"kty":"EC","crv":"P-256","kid":"1","alg":"ES256","use":"sig",` +
		`"x":"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY","y":"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"}]}`
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 2106, "admin.listen", brokertest.StandaloneAdminAddress, "listeners",
			"PLAINTEXT://"+brokertest.StandaloneAddress+",SASL_PLAINTEXT://broker:9093",
			"sasl.enabled.mechanisms", "OAUTHBEARER", "sasl.oauthbearer.expected.issuer", "idp", "sasl.plain.without.encryption", "true",
			"sasl.oauthbearer.expected.audience", "kafka", "sasl.oauthbearer.jwks.endpoint.url", "file:///keys.json")
		r.MustStart()
		defer func() { _ = r.Stop() }() // errors of the stop do not matter here
		<-time.After(time.Second)
		if code, body := r.Get("/readyz"); code != 503 || !strings.Contains(body, "[-] token keys: listener SASL_PLAINTEXT cannot read") {
			t.Errorf("without keys: %d %s", code, body)
		}
		if err := vfs.WriteFile(r.Env.FS, "/keys.json", []byte(keys)); err != nil {
			t.Fatal(err)
		}
		<-time.After(5 * time.Second)
		if code, body := r.Get("/readyz"); code != 200 || strings.Contains(body, "token keys") {
			t.Errorf("with keys: %d %s", code, body)
		}
	})
}

// A broker that forms a single-node cluster because of a Kafka-only setting must warn at startup and in its health
// report, until another broker joins.
func TestHealth_ABrokerThatIsAloneByMistake(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 2, Seed: 2107})
		first := f.Brokers[0]
		first.Alone, first.Log, first.Settings = true, &logtest.Buffer{},
			[]config.Setting{brokertest.Setting("zookeeper.connect", "zk:2181")}
		if err := first.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		c := f.Client()
		got := brokertest.CheckOf(t, c, 1, "bootstrap")
		if !got.OK || got.Damage || !strings.Contains(got.Reason, "zookeeper.connect") ||
			!strings.Contains(first.Log.String(), "a cluster of its own") {
			t.Errorf("alone: %+v", got)
		}
		f.StartAll()
		if got := brokertest.CheckOf(t, c, 1, "bootstrap"); got.Reason != "" {
			t.Errorf("with another: %+v", got)
		}
	})
}
