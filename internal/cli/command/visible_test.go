package command

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"holdfast/internal/platform/shell"
)

// Any name round-trips through JSON and YAML output, stays within its table row, and cannot inject terminal control
// sequences.
func FuzzPrint_NamesStayText(f *testing.F) {
	for _, name := range []string{"", "a", "\x1b[2J", "\x7f", "\u0085", "\u009b", "\u2028", "\u202e", "\ufeff", "\uffff",
		"\U000e0001", "\x00",
		"\xff", "😀", "a\nb", "\n a\n", "\t", "\r", " a ", "null", "~", "no", "1:30", "0x1f", "1e3", "<<", "=", "- a", "a: b", "#", `\u0041`,
		"2026-01-01", "!!binary", "*a", strings.Repeat("\u202e long ", 300)} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		type value struct {
			Names []string          `json:"names" yaml:"names"`
			Keys  map[string]string `json:"keys" yaml:"keys"`
		}
		want := string([]rune(name)) // JSON replaces invalid UTF-8, and so does this conversion
		for format, read := range map[string]func([]byte, any) error{FormatJSON: json.Unmarshal, FormatJSONL: json.Unmarshal,
			FormatYAML: yaml.Unmarshal, FormatText: nil} {
			var out bytes.Buffer
			a := &App{Format: format, Program: Program{Streams: Streams{Out: &out}}}
			err := a.Print(Listing{Value: value{[]string{name}, map[string]string{name: name}}, Text: func(bool) error {
				return a.Grid([]any{"NAME", "MORE"}, [][]any{{name, 1}})
			}})
			if err != nil || shell.Lines(out.String()) != out.String() {
				t.Fatalf("%s of %q: %v, %q", format, name, err, out.String())
			}
			if read == nil {
				if strings.Count(out.String(), "\n") != 2 {
					t.Errorf("%q forges a row: %q", name, out.String())
				}
				continue
			}
			var got value
			if err := read(out.Bytes(), &got); err != nil || !slices.Equal(got.Names, []string{want}) || got.Keys[want] != want {
				t.Errorf("%s of %q is read as %q: %v\n%s", format, name, got, err, out.String())
			}
		}
	})
}
