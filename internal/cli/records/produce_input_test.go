package records

import (
	"fmt"
	"strings"
	"testing"
)

func TestJSONL_NoEditIsIgnoredSilently(t *testing.T) {
	for _, c := range []struct {
		encodes    bool
		line, want string
	}{
		{false, `{"topic":"t","offset":1,"leader_epoch":0,"value":null,"headers":[{"key":"\ufffd","key_base64":"/w=="}]}`, "accepted"},
		{false, `{"value":"new","value_base64":"/w=="}`, `input line 1: "value" and "value_base64" differ`},
		{false, `{"key":"new","key_base64":"/w==","value":""}`, `input line 1: "key" and "key_base64" differ`},
		{false, `{"value":"","headers":[{"key":"h","value":"new","value_base64":"/w=="}]}`, `input line 1: header "h"`},
		{false, `{"value":"","note":"new"}`, `warning: the unknown field "note" is ignored`},
		{false, `{"value":""} {"value":""}`, "input line 1: not a record"},
		{false, `{"value":"x","value_decoded":1}`, "warning: without --encode"},
		{false, `{"value_decoded":1}`, "input line 1: the line has its value only in"},
		{true, `{"value_decoded":1}`, "accepted"},
		{false, `{"value":"","value_base64":"/w=="}`, `warning: the empty "value" is ignored`},
		{false, `{"key":"k","key_decoded":null,"value":null,"value_decoded":null}`, "accepted"},
		{true, `{"value":null,"value_decoded":1}`, `warning: "value":null is ignored`},
		{false, `{"value":null,"value_decoded":1}`, `input line 1: "value":null is a tombstone`},
		{true, `{"value":null,"value_decoded":1,"value_schema":{}}`, `warning: "value":null is ignored`},
	} {
		got := "accepted"
		s, err := newSource(strings.NewReader(c.line), inputOptions{Format: "jsonl", Encode: encodeOptions{On: c.encodes}}, nil,
			func(format string, args ...any) { got = fmt.Sprintf(format, args...) })
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.next(); err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.line, got, c.want)
		}
	}
}

func TestTextInput_AFinalBlankLineIsNoError(t *testing.T) {
	for _, end := range []string{"\n", "\r\n", "\n\n"} {
		if records, fault := sameInPieces(t, []byte("k v\n"+end), inputOptions{Format: `%k %v\n`}); len(records) != 1 || fault != "" {
			t.Errorf("%q: %d records, %s", end, len(records), fault)
		}
	}
}

func TestJSONL_AFilterMayAddNullsForMissingFields(t *testing.T) {
	for line, isDecoded := range map[string]bool{
		`{"key":null,"key_decoded":null,"value":null,"value_decoded":null}`:                        false,
		`{"key_base64":"/w==","key_decoded":null,"value_decoded":null}`:                            true,
		`{"key_schema":{},"key_decoded":null,"value":null,"value_schema":{},"value_decoded":null}`: true,
	} {
		p := jsonlParser{encodes: true, say: t.Logf}
		_, err := p.parse([]byte(line))
		if err != nil || (p.decoded.KeyDecoded != nil) != isDecoded || (p.decoded.ValueDecoded != nil) != isDecoded {
			t.Errorf("%s: got %+v, %v", line, p.decoded, err)
		}
	}
}

func TestTextInput_RefusesOnlyWhatIsAmbiguous(t *testing.T) {
	for _, c := range []struct {
		options inputOptions
		input   string
		records int
		fault   string
	}{
		{inputOptions{Format: `%k\n`, Tombstone: true}, "a\n\n \n\n", 2, ""},
		{inputOptions{Format: `%v\n`, Tombstone: true, Key: "a"}, "\n", 1, ""},
		{inputOptions{Format: `%v{json}\n`}, "{\n}\n1\n\n", 2, ""},
		{inputOptions{Format: `%v{json}\n`}, "1\n{\n\n", 1, "middle of a record"},
		{inputOptions{Format: `%p %v\n`, Partition: 2}, "2 a\n", 1, ""},
		{inputOptions{Format: `%p %v\n`, Partition: 2}, "2 a\n3 b\n", 1, "line 2 names partition 3"},
	} {
		if err := c.options.setPartitioner(""); err != nil {
			t.Errorf("%q: %v", c.input, err)
		}
		records, fault := sameInPieces(t, []byte(c.input), c.options)
		if len(records) != c.records || !strings.Contains(fault, c.fault) || c.fault == "" && fault != "" {
			t.Errorf("%q: %d records, %s", c.input, len(records), fault)
		}
	}
}
