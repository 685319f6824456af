package cli_test

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
)

func utf16LE(text string) string {
	b := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(text)) {
		b = binary.LittleEndian.AppendUint16(b, u)
	}
	return string(b)
}

// What consume -f jsonl writes goes back in unchanged.
func TestProduce_TakesWhatConsumeWrites(t *testing.T) {
	_, addr := fake(t, "t", "copy", "third")
	hf(t, "k1 v1\nk2 \n", "produce", "t", "-p", "0", "-f", `%k %v\n`, "-Z", "-H", "a:b", "-b", addr).want(t, 0)
	hf(t, "k3 \xff\xfe<\n", "produce", "t", "-p", "0", "-f", `%k %v\n`, "-H", "\xff:1", "-b", addr).want(t, 0)
	read := func(topic string) string {
		return hf(t, "", "consume", topic, "-o", ":end", "-f", "jsonl", "-b", addr).want(t, 0).out
	}
	written := read("t")
	if n := strings.Count(written, "\n"); n != 3 || !strings.Contains(written, `"key_base64":"/w=="`) {
		t.Fatalf("%d lines: %s", n, written)
	}
	hf(t, written, "produce", "copy", "-p", "0", "-f", "jsonl", "-b", addr).want(t, 0, "acknowledged=3")
	if got := read("copy"); got != strings.ReplaceAll(written, `"topic":"t"`, `"topic":"copy"`) {
		t.Errorf("copied\n%s, was\n%s", got, written)
	}
	windows := utf16LE(strings.ReplaceAll(written, "\n", "\r\n"))
	hf(t, windows, "produce", "third", "-p", "0", "-f", "jsonl", "-b", addr).want(t, 0, "acknowledged=3")
	if got := read("third"); got != strings.ReplaceAll(written, `"topic":"t"`, `"topic":"third"`) {
		t.Errorf("from UTF-16\n%s, was\n%s", got, written)
	}
	hf(t, `{"id":1}`+"\n", "produce", "t", "-f", "jsonl", "-b", addr).want(t, 1, "line 1", `"value" is missing`)
	hf(t, "", "produce", "t", "-f", "json", "-b", addr).want(t, 2, "-f jsonl")
	hf(t, "{\n  \"value\": \"v\"\n}\n", "produce", "t", "-f", "jsonl", "-b", addr).want(t, 1, "the record continues on the next line")
	hf(t, "a,b\n", "produce", "t", "-f", "csv", "-b", addr).want(t, 2, "no field of a record", "--csv")
	hf(t, "", "consume", "t", "-f", "csv", "-b", addr).want(t, 2, "no field of a record", "jsonl")
}

func TestProduce_CSV(t *testing.T) {
	_, addr := fake(t, "t")
	values := func() string { return hf(t, "", "consume", "t", "-o", ":end", "-f", `%k %v\n`, "-b", addr).out }
	want := `1 {"id":"1","name":"a, \"b\"\nc"}` + "\n" + `2 {"id":"2","name":""}` + "\n"
	for name, in := range map[string]string{
		"plain":     "id,name\n1,\"a, \"\"b\"\"\nc\"\n2,\n",
		"semicolon": "id;name\r\n1;\"a, \"\"b\"\"\r\nc\"\r\n;\r\n2;\r\n",
		"excel":     "\ufeffsep=;\r\nid;name;\r\n1;\"a, \"\"b\"\"\nc\";\r\n\r\n2;;\r\n",
		"unicode":   utf16LE("id\tname\r\n1\t\"a, \"\"b\"\"\r\nc\"\r\n2\t"),
	} {
		hf(t, in, "produce", "t", "-p", "0", "--csv", "--key-column", "id", "-b", addr).want(t, 0, "acknowledged=2")
		if got := values(); got != want {
			t.Errorf("%s:\n%s, want\n%s", name, got, want)
		}
		hf(t, "", "topic", "trim", "t", "-o", "end", "--yes", "-b", addr).want(t, 0)
	}
	for in, says := range map[string]string{
		"id,name\n1\n":           "line 2: this row has 1 column, but the first row names 2 (id, name)",
		"no,name\n1,2\n":         "names no, name",
		"id,a;b\n1,2\n":          "choose one with --csv-separator",
		"id,name\n1,\"x\n":       "never ends",
		"id,name\n1,M\xfcller\n": "not UTF-8",
		"My orders\nid,name\n":   "--key-column id: there is no such column",
	} {
		hf(t, in, "produce", "t", "--csv", "--key-column", "id", "-b", addr).want(t, 1, says, "acknowledged=0")
	}
	hf(t, "", "produce", "t", "--csv", "--unacked-file", t.TempDir()+"/x", "-b", addr).want(t, 2, "--unacked-file")
}

