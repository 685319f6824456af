//go:build unix

package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/tests/harness/sizetest"
)

// `dev --secure` starts a cluster that requires authentication and writes client configuration files. The
// credentials stay valid after a restart.
func TestDev_Secure(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	home := t.TempDir()
	var kept string
	for _, topic := range []string{"first", "second"} {
		dev := startDev(t, home, "--secure", "--brokers", "2", "--set", "transaction.state.log.num.partitions=1",
			"--listeners", "SASL_SSL://"+freeAddress(),
			"--admin-listen", "https://"+freeAddress())
		ready := dev.next("ready")
		at, files := ready.Brokers[0].Listener, ready.Clients
		hf(t, "", "topic", "create", topic, "-F", files.Properties).want(t, 0, "replication factor 2")
		hf(t, "a\n", "produce", topic, "-F", files.Librdkafka).want(t, 0, "acknowledged=1")
		if topic == "first" {
			hf(t, "a\n", "produce", topic, "--transaction", "-F", files.Properties).want(t, 0, "acknowledged=1")
			whenAllAnswer(t, "txn", "list", "--all", "-F", files.Properties).want(t, 11, "CompleteCommit", "this login may not ask")
			hf(t, "", "txn", "abort", "--producer-id", "99", "-F", files.Properties).want(t, 1, "Describe and Alter on the cluster")
			whenAllAnswer(t, "txn", "list", "--all", "-F", files.Admin).want(t, 0, "CompleteCommit")
		}
		hf(t, "", "topic", "list", "-F", files.Admin).want(t, 0, topic, "first")
		hf(t, "", "cluster", "config", "set", "max.connections=100", "-F", files.Admin).want(t, 0)
		hf(t, "", "cluster", "config", "set", "max.connections=100", "-F", files.Properties).want(t, 1, "CLUSTER_AUTHORIZATION_FAILED")
		whenAllAnswer(t, "cluster", "health", "-F", files.Admin).want(t, 0)
		if !strings.Contains(ready.Brokers[1].Command, "--admin-listen https://127.0.0.1:") {
			t.Errorf("the admin listener does not encrypt: %s", ready.Brokers[1].Command)
		}
		hf(t, "", "topic", "list", "-b", at).want(t, 1, "expects TLS", "security.protocol=SASL_SSL")
		hf(t, "", "doctor", "connect", "-F", files.Properties, "-X", "sasl.password=wrong").want(t, 10, "refuses the login of app")
		text, err := os.ReadFile(files.Admin)
		if err != nil {
			t.Fatal(err)
		}
		_, password, _ := strings.Cut(string(text), `password=`)
		if password, _, _ = strings.Cut(password, ";"); kept != "" && kept != password {
			t.Error("the administrator has another password after a restart")
		}
		kept = password
		if all, err := filepath.Glob(filepath.Join(filepath.Dir(files.Admin), "*")); err != nil || len(all) != 5 {
			t.Errorf("%v, %v", all, err)
		} else {
			for _, name := range all {
				if info, err := os.Stat(name); err != nil || info.Mode().Perm() != 0o600 {
					t.Errorf("%s: %v, %v", name, info.Mode(), err)
				}
			}
		}
		dev.stop()
	}
	hf(t, "", "dev", "--secure", "--data-dir", t.TempDir(), "--listeners", "PLAINTEXT://127.0.0.1:0").want(t, 2,
		"expected SASL_SSL://HOST:PORT")
}

// whenAllAnswer reruns a command until no broker times out. The command allows each broker a few seconds, and on a
// busy machine a login can take longer.
func whenAllAnswer(t *testing.T, args ...string) (r result) {
	t.Helper()
	await(t, "every broker answers in time", func() bool {
		r = hf(t, "", args...)
		return !strings.Contains(r.out+r.err, "does not answer")
	})
	return r
}
