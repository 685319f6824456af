package brokers_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/auth"
)

// The health check must verify a changed broker secret in both directions, even though existing connections keep
// working.
func TestHealth_AChangedSecretIsProved(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 2104, 2)
		old, next := f.secret.Text(), auth.NewSecret(f.world.Rand).Text()
		f.secret, f.shared = auth.Secret{}, "/home/me/broker.secret"
		write := func(b *box, text string) {
			if err := b.ground.FS.MkdirAll("/home/me"); err != nil {
				t.Fatal(err)
			}
			if err := vfs.WritePrivateFile(b.ground.FS, f.shared, []byte(text)); err != nil {
				t.Fatal(err)
			}
		}
		write(f.boxes[0], old)
		write(f.boxes[1], old)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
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
			write(f.boxes[step.box], step.text)
			<-time.After(12 * time.Second)
			got := checkOf(t, c, f.boxes[step.box].id, "secret")
			if !strings.Contains(got.Reason, step.says) || got.Damage != (step.says != "") {
				t.Errorf("%s: %+v, want %q", step.name, got, step.says)
			}
			if other := checkOf(t, c, f.boxes[1-step.box].id, "secret"); step.says == "" && other.Reason != "" {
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
	bubble(t, func(t *testing.T) {
		r := newRig(t, 2106, "admin.listen", adminAddress, "listeners", "PLAINTEXT://"+address+",SASL_PLAINTEXT://broker:9093",
			"sasl.enabled.mechanisms", "OAUTHBEARER", "sasl.oauthbearer.expected.issuer", "idp", "sasl.plain.without.encryption", "true",
			"sasl.oauthbearer.expected.audience", "kafka", "sasl.oauthbearer.jwks.endpoint.url", "file:///keys.json")
		r.mustStart()
		defer func() { _ = r.stop() }() // errors of the stop do not matter here
		<-time.After(time.Second)
		if code, body := r.get("/readyz"); code != 503 || !strings.Contains(body, "[-] token keys: listener SASL_PLAINTEXT cannot read") {
			t.Errorf("without keys: %d %s", code, body)
		}
		if err := vfs.WriteFile(r.ground.FS, "/keys.json", []byte(keys)); err != nil {
			t.Fatal(err)
		}
		<-time.After(5 * time.Second)
		if code, body := r.get("/readyz"); code != 200 || strings.Contains(body, "token keys") {
			t.Errorf("with keys: %d %s", code, body)
		}
	})
}

// A broker that forms a single-node cluster because of a Kafka-only setting must warn at startup and in its health
// report, until another broker joins.
func TestHealth_ABrokerThatIsAloneByMistake(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 2107, 2)
		first := f.boxes[0]
		first.alone, first.said, first.extra = true, &journal{}, []config.Setting{setting("zookeeper.connect", "zk:2181")}
		if err := first.start(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		got := checkOf(t, c, 1, "bootstrap")
		if !got.OK || got.Damage || !strings.Contains(got.Reason, "zookeeper.connect") ||
			!strings.Contains(first.said.String(), "a cluster of its own") {
			t.Errorf("alone: %+v", got)
		}
		f.startAll()
		if got := checkOf(t, c, 1, "bootstrap"); got.Reason != "" {
			t.Errorf("with another: %+v", got)
		}
	})
}
