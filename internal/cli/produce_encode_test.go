//go:build unix

package cli_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/decodetest"
)

func TestProduceEncode_UsesTheTopicsSchemas(t *testing.T) {
	// The test is not parallel, because a process that another test forks would briefly keep the unacked file locked.
	addr := broker(t)
	run := func(input string, args ...string) result {
		t.Helper()
		return hf(t, input, append(args, "-b", addr)...)
	}
	run("", "topic", "create", "t", "-p", "1").want(t, 0)
	run(`{"n":1}`, "produce", "t", "--encode").want(t, 1, "has no subject t-value", "leave out --encode",
		"holdfast schema list", "acknowledged=0")
	first := registeredID(t, addr, "t-value", orderSchema(""))
	registeredID(t, addr, "t-value", orderSchema(`,{"name":"note","type":"string","default":"none"}`))
	registeredID(t, addr, "t-value", orderSchema(`,{"name":"deleted","type":"int","default":0}`))
	run("", "schema", "delete", "t-value", "--version", "3", "--yes").want(t, 0)
	registeredID(t, addr, "t-key", `"long"`)

	left := filepath.Join(t.TempDir(), "left")
	run("1 {\"n\":1}\n2 {\"n\":\"x\"}\n3 \n", "produce", "t", "--encode", "-Z", "-f", `%k %v\n`, "--unacked-file", left).want(t, 1,
		"input line 2: the value does not fit version 2 of subject t-value: field n: expected an integer", "acknowledged=1 ")
	if state, err := os.ReadFile(left + ".state"); err != nil || !strings.HasPrefix(string(state), `{"holdfast_unacked_state":2,`) {
		t.Errorf("a release without --encode would resume %s: %v", state, err)
	}
	run("", "produce", "--resume", left).want(t, 10, "field n")
	putFile(t, filepath.Dir(left), "left", []byte("2 {\"n\":222}\n3 \n"))
	run("", "produce", "--resume", left).want(t, 0, "acknowledged=2 ")
	run(`{"n":4}`, "produce", "t", "--schema-id", fmt.Sprint(first)).want(t, 0)
	run("{\"n\":5}\n{}\n", "produce", "t", "--encode", "--transaction").want(t, 1, "line 2", "field n: it is missing")
	run(`{"n":6}`, "produce", "t", "--message", "Order").want(t, 1, "only Protobuf has messages")
	run("other {}\n", "produce", "t", "--encode", "-f", `%t %v\n`).want(t, 1, "is for topic other")

	const want = "1 {\"n\":1,\"note\":\"none\"}\n2 {\"n\":222,\"note\":\"none\"}\n3 \n {\"n\":4}\n"
	if got := run("", "consume", "t", "--decode", "--read-committed", "-o", ":end", "-f", `%k %v\n`).want(t, 0).out; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestProduceEncode_AnOldRecordKeepsItsVersion(t *testing.T) {
	t.Parallel()
	addr, _ := withRecords(t, 1)
	run := func(input string, args ...string) result {
		t.Helper()
		return hf(t, input, append(args, "-b", addr)...)
	}
	const document = `{"n":1,"dropped":2}`
	registeredID(t, addr, "t-value", orderSchema(`,{"name":"dropped","type":"int"}`))
	run(document, "produce", "t", "--encode").want(t, 0)
	registeredID(t, addr, "t-value", orderSchema(""))
	run(document, "produce", "t", "--encode").want(t, 1, "field dropped")
	line := run("", "consume", "t", "--decode", "-o", ":end", "-f", "jsonl").want(t, 0).out
	run(line, "produce", "t", "--encode", "-f", "jsonl").want(t, 0, "version 1 of subject t-value keep that version")
	run("", "consume", "t", "--decode", "-o", ":end", "-f", `%o %v\n`).want(t, 0, "1 "+document)

	run("", "topic", "create", "other", "-p", "1").want(t, 0)
	registeredID(t, addr, "other-value", orderSchema(""))
	run(line, "produce", "other", "--encode", "-f", "jsonl").want(t, 1, "field dropped")
}

func TestProduceEncode_AcceptsWhatConsumeDecodePrints(t *testing.T) {
	t.Parallel()
	fake := decodetest.NewRegistry(t)
	addr, cl := withRecords(t, 1)
	run := func(input string, args ...string) result {
		t.Helper()
		return hf(t, input, append(args, "--schema-registry", fake.URL, "-b", addr)...).want(t, 0)
	}
	for _, s := range decodetest.Samples() {
		topic := strings.TrimSuffix(s.Subject, "-value")
		hf(t, "", "topic", "create", topic, "-p", "1", "-b", addr).want(t, 0)
		withHeader := &kgo.Record{Topic: topic, Key: []byte("k"), Value: s.Value[5:],
			Headers: []kgo.RecordHeader{{Key: decode.ValueHeader, Value: s.Value[:5]}}}
		if s.Format == "Protobuf" { // The message indexes belong into the header too.
			withHeader.Value, withHeader.Headers[0].Value = s.Value[6:], s.Value[:6]
		}
		if err := cl.ProduceSync(t.Context(), withHeader).FirstErr(); err != nil {
			t.Fatal(err)
		}
		for _, format := range []string{`%k %v\n`, "jsonl"} {
			run(run("", "consume", topic, "-o", ":end", "-f", format).out, "produce", topic, "-f", format)
		}
		if got := run("", "consume", topic, "-o", ":end", "-f", `%k %v\n`).out; got != strings.Repeat("k "+s.JSON+"\n", 4) {
			t.Errorf("%s: %s", s.Format, got)
		}
	}
}

func TestProduceEncode_TakesOrdinaryFilesAndCountsTombstones(t *testing.T) {
	t.Parallel()
	addr, _ := withRecords(t, 1)
	run := func(input string, args ...string) result {
		t.Helper()
		return hf(t, input, append(args, "-b", addr)...)
	}
	registeredID(t, addr, "t-value", orderSchema(""))
	registeredID(t, addr, "t-key", `"string"`)
	run("n\r\n1\r\n\r\n", "produce", "t", "--encode", "--csv", "--key-column", "n").want(t, 0, "acknowledged=1 ")
	run("\n{\"n\":2}\n \n", "produce", "t", "--encode").want(t, 0, "skipped 2 blank lines", "acknowledged=1 ")
	run("\n{}\n", "produce", "t", "--encode").want(t, 1, "input line 2")
	run("", "consume", "t", "--decode", "-o", ":end", "-f", `%k %v;`).want(t, 0, `"1" {"n":1}; {"n":2};`)
	run("\n", "produce", "t", "--encode", "-Z", "--transaction").want(t, 0, "wrote 1 tombstone")
	run(`{"key":"k","value":null}`, "produce", "t", "-f", "jsonl").want(t, 0, "wrote 1 tombstone")
}
