//go:build unix

package cli_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/ops/decode"
)

func orderSchema(more string) string {
	return `{"type":"record","name":"Order","fields":[{"name":"n","type":"int"}` + more + `]}`
}

// schemaAt returns a function that runs a `holdfast schema` command line against addr.
func schemaAt(t *testing.T, addr string) func(input, line string) result {
	return func(input, line string) result {
		t.Helper()
		return hf(t, input, append(strings.Fields("schema "+line), "-b", addr)...)
	}
}

func registeredID(t *testing.T, addr, subject, text string) uint32 {
	t.Helper()
	var answer struct{ ID uint32 }
	if err := json.Unmarshal([]byte(schemaAt(t, addr)(text, "register "+subject+" - --type avro -O json").want(t, 0).out),
		&answer); err != nil {
		t.Fatal(err)
	}
	return answer.ID
}

func behindID(id uint32, payload string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, id), payload...)
}

func TestSchema_RegisterTellsAVerdictFromNoAnswer(t *testing.T) {
	t.Parallel()
	schema, dir := schemaAt(t, broker(t)), t.TempDir()
	saved := putFile(t, dir, "Order.AVSC", []byte("\ufeff"+strings.ReplaceAll(orderSchema(""), ",", ",\r\n")))
	schema("", "register a/b --dry-run "+saved).want(t, 0, "no version to compare")
	schema("", "list -O json").want(t, 0, "[]")
	schema("", "register a/b "+saved).want(t, 0, "registered (version 1, id ")
	const piped = "register a/b - --type avro"
	schema(schema("", "get a/b").want(t, 0).out, piped).want(t, 0, "unchanged (version 1")
	breaking := orderSchema(`,{"name":"note","type":"string"}`)
	for _, line := range []string{piped, piped + " --dry-run"} {
		schema(breaking, line).want(t, 10, "incompatible at level BACKWARD", "note", "default")
		schema("{", line).want(t, 10, "invalid")
	}
	schema("", "compatibility a/b --set forward-transitive").want(t, 0, "a/b: FORWARD_TRANSITIVE\n")
	schema(breaking, piped+" --dry-run").want(t, 0, ": compatible")
	schema("", "mode a/b --set readonly").want(t, 0, "READONLY")
	schema(breaking, piped).want(t, 1)
	schema("", "mode a/b --reset").want(t, 0, "READWRITE (the global setting)")
	schema(breaking, piped).want(t, 0, "version 2")
	schema("", "describe a/b --version 1").want(t, 0, "1, 2", "FORWARD_TRANSITIVE", `"name": "Order"`)
	schema("", "register x "+putFile(t, dir, "order.json", []byte(breaking))).want(t, 10, "--type avro")
	schema("\"\xe4\"", piped).want(t, 1, "UTF-8")
	for _, line := range []string{"register x -", piped + " --reference x", "mode --set=", "compatibility --set up", "get",
		"get x --id 1"} {
		schema("", line).want(t, 2)
	}
	_, kafka := fake(t)
	schemaAt(t, kafka)(breaking, piped+" --dry-run").want(t, 1, "has no schema registry built in")
}

func TestSchema_ADryRunNoticesARevert(t *testing.T) {
	t.Parallel()
	schema, narrow := schemaAt(t, broker(t)), orderSchema("")
	wide := strings.Replace(narrow, "int", "long", 1)
	const piped = "register s - --type avro"
	schema(narrow, piped).want(t, 0)
	schema(wide, piped).want(t, 0)
	schema(narrow, piped+" --dry-run").want(t, 10, "cannot read version 2", "already version 1")
	schema(wide, piped+" --dry-run").want(t, 0, "unchanged (version 2")
	schema(narrow, piped).want(t, 0, "unchanged (version 1")
}

func TestSchema_ADocStringStaysTextAndSurvivesAFile(t *testing.T) {
	t.Parallel()
	addr := broker(t)
	schema := schemaAt(t, addr)
	id := registeredID(t, addr, "s", orderSchema(`,{"name":"x","type":"int","doc":"\u001b[2J \u009b \u202e `+"`holdfast topic list`\"}"))
	if out := schema("", fmt.Sprint("describe --id ", id)).want(t, 0, "version 1 of s").out; strings.ContainsAny(out, "\x1b\u009b") {
		t.Errorf("a control character in %q", out)
	}
	schema(schema("", "get s").out, "register s - --type avro").want(t, 0, "unchanged")
}

