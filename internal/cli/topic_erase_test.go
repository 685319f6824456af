package cli_test

import (
	"encoding/json"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"holdfast/internal/copying/erasure"
)

func TestTopicErase(t *testing.T) {
	t.Parallel()
	addr := broker(t)
	at := func(input string, args ...string) result { return hf(t, input, append(args, "-b", addr)...) }
	at("", "topic", "create", "people", "-p", "1", "--set", "cleanup.policy=compact").want(t, 0)
	at("ann street\nbob road\n", "produce", "people", "-f", `%k %v\n`).want(t, 0)
	at("bob lane\n", "produce", "people", "-f", `%k %v\n`).want(t, 0)
	at("", "topic", "erase", "people", "--check").want(t, 10, "replica: compaction has not reached the cut-off", "partition 0 on broker")
	var first erasure.Report
	if err := json.Unmarshal([]byte(at("", "topic", "erase", "people", "-O", "json").want(t, 0).out), &first); err != nil {
		t.Fatal(err)
	}

	at("ann\n", "produce", "people", "-f", `%k\n`, "-Z").want(t, 0)
	for _, cutOff := range []string{erasure.FormatCutOff(first.CutOff), strconv.FormatInt(int64(first.CutOff), 10)} {
		at("", "topic", "erase", "people", "--check", "--cut-off", cutOff).want(t, 0, "Nothing is left", "cannot see: other clusters")
	}
	at("", "topic", "erase", "people", "--check", "--cut-off", "2200-01-01").want(t, 10, "compaction has not reached")
	at("", "topic", "erase", "people").want(t, 10, "last-tombstone", `"ann"`, "Write a record with another key to partition 0")
	at("cy way\n", "produce", "people", "-f", `%k %v\n`).want(t, 0)
	at("", "topic", "erase", "people").want(t, 10, "tombstones keep their keys for delete.retention.ms", "until     about")

	at("", "topic", "create", "orders", "-p", "1").want(t, 0)
	at("1\n2\n3\n", "produce", "orders").want(t, 0)
	at("", "topic", "erase", "orders").want(t, 0, "No record of this topic has been trimmed")
	at("", "topic", "trim", "orders", "-o", "1", "--yes").want(t, 0)
	at("", "topic", "erase", "orders").want(t, 10, "trimmed-records", "topic trim orders -p 0 -o 3", "up to 2 other records")
	at("4\n", "produce", "orders").want(t, 0)
	at("", "topic", "trim", "orders", "-o", "3", "--yes").want(t, 0)
	at("", "topic", "erase", "orders").want(t, 10, "1 place can", "deleted-files")
	at("", "consume", "orders", "-o", "start", "-n", "1").want(t, 0, "4")

	at("", "topic", "erase", "order").want(t, 0, "No topic is called order now")
	at("", "topic", "erase", "order*").want(t, 1, "has a character other than")
	at("", "topic", "erase", "orders", "--cut-off", "soon").want(t, 2, "--cut-off")
}

func TestTopicErase_OtherBrokers(t *testing.T) {
	_, addr := fake(t, "t")
	hf(t, "", "topic", "erase", "t", "-b", addr).want(t, 1, "does not know erasures")
}

func TestTopicErase_DoesNotWaitForAnOpenTransaction(t *testing.T) {
	t.Parallel()
	b := startTxnBroker(t)
	b.run("", "topic create people -p 1").want(t, 0)
	b.open("signup", "people", "pending")
	b.run("", "topic alter people --set cleanup.policy=compact --yes").want(t, 0)
	b.run("", "topic erase people").want(t, 10, "a round waits for a transaction that is open")
}

func TestTopicErase_FindsTheRecordsInOlderRestorePoints(t *testing.T) {
	t.Parallel()
	cmd, addr := brokerProcess(t, filepath.Join(t.TempDir(), "data"), "127.0.0.1:0", "--set", "archive.url="+t.TempDir())
	t.Cleanup(func() { end(t, cmd) })
	at := func(input, line string) result { return hf(t, input, append(strings.Fields(line), "-b", addr)...) }
	at("", "archive init").want(t, 0)
	at("", "topic create first second trimmed -p 1").want(t, 0)
	at("private\n", "produce first").want(t, 0)
	at("private\n", "produce trimmed").want(t, 0)
	for _, line := range []string{"archive point", "topic trim trimmed -o end --yes", "archive point", "archive point", "archive point",
		"topic delete second --now --yes", "topic delete first --yes", "topic undelete first --as second", "topic delete second --now --yes"} {
		at("", line).want(t, 0)
	}
	// The first point after the trim begins at the new log start, but may name the manifest from before it.
	at("", "topic erase trimmed").want(t, 10, "older restore points")
	// No point knows this topic by the name under which it was purged.
	at("", "topic erase second").want(t, 10, "the store has objects of a purged topic")
	at("", "topic erase third --check").without(t, "the store has objects")
}
