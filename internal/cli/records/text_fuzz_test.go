package records

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/decode"
)

// parseAll reads an input as produce does, until its end or a fault.
func parseAll(t *testing.T, in io.Reader, o inputOptions) (records []*kgo.Record, fault string) {
	t.Helper()
	s, err := newSource(in, o, nil, func(string, ...any) {})
	if err != nil {
		t.Fatal(err)
	}
	for {
		x, err := s.next()
		if errors.Is(err, io.EOF) {
			return records, ""
		}
		if err != nil {
			return records, err.Error()
		}
		records = append(records, x.record)
	}
}

// sameInPieces fails when it matters how many bytes a pipe hands over at once.
func sameInPieces(t *testing.T, data []byte, o inputOptions) (records []*kgo.Record, fault string) {
	t.Helper()
	records, fault = parseAll(t, bytes.NewReader(data), o)
	again, fault2 := parseAll(t, iotest.OneByteReader(bytes.NewReader(data)), o)
	if fault != fault2 || len(records) != len(again) {
		t.Fatalf("at once %d records and %q, byte by byte %d and %q", len(records), fault, len(again), fault2)
	}
	for i, r := range records {
		if !bytes.Equal(r.Key, again[i].Key) || !bytes.Equal(r.Value, again[i].Value) {
			t.Fatalf("record %d: at once %q %q, byte by byte %q %q", i, r.Key, r.Value, again[i].Key, again[i].Value)
		}
	}
	return records, fault
}

// Whether bytes are text does not depend on how a pipe cuts them.
func TestTextInput_InPieces(t *testing.T) {
	for in, want := range map[string]string{"\xff\xfeabc\nx\n": "\xff\xfeabc", "\xff\xfe\n\x00a\x00\n\x00": "", "\xff\xfea\x00\n\x00": "a", "a\nb\n": "a"} {
		records, fault := sameInPieces(t, []byte(in), inputOptions{Format: `%v\n`})
		if fault != "" || len(records) == 0 || string(records[0].Value) != want {
			t.Errorf("%q: %v %s, want %q first", in, records, fault, want)
		}
	}
}

// FuzzCSV: each record is a JSON object of the same columns, whatever the file holds.
func FuzzCSV(f *testing.F) {
	for _, seed := range []string{"id,name\n1,\"a, \"\"b\"\"\nc\"\n2,\n", "\ufeffsep=;\r\nid;name;\r\n1;x;\r\n\r\n2;;\r\n",
		"a, b\n1, 2\n", "a\tb\n1\t2", "id,name\n1,\"x\n", "a\n\xff\n", "a,a\n1,2\n", "sep=\"\na\"b\n", "sep=\n\n", "a\rb\r", "\xff\xfea\x00\n\x001\x00\n\x00"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		records, _ := sameInPieces(t, data, inputOptions{CSV: true})
		columns := 0
		for i, r := range records {
			var row map[string]string
			if err := json.Unmarshal(r.Value, &row); err != nil {
				t.Fatalf("record %d, %q: %v", i, r.Value, err)
			}
			if columns = max(columns, len(row)); len(row) != columns || columns == 0 {
				t.Fatalf("record %d has %d columns, the first %d", i, len(row), columns)
			}
		}
	})
}

// FuzzJSONL: the parser ends any input with records or an error, and what consume -f jsonl
// writes of a record comes back unchanged.
func FuzzJSONL(f *testing.F) {
	for _, seed := range []string{`{"timestamp":5,"key":"k","value":"v","headers":[{"key":"a","value":"b"}]}`, `{"key":null,"value":null}`,
		`{"key_base64":"/w==","value_base64":"//4="}`, `{"value_base64":"?"}`, `{"value":{"a":1}}`, `{}`, "null", "\ufeff{\"value\":\"x\"}\r\n\r\n", "{\"value\":\"\xff\"}"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		o := inputOptions{Format: command.FormatJSONL}
		sameInPieces(t, data, o)
		var line bytes.Buffer
		c := Printer{out: bufio.NewWriter(&line), name: command.FormatJSONL}
		if err := errors.Join(c.printJSON(&kgo.Record{Key: data, Value: data}, decode.Results{}), c.out.Flush()); err != nil {
			t.Fatal(err)
		}
		records, fault := parseAll(t, &line, o)
		if len(records) != 1 || !bytes.Equal(records[0].Key, data) || !bytes.Equal(records[0].Value, data) {
			t.Fatalf("%q came back as %v, %s", data, records, fault)
		}
	})
}
