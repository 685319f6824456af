//go:build unix

package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRecover_NamesTransactionsAndAsksThroughBootstrap(t *testing.T) {
	// Not parallel: a child process of another test would briefly inherit the data directory's lock.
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
	plan().want(t, 0, "1 transaction is open", "payer (Ongoing) in t-0", "add --stale")
	plan("--stale").want(t, 0, "1 transaction may be in doubt", "payer (Ongoing) in t-0")
	onTerminal := func(answers string, more ...string) result {
		c := newCall(answers)
		c.inTTY = true
		code := c.run(t, append([]string{"cluster", "recover", backup, "--remake-lost", "--broker-secret-file", secret}, more...)...)
		return result{code, c.out.String(), c.err.String()}
	}
	const question, doubted, open = "Did the cluster go on without broker", "may be in doubt", "1 transaction is open"
	for answer, want := range map[string]string{"yes": doubted, "I do not know": doubted, "": doubted, "no idea": doubted, "No": open} {
		onTerminal(answer+"\nstop\n").want(t, 1, question, want, "not confirmed")
	}
	for flag, want := range map[string]string{"--stale": doubted, "--stale=false": open, "--dry-run": open} {
		if r := onTerminal("", flag); strings.Contains(r.err, question) || !strings.Contains(r.out, want) {
			t.Errorf("with %s on a terminal: %+v", flag, r)
		}
	}
	plan("--bootstrap", "no-port").want(t, 2, "HOST:PORT")

	cmd, elsewhere := brokerProcess(t, data, "127.0.0.1:0", settings...)
	plan("--bootstrap", elsewhere).want(t, 1, "the cluster works")
	end(t, cmd)

	onTerminal("I do not know\nyes\n").want(t, 0, doubted, "done. Start broker")
}

func TestRecover_WarnsOfGroupsAndRunningConsumers(t *testing.T) {
	// Not parallel: a child process of another test would briefly inherit the data directory's lock.
	data := filepath.Join(t.TempDir(), "data")
	planAfter := func(lines ...string) result {
		cmd, address := brokerProcess(t, data, "127.0.0.1:0", "--set", "offsets.topic.num.partitions=1")
		for _, line := range lines {
			txnBroker{t, address}.run("", line).want(t, 0)
		}
		end(t, cmd)
		return hf(t, "", "cluster", "recover", data, "--as-copy", "--dry-run").want(t, 0, "Restart such consumers")
	}
	const offsets = "committed offsets may be lost with __consumer_offsets"
	if r := planAfter("topic create t -p 1"); strings.Contains(r.out, offsets) {
		t.Errorf("of a cluster without groups: %s", r.out)
	}
	planAfter("group seek g --topic t --to end --execute").want(t, 0, offsets)
	planAfter("schema compatibility --set FULL").want(t, 0, "may be lost with __schemas", "holdfast schema check")
}

func TestTopicDelete_WarnsOfRunningConsumers(t *testing.T) {
	cmd, address := brokerProcess(t, filepath.Join(t.TempDir(), "data"), "127.0.0.1:0")
	defer end(t, cmd)
	b := txnBroker{t, address}
	b.run("", "topic create t -p 1").want(t, 0)
	b.run("", "topic delete t --yes").want(t, 0)
	b.run("", "topic delete --help").want(t, 0, "before its name is used again", "even of stopped groups", "uses assign")
	b.run("", "loss list").want(t, 0, "before its name is used again")
}
