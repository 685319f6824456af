package cli_test

import (
	"encoding/json"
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
		at("", "topic", "erase", "people", "--check", "--cut-off", cutOff).want(t, 0, "No copy is left", "cannot see: other clusters")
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
	at("", "topic", "erase", "order*").want(t, 2, "is a pattern")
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

// The first point after a trim begins at the new log start, but may name the manifest from before it.
func TestTopicErase_FindsTrimmedRecordsInOlderRestorePoints(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.point()
	a.run("topic trim orders -o end --yes").want(t, 0)
	for range 2 {
		a.point()
	}
	await(t, "the backup has followed the trim", func() bool { return !strings.Contains(a.run("topic erase orders").out, "backup:") })
	a.run("topic erase orders").want(t, 10, "older restore points")
}

// No restore point knows the topic by the name under which it is purged.
func TestTopicErase_FindsATopicThatWasUndeletedUnderAnotherName(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.run("topic create sales").want(t, 0)
	a.point()
	for _, line := range []string{"topic delete sales --now --yes", "topic delete orders --yes", "topic undelete orders --as sales",
		"topic delete sales --now --yes"} {
		a.run(line).want(t, 0)
	}
	a.run("topic erase sales").want(t, 10, "the store has objects of a purged topic")
	a.run("topic erase other --check").without(t, "the store has objects")
}

// Only the older restore point knows the topic by its first name.
func TestTopicErase_FindsARenamedTopicByItsFirstName(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.point()
	a.run("topic delete orders --yes").want(t, 0)
	a.run("topic undelete orders --as sales").want(t, 0)
	a.point()
	a.run("topic delete sales --now --yes").want(t, 0)
	for _, name := range []string{"orders", "sales"} {
		a.run("topic erase "+name+" --check").want(t, 10, "the store has objects of a purged topic")
	}
}
