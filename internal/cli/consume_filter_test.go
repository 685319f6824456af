//go:build unix

package cli_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestConsumeFilters(t *testing.T) {
	t.Parallel()
	trace := []kgo.RecordHeader{{Key: "trace", Value: []byte("7f3a")}}
	addr, cl := withRecords(t, 1,
		&kgo.Record{Key: []byte("ann"), Value: []byte(`{"n":9007199254740993,"city":"K\u00f6ln"}`), Headers: trace},
		&kgo.Record{Key: []byte("anna"), Value: []byte(`{"n":9007199254740992,"city":"Oslo","note":""}`)},
		&kgo.Record{Key: []byte("ann")},
		&kgo.Record{Key: []byte("bob"), Value: []byte(strings.Repeat("x", 100_000) + "Oslo")})
	id := registeredID(t, addr, "t-value", orderSchema(""))
	avro := &kgo.Record{Key: []byte("cy"), Value: behindID(id, "\x0e")} // n is 7
	if err := cl.ProduceSync(t.Context(), avro, &kgo.Record{Key: []byte("di"), Value: behindID(id, "\x0e\x0e")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	run := func(line string) result {
		return hf(t, "", append([]string{"consume", "t", "-o", ":end", "-f", "%o;", "-b", addr}, strings.Split(line, "|")...)...)
	}
	for line, want := range map[string]string{
		"--key|ann": "0;2;", "--key-contains|ann": "0;1;2;", "--key|0x626f62": "3;", "--key|nobody": "", "--key-contains|ann|-n|2": "0;1;",
		"--value|Oslo": "1;3;", "--value|Oslo|-n|1": "1;", "--value|Köln": "0;", "--value|Oslo|--value|city": "1;", `--value|"n":7`: "4;",
		"--header|trace:7f": "0;", "--header|trace=7f": "0;", "--header|other:7f": "", "--header|trace|--key|anna": "",
		"--field|n=9007199254740993": "0;", "--field|n == 7": "4;", "--field|n>7": "0;1;", "--field|n>6|--field|n<8": "4;",
		"--field|city!=Oslo": "0;", "--field|city~sl": "1;", "--field|note": "1;", `--field|note=""`: "1;",
		"--field|n=7|--decode|-f|%v": `{"n":7}`, "--field|n=7|-f|%v": string(avro.Value), "--key|bob|-f|%V": "100004",
		"--key|cy|--decode|--meta-only": "4;", "--field|n>=7|--field|n<=7": "4;",
	} {
		if got := run(line).want(t, 0).out; got != want {
			t.Errorf("%s: printed %q, want %q", line, got, want)
		}
	}
	run("--field|n=7").want(t, 0, "partition 0 offset 5 may match, but its value does not decode", "incomplete: 1 record did not decode")
	if got := run("--field|n=7|--key|cy").want(t, 0).err; got != "" {
		t.Errorf("a record that another filter excludes is reported: %s", got)
	}
	for line, want := range map[string]string{
		"--key|a|--group|g": "would skip the records", "--field|n|--share-group|g": "would skip the records", "--value|": "need a text",
		"--key|a|--key|b": "one key at a time", "--field|n=>7": "expected PATH", "--field|n is 7": "expected PATH",
		"--field|n=": "expected PATH", "--field|n>ten": "is not a number", "--field|=7": "name the field",
	} {
		run(line).want(t, 2, want)
	}
	run("--field|n=7|--schema-registry|http://"+addr).want(t, 1, "decode the value of topic t partition 0 offset 4")
}

func TestConsumeField_CountsBrokenJSON(t *testing.T) {
	t.Parallel()
	var records []*kgo.Record
	for _, value := range []string{"\ufeff{\"id\":7}", `{"id":7,"x":NaN}`, ` [{"id":7`, "plain text", "", `{"id":7}`} {
		records = append(records, &kgo.Record{Value: []byte(value)})
	}
	addr, _ := withRecords(t, 1, records...)
	hf(t, "", "consume", "t", "-o", ":end", "-f", "%o;", "--field", "id=7", "-b", addr).
		want(t, 0, "is not valid JSON", "3 records did not decode").prints(t, "5;")
}