// Lines are sent as they are, unless a byte order mark says that they are text. What may
// not be meant is told.
func TestProduce_TextOfWindows(t *testing.T) {
	for name, c := range map[string]struct {
		in, want, says string
		args           []string
	}{
		"mark":          {"\ufeffa\r\nb\r\n", "a|b|", "byte order mark", nil},
		"UTF-16":        {utf16LE("ä\r\n𝄞\r\n"), "ä|𝄞|", "byte order mark", nil},
		"CR LF":         {"a\r\nb\r\n", "a\r|b\r|", "the key or value that ends each line", nil},
		"CR LF as text": {"a\r\nb\r\n", "a|b|", "", []string{"--text"}},
		"no mark":       {utf16LE("a\n")[2:], "a\x00|\x00|", "looks like UTF-16", nil},
		"kept":          {"\ufeffa\r\n", "\ufeffa\r|", "--text removes it", []string{"--unacked-file", t.TempDir() + "/left"}},
		"kept as text":  {"\ufeffa\r\n", "a|", "", []string{"--text", "--unacked-file", t.TempDir() + "/left"}},
	} {
		_, addr := fake(t, "t")
		r := hf(t, c.in, append([]string{"produce", "t", "-p", "0", "-b", addr}, c.args...)...).want(t, 0, c.says)
		if c.says == "" && strings.Count(r.err, "\n") != 1 {
			t.Errorf("%s: said %s", name, r.err)
		}
		if got := hf(t, "", "consume", "t", "-o", ":end", "-f", `%v|`, "-b", addr).out; got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestProduce_KeepsPartitionsOfJSONL(t *testing.T) {
	_, addr := fake(t, "kept", "moved")
	const lines = `{"partition":2,"key":"k","value":"a"}
{"partition":0,"key":"k","value":"b"}
{"partition":1,"key":"k","value":"c"}
`
	keep := []string{"produce", "kept", "-f", "jsonl", "--keep-partitions", "--ack-format", `%v=%p\n`, "-b", addr}
	if r := hf(t, lines, keep...).want(t, 0, "a=2\n", "b=0\n", "c=1\n"); strings.Contains(r.err, "warning") {
		t.Errorf("nothing has moved: %s", r.err)
	}
	if r := hf(t, lines, "produce", "moved", "-f", "jsonl", "-b", addr).want(t, 0); strings.Count(r.err, "--keep-partitions") != 1 {
		t.Errorf("not one warning: %s", r.err)
	}
	hf(t, `{"value":"d"}`, keep...).want(t, 1, `line 1: --keep-partitions needs "partition"`, "acknowledged=0")
	hf(t, "", append(keep, "-p", "1")...).want(t, 2)
	hf(t, "", "produce", "kept", "--keep-partitions", "-b", addr).want(t, 2, "needs -f jsonl")

	left := t.TempDir() + "/left"
	hf(t, `{"partition":3,"value":"e"}`+"\n", append(keep, "--unacked-file", left)...).want(t, 1, "has no partition 3", "failed=1")
	hf(t, "name: kept\npartitions: 4\n", "topic", "apply", "-f", "-", "-b", addr).want(t, 0)
	hf(t, "", "produce", "--resume", left, "--ack-format", `%v=%p\n`, "-b", addr).want(t, 0, "e=3\n")
}

func TestTopicApply_TakesStrimzi(t *testing.T) {
	_, addr := fake(t, "old")
	one := `apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata:
  name: my-topic
  labels: {strimzi.io/cluster: c}
spec:
  topicName: My.Topic
  partitions: 2
  replicas: 1
  config:
    retention.ms: 5000
    cleanup.policy: [compact, delete]
status: {observedGeneration: 1}
`
	hf(t, utf16LE(strings.ReplaceAll(one, "\n", "\r\n")), "topic", "apply", "-f", "-", "-b", addr).want(t, 0, "My.Topic: created (partitions: 2; replicas: 1; cleanup.policy: compact,delete; retention.ms: 5000)")
	list := "apiVersion: v1\nkind: List\nitems:\n- " + strings.ReplaceAll(strings.TrimSpace(one), "\n", "\n  ") + "\n"
	hf(t, list, "topic", "apply", "-f", "-", "-b", addr).want(t, 0, "My.Topic: unchanged")
	hf(t, "apiVersion: v1\nkind: ConfigMap\n", "topic", "apply", "-f", "-", "-b", addr).want(t, 2, "is not a KafkaTopic")
	hf(t, strings.Replace(one, "partitions", "partition", 1), "topic", "apply", "-f", "-", "-b", addr).want(t, 2, "spec.partition is unknown")
}

func TestGroupSeek_FromAFileOfWindows(t *testing.T) {
	t.Parallel()
	_, addr := fake(t, "t")
	hf(t, "a\nb\nc\n", "produce", "t", "-p", "1", "-b", addr).want(t, 0)
	hf(t, "", "consume", "t", "-g", "g", "-n", "1", "-b", addr).want(t, 0)
	for _, in := range []string{"\ufefft,1,2\r\n", utf16LE("t,1,2\r\n"), utf16LE("t,1,2\r\n")[2:], "t;1;2\r\n", "t\t1\t2\n", "TOPIC,PARTITION,OFFSET\nt,1,2\n"} {
		hf(t, in, "group", "seek", "g", "--from-file", "-", "-b", addr).want(t, 0, "t              1  1      2", "would-seek")
	}
}
