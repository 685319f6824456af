package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMisread_Times(t *testing.T) {
	t.Parallel()
	addr := startTxnBroker(t).address
	hf(t, "", "topic", "create", "t", "-p", "2", "-b", addr).want(t, 0)
	run := func(args ...string) result { return hf(t, "a\n", append(args, "-b", addr)...) }
	run("produce", "t").want(t, 0)
	for number, unit := range map[string]string{"1769860800": "in seconds", "1769860800000000": "micro", "1769860800000000000": "nano"} {
		run("topic", "trim", "t", "-o", "@"+number, "--yes").want(t, 2, unit, "2026-01-31T12:00:00Z")
		run("group", "seek", "g", "-t", "t", "--to", "@"+number, "--yes").want(t, 2, unit)
		run("consume", "t", "-o", "@"+number+":end").want(t, 0, "warning", unit)
	}
	for _, typed := range []string{"1769860800000", "2026-01-31 12:00:00 UTC", "2026-01-31 12:00 UTC", "2026-01-31 12:00:00.000 UTC",
		"2026-01-31 17:30:00 +05:30", "2026-01-31T12:00Z", "2026-01-31 12:00:00", "2026-01-31 13:00:00 +0100"} {
		run("topic", "trim", "t", "-o", "@"+typed, "--dry-run").want(t, 0, "2026-01-31 12:00:00 UTC")
		run("group", "seek", "g", "-t", "t", "--to", "@"+typed).want(t, 0, "2026-01-31 12:00:00 UTC")
	}
	for _, typed := range []string{"2026-01-31 12:00 CET", "--1h", "20260131120000", "20260131"} {
		run("topic", "trim", "t", "-o", "@"+typed, "--yes").want(t, 2)
	}
	run("consume", "t", "-o", "@04:30").want(t, 0, "time of day")
	run("group", "seek", "g", "-t", "t", "--to", "1769860800000", "--yes").want(t, 2, "@1769860800000")
	// this is timestamp -1, which means "latest" in ListOffsets
	run("topic", "trim", "t", "-o", "@1969-12-31T23:59:59.999Z", "--yes").want(t, 0)
	run("consume", "t", "-o", ":end").want(t, 0, `"a"`)
}

func TestMisread_NoRowGoesWithoutAWord(t *testing.T) {
	t.Parallel()
	addr := startTxnBroker(t).address
	hf(t, "", "topic", "create", "t", "-p", "2", "-b", addr).want(t, 0)
	for in, says := range map[string][]string{
		"a,b\n1,2\n,\n3,4\n":      {"1 empty row", "line 3", "acknowledged=2"},
		"a\n1\n\n\"\"\n2\n\n":     {"3 empty rows", "line 3", "acknowledged=2"},
		"a,b\n1,2\n\ufeffa,b\n":   {"line 3", "repeats"},
		"My orders\nid;name\n1;x": {"line 2", "one column"},
	} {
		hf(t, in, "produce", "t", "--csv", "-b", addr).want(t, 0, says...)
	}
	hf(t, "a,b\n1,5\" disk\n2,x\n3,y\n", "produce", "t", "--csv", "-b", addr).want(t, 1, "line 2", `bare "`)
	seek := []string{"group", "seek", "g", "--from-file", "-", "-b", addr}
	hf(t, "t,0,1\nt,1,1,200\n", seek...).want(t, 0, "1 row of another group", "line 2")
	hf(t, "t,0,,1\n", seek...).want(t, 2, "line 1")
	hf(t, "t,0,1\"2\n", seek...).want(t, 2, "line 1")
}

func TestMisread_QuotesAndCommentsInSettings(t *testing.T) {
	_, addr := fake(t, "t")
	file := filepath.Join(t.TempDir(), "x.properties")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for value, says := range map[string]string{`"a"`: "quotes are part", "a # upstairs": "a comment must be"} {
		write("broker.rack=" + value)
		hf(t, "", "config", "check", file).want(t, 0, says)
		write("client.id=" + value)
		hf(t, "", "topic", "list", "--command-config", file, "-b", addr).want(t, 0, says)
	}
}

func TestCopy_TakesOnlyCommittedRecordsOrWarns(t *testing.T) {
	t.Parallel()
	b := startTxnBroker(t)
	b.run("", "topic create orders -p 1").want(t, 0)
	b.run("paid\n", "produce orders").want(t, 0)
	if err := b.open("shop", "orders", "cancelled").EndTransaction(t.Context(), kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	b.settle()
	b.run("", "consume orders -o :end -f jsonl").want(t, 0, "warning", "aborted", "--read-committed")
	_, recipe, _ := strings.Cut(hf(t, "", "produce", "--help").out, "holdfast consume orders")
	recipe, _, _ = strings.Cut(recipe, "|")
	r := b.run("", "consume orders"+recipe).want(t, 0, "paid")
	if strings.Contains(r.out, "cancelled") || strings.Contains(r.err, "warning") {
		t.Errorf("the recipe prints %s%s", r.out, r.err)
	}
}

func TestCopy_ADumpOfFilesWarns(t *testing.T) {
	hf(t, "", "log", "dump", "--records", transactionalLog(t)).want(t, 0, "records of aborted and open")
}

func TestMisread_ApplyTakesEveryFile(t *testing.T) {
	_, addr := fake(t, "t")
	file := filepath.Join(t.TempDir(), "first.yaml")
	if err := os.WriteFile(file, []byte("- name: first"), 0o600); err != nil {
		t.Fatal(err)
	}
	apply := []string{"topic", "apply", "-f", file, "-f", "-", "-b", addr}
	hf(t, "- name: first", apply...).want(t, 2, "keep one")
	hf(t, "- name: second", apply...).want(t, 0, "first: created", "second: created")
}