func TestSchema_OnlyErasingMakesCheckFail(t *testing.T) {
	t.Parallel()
	addr, cl := withRecords(t, 2, &kgo.Record{Key: binary.BigEndian.AppendUint64(nil, 7), Value: []byte("plain")})
	schema := schemaAt(t, addr)
	registeredID(t, addr, "order", orderSchema(""))
	id := registeredID(t, addr, "t-value --reference Order=order:latest", `{"type":"array","items":"Order"}`)
	write := func(r *kgo.Record) {
		if err := cl.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	write(&kgo.Record{Value: behindID(id, "\x00")})
	write(&kgo.Record{Partition: 1, Value: []byte{0}, Headers: []kgo.RecordHeader{{Key: decode.ValueHeader, Value: behindID(id, "")}}})
	erase := fmt.Sprint("erase --reason leaked --yes ", id)
	schema("", erase).want(t, 1, "schema delete t-value --version 1 --permanent")
	schema("", "delete order --yes").want(t, 1, "referred to")
	schema("", "delete t-value").want(t, 2, "--yes")
	schema("", "delete t-value --version= --yes").want(t, 2)
	schema("", "delete t-value --dry-run").want(t, 0, "would delete")
	schema("", "delete t-value --version latest --yes").want(t, 0, "deleted version 1 of t-value softly")
	schema("", "list t-value --deleted").want(t, 0, fmt.Sprint(id), "deleted")
	schema("", "delete t-value --permanent --yes").want(t, 0, "permanently")
	schema("", "delete order --permanent --yes").want(t, 0, "permanently")
	schema("", "list --deleted -O json").want(t, 0, "[]")
	schema("", "check t").want(t, 0, "3 records read", "1 resolved, 0 missing")
	write(&kgo.Record{Key: []byte("k"), Headers: []kgo.RecordHeader{{Key: decode.KeyHeader, Value: []byte("?")}}})
	schema("", "check t").want(t, 11, "malformed")
	schema("", "check t --values-only").want(t, 0)
	schema("", erase).want(t, 0, "erased")
	schema("", "check t -O jsonl").want(t, 10,
		fmt.Sprintf(`{"id":"%d","in":"value","records":2,"first_partition":0,"first_offset":1,"state":"missing"`, id))
	hf(t, "", "loss", "list", "-b", addr).want(t, 0, "leaked")
}

func TestSchema_ErasingASubjectKeepsWhatOthersNeed(t *testing.T) {
	t.Parallel()
	addr := broker(t)
	schema := schemaAt(t, addr)
	schema("", "compatibility --set none").want(t, 0)
	shared := registeredID(t, addr, "a/b", `"int"`)
	registeredID(t, addr, "other", `"int"`)
	referenced := registeredID(t, addr, "a/b", `{"type":"fixed","name":"F","size":1}`)
	registeredID(t, addr, "other --reference F=a/b:latest", `{"type":"array","items":"F"}`)
	inner := registeredID(t, addr, "a/b", orderSchema(""))
	outer := registeredID(t, addr, "a/b --reference Order=a/b:latest", `{"type":"array","items":"Order"}`)
	const erase = "erase --subject a/b --reason loop"
	schema("", "erase --subject a/b --dry-run").want(t, 0, fmt.Sprint(inner), "a version has it", "0 of 4", "schema delete a/b --permanent")
	schema("", erase+" --yes").want(t, 1, "can be erased")
	schema("", "delete other --permanent --yes").want(t, 0)
	schema("", "delete a/b --permanent --yes").want(t, 0)
	schema("", "erase --subject a/b --dry-run").want(t, 0, fmt.Sprint(outer), "another subject", "refers to it", "2 of 4", "unreadable")
	schema("", erase).want(t, 2, "unreadable", "--yes")
	schema("", fmt.Sprint("get --id ", inner)).want(t, 0)
	schema("", erase+" --yes").want(t, 0, "erased 2 schemas of subject a/b")
	for id, status := range map[uint32]int{shared: 0, referenced: 0, inner: 1, outer: 1} {
		schema("", fmt.Sprint("get --id ", id)).want(t, status)
	}
	hf(t, "", "loss", "list", "-b", addr).want(t, 0, "with 1 more: loop")
	schema("", "erase --subject unknown --dry-run").want(t, 1, "not found")
	for _, line := range []string{"erase --dry-run", "erase a/b --dry-run", "erase 1 --subject a/b --dry-run", "erase --subject= --dry-run",
		"erase --subject a/b --yes"} {
		schema("", line).want(t, 2)
	}
}

func TestSchema_ConsumeDecodesWithoutBeingTold(t *testing.T) {
	t.Parallel()
	addr := broker(t)
	hf(t, "", "topic", "create", "t", "-p", "1", "-b", addr).want(t, 0)
	id := registeredID(t, addr, "t-value", orderSchema(""))
	_, kafka := fake(t, "t")
	older, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"), kfake.MaxVersions(kversion.V2_7_0()))
	if err != nil {
		t.Fatal(err)
	}
	defer older.Close()
	const unset = " is needed, and no schema registry is set"
	for at, says := range map[string][]string{
		addr: {`"value_decoded":{"n":1}`, fmt.Sprint(id+1, " is not in the registry"),
			"schema 7 is not in the cluster's"},
		kafka:                  {fmt.Sprint(id, unset), "schema 7" + unset},
		older.ListenAddrs()[0]: {fmt.Sprint(id, unset), "schema 7" + unset},
	} {
		cl, err := kgo.NewClient(kgo.SeedBrokers(at), kgo.DefaultProduceTopic("t"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		for _, value := range [][]byte{behindID(id, "\x02"), behindID(id+1, "\x02"), behindID(7, "\x02"), behindID(8, `{"a":1}`)} {
			if err := cl.ProduceSync(t.Context(), &kgo.Record{Value: value}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		hf(t, "", "consume", "t", "--decode", "-f", "jsonl", "-o", ":end", "-b", at).want(t, 0, says...).
			want(t, 0, "use --schema-registry URL", `"value_decoded":{"a":1}`)
	}
}

func TestSchema_ADisputedIDIsNeitherResolvedNorDecoded(t *testing.T) {
	t.Parallel()
	r := startOtherRegistry(t)
	disputed := `{"format":"holdfast-schemas/1","schemas":[{"id":1,"schema":"\"int\"","disputed":true}]}`
	file := filepath.Join(t.TempDir(), "schemas.json")
	if err := os.WriteFile(file, []byte(disputed), 0o600); err != nil {
		t.Fatal(err)
	}
	r.run("schema import -y "+file).want(t, 0)
	r.run("topic create t").want(t, 0)
	r.produce("t", "\x00\x00\x00\x00\x01\x02\n").want(t, 0)
	r.run("schema check t").want(t, 11, "had another schema")
	r.run("consume t --decode -o :end").want(t, 0, "had another schema")
}
