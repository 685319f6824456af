package recordpages

import (
	"bytes"
	"encoding/json"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/shell"
)

func field(text string, most int) scan.Field {
	return scan.Field{Bytes: []byte(text[:min(most, len(text))]), Size: len(text)}
}

func (s formattedField) String() string {
	var b strings.Builder
	for _, p := range s.Pieces {
		b.WriteString(p.Text)
	}
	return b.String()
}

func TestRootCause(t *testing.T) {
	const trace = "A\n\tat a\nCaused by: B\n\tat b\nCaused by: C: why\r\n\tat c\n\tSuppressed: D\n\tCaused by: E\n"
	for _, c := range []struct {
		header scan.Field
		want   string
	}{
		{field(trace, len(trace)), "C: why"},
		{field(trace, 25), ""},
		{field("A\n\tat a", 25), ""},
		{field("A\nCaused by: B", 25), "B"},
	} {
		if got := (part{Field: c.header}).RootCause(); got != c.want {
			t.Errorf("the root cause of %q is %q, want %q", c.header.Bytes, got, c.want)
		}
	}
}

func TestContent(t *testing.T) {
	for _, c := range []struct {
		stored     string
		clip       int
		view, want string
	}{
		{`{"b":12345678901234567890.0, "a":[],"b":["\"{"]}`, 99, viewJSON,
			"{\n  \"b\": 12345678901234567890.0,\n  \"a\": [],\n  \"b\": [\n    \"\"{\"\n  ]\n}"},
		{`"M\u00fcller \ud83d\ude00\n\tat \\u0041 \u202e \ud83d"`, 99, viewJSON, "\"Müller 😀\n\tat \\u0041 \\u202e \\ud83d\""},
		{`"\u00fc\u00fc"`, 11, viewJSON, `"ü\u00`},
		{`{"a":"clipped"}`, 9, viewJSON, "{\n  \"a\": \"cli"},
		{`{"a":"cli`, 99, viewText, `{"a":"cli`},
		{`[INFO] started`, 9, viewText, "[INFO] st"},
		{"Köln", 2, viewText, "K"},
		{"a\u202eb\r\n\x1b", 99, viewText, "a\\u202eb\\r\n\\x1b"},
		{"\x00\x00\x00A", 99, viewHex, "00000000  00 00 00 41                                       |...A|\n"},
		{"K\xc3", 99, viewHex, "00000000  4b c3                                             |K.|\n"},
	} {
		if got := content(field(c.stored, c.clip), "", 80); got.View != c.view || got.String() != c.want {
			t.Errorf("%q: %s %q, want %s %q", c.stored, got.View, got, c.view, c.want)
		}
	}
}

func FuzzContent(f *testing.F) {
	for _, seed := range []string{`{"a":[1,{"b":null}],"":"\\"}`, strings.Repeat("[", 3000), "[" + strings.Repeat("1,", 3000),
		"\xff\xfe", "\xc3", `{"\u00fc\u0022":"\\u0041\ud83d\ude00\ud83d\n\/\u005c"}`} {
		f.Add(seed, uint16(4096))
		f.Add(seed, uint16(len(seed)-1))
	}
	f.Fuzz(func(t *testing.T, stored string, clip uint16) {
		const lines = 80
		kept := field(stored, int(clip))
		for _, view := range []string{"", viewText, viewHex} {
			got := content(kept, view, lines)
			text := got.String()
			if shell.Lines(text) != text || len(text) > 6*len(kept.Bytes)+lines*80 || got.Bytes > len(kept.Bytes) {
				t.Fatalf("%d bytes as %s: %q", got.Bytes, got.View, text)
			}
			if got.View != viewJSON || got.Bytes < got.Size || shell.Lines(stored) != stored || strings.Contains(stored, `\`) {
				continue
			}
			var before, after bytes.Buffer
			if json.Compact(&before, kept.Bytes) != nil || json.Compact(&after, []byte(text)) != nil || before.String() != after.String() {
				t.Errorf("%q has become %q", stored, text)
			}
		}
		var before, after any
		if json.Unmarshal(kept.Bytes, &before) == nil &&
			(json.Unmarshal(unescape(kept.Bytes, false), &after) != nil || !reflect.DeepEqual(before, after)) {
			t.Errorf("without its escapes, %q means %v", kept.Bytes, after)
		}
		if short := line(kept, 160); strings.ContainsFunc(short, func(r rune) bool { return !strconv.IsGraphic(r) }) {
			t.Errorf("on one line: %q", short)
		}
		if typed := scan.ParseText(searchTerm(kept.Bytes)); len(kept.Bytes) > 0 &&
			!bytes.Equal(typed[0], kept.Bytes) && !bytes.Equal(typed[len(typed)-1], kept.Bytes) {
			t.Errorf("the search for %q finds %q", kept.Bytes, typed)
		}
	})
}

func FuzzAddressAndForm(f *testing.F) {
	for _, seed := range []string{"key=a&partition=500-999&offset=1,000", "partition=-1", "partition=0-2147483647", "partition=1200",
		"time=2026-01-31+12:00&order=oldest", "value=0xff&value-as=hex&headers=a:b%0d%0a%0d%0ac&partition=3", "key-as=tombstone&key=k"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		query, _ := url.ParseQuery(text) // on error, ParseQuery still returns the valid parameters
		s, err := parseSearch("t", 1200, query, time.UnixMilli(0))
		if list := s.start.Partitions; err == nil && (len(list) > partitionsMax || list[0] < 0 || list[len(list)-1] >= 1200) {
			t.Errorf("partitions %v", list)
		}
		if len(s.Partitions()) > partitionsMax+3 {
			t.Errorf("%d choices", len(s.Partitions()))
		}
		if r, err := recordOf(query); err == nil && (r.Value == nil) != (query.Get("value-as") == "tombstone") {
			t.Errorf("the value is %#v", r.Value)
		}
	})
}
