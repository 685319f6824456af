//go:build unix

package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRecover_NamesTransactionsAndAsksThroughBootstrap(t *testing.T) {
	// Not parallel: a process that another test is starting would inherit the directory's lock for a moment.
	data, backup, secret := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	settings := []string{"--set", "transaction.state.log.num.partitions=2", "--set", "broker.secret.file=" + secret}
	cmd, address := brokerProcess(t, data, "127.0.0.1:0", settings...)
	b := txnBroker{t, address}
	b.run("", "topic create t -p 1").want(t, 0)
	b.open("payer", "t", "paid").Close()
	end(t, cmd)
	if err := os.CopyFS(backup, os.DirFS(data)); err != nil {
		t.Fatal(err)
	}
	plan := func(more ...string) result {
		line := []string{"cluster", "recover", backup, "--remake-lost", "--dry-run", "--broker-secret-file", secret}
		return hf(t, "", append(line, more...)...)
	}
	plan().want(t, 0, "1 transactions are open", "payer (Ongoing) in t-0", "add --stale")
	plan("--stale").want(t, 0, "1 transactions may be in doubt", "payer (Ongoing) in t-0")
	plan("--bootstrap", "no-port").want(t, 2, "HOST:PORT")

	cmd, elsewhere := brokerProcess(t, data, "127.0.0.1:0", settings...)
	defer end(t, cmd)
	plan("--bootstrap", elsewhere).want(t, 1, "the cluster works")
}
