//go:build unix

package cli_test

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestProduce_KeepTopics(t *testing.T) {
	// The test is not parallel, because a process that another test forks would briefly keep the unacked file locked.
	addr := broker(t)
	run := func(input, line string) result {
		t.Helper()
		return hf(t, input, append(strings.Fields(line), "-b", addr)...)
	}
	wantStored := func(topic, want string) {
		t.Helper()
		if got := run("", "consume "+topic+" --decode -o :end -f %v;").want(t, 0).out; got != want {
			t.Errorf("topic %s has %q, want %q", topic, got, want)
		}
	}
	run("", "topic create a b all avro -p 1").want(t, 0)
	const lines = `{"topic":"a","value":"1"}` + "\n" + `{"topic":"b","value":"2"}` + "\n" + `{"topic":"b","value":"3"}` + "\n"
	if said := run(lines, "produce all -f jsonl").want(t, 0).err; strings.Count(said, "--keep-topics") != 1 {
		t.Errorf("want one note of --keep-topics, got %s", said)
	}
	run(lines+`{"value":"4"}`, "produce all -f jsonl --keep-topics --transaction").want(t, 0, "acknowledged=4 ")
	run(`{"topic":null,"value":"5"}`, "produce -f jsonl --keep-topics").want(t, 1, "line 1", `needs the name of a topic in "topic"`)
	run("", "produce a --keep-topics").want(t, 2, "needs -f jsonl")
	wantStored("all", "1;2;3;4;")
	wantStored("a", "1;")
	wantStored("b", "2;3;")

	left := filepath.Join(t.TempDir(), "left")
	large := `{"topic":"large","value":"` + strings.Repeat("x", 2<<20) + "\"}\n"
	run(large+lines, "produce -f jsonl --keep-topics --unacked-file "+left).want(t, 1, "input line 1: topic large", "acknowledged=0 ")
	run("", "topic create large --set max.message.bytes=3000000").want(t, 0)
	run("", "produce a --resume "+left).want(t, 2, "names its own topic")
	run("", "produce --resume "+left).want(t, 0, "acknowledged=4 ")
	wantStored("b", "2;3;2;3;")

	registeredID(t, addr, "avro-value", orderSchema(""))
	run(`{"topic":"avro","value_decoded":{"n":7}}`, "produce a -f jsonl --keep-topics --encode").want(t, 1, "no subject a-value")
	run(`{"topic":"avro","value_decoded":{"n":7}}`, "produce -f jsonl --keep-topics --encode").want(t, 0, "subject avro-value")
	wantStored("avro", `{"n":7};`)
}

func TestProduce_TombstonesFromCSV(t *testing.T) {
	t.Parallel()
	addr := broker(t)
	run := func(input, line string) result {
		t.Helper()
		return hf(t, input, append(strings.Fields(line), "-b", addr)...)
	}
	run("", "topic create t -p 1 --set cleanup.policy=compact").want(t, 0)
	run("", "topic create plain -p 1").want(t, 0)
	run("id,name\n1,Ann\n", "produce t --csv --key-column id -Z").want(t, 1, "the only column", "acknowledged=0 ")
	run("id\n1\n", "produce t --csv -k 1 -Z").want(t, 2, "needs --key-column")
	run("\ufeffid\r\n1\r\n\r\n\"2\"\r\n", "produce t --csv --key-column id -Z").want(t, 0, "wrote 2 tombstones").without(t, "warning")
	run("id\n1\n", "produce plain --csv --key-column id -Z").want(t, 0, "warning: topic plain is not compacted")

	registeredID(t, addr, "t-value", orderSchema(""))
	registeredID(t, addr, "t-key", orderSchema(""))
	run("n\n3\n", "produce t --csv --key-column n -Z --encode").want(t, 0, "wrote 1 tombstone").without(t, "warning")
	registeredID(t, addr, "t-key", orderSchema(`,{"name":"m","type":"int","default":0}`))
	run("n\n4\n", "produce t --csv --key-column n -Z --encode").want(t, 0, "warning: subject t-key has several versions")
	run("", "consume t --decode -o :end -f %k;").want(t, 0, `1;2;{"n":3};{"n":4,"m":0};`)
	if got := run("", "consume t -o :end -f jsonl").want(t, 0).out; strings.Count(got, `"value":null`) != 4 {
		t.Errorf("want four tombstones, got %s", got)
	}
}
