package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
)

// treeOf converts the next JSON value to a yaml.Node, so that the YAML library can format the whole document as a
// reference.
func treeOf(t *testing.T, dec *json.Decoder) *yaml.Node {
	token, err := dec.Token()
	node := &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}
	switch token := token.(type) {
	case nil:
		node.Value = "null"
	case string:
		node, err = yamlText(token)
	case json.Delim:
		node = &yaml.Node{Kind: map[json.Delim]yaml.Kind{'[': yaml.SequenceNode, '{': yaml.MappingNode}[token]}
		for dec.More() {
			node.Content = append(node.Content, treeOf(t, dec))
		}
		_, err = dec.Token()
	}
	if err != nil {
		t.Fatal(err)
	}
	return node
}

// Streamed JSON and YAML output is byte-identical to what the libraries write for the whole document.
func FuzzPrint_InPiecesAsInOne(f *testing.F) {
	const shapes = `[T,{T:T},{T:[T,[],{}]},{T:{T:{T:[[T,1],{"a":null,"b":[{T:true}]}]},"z":{}}},[[[T]],[]],{T:[],"z":-1.5e30}]`
	for _, text := range []string{"", "a", "é", "no", "1:30", "? a", "a: 0", "- a", "---", "'", " a ", "a\nb", "\u2028", "\u202e",
		"😀", "<<", "\U000e0001", strings.Repeat("k", 128), strings.Repeat("long key ", 30)} {
		quoted, _ := json.Marshal(text)
		f.Add(strings.ReplaceAll(shapes, "T", string(quoted)))
		f.Add(string(quoted))
	}
	for _, document := range []string{`null`, `[]`, `{}`, `1`, `[null]`, `{"a":[1,2],"b":{"c":[]}}`} {
		f.Add(document)
	}
	f.Fuzz(func(t *testing.T, document string) {
		var value any
		if json.Unmarshal([]byte(document), &value) != nil {
			return
		}
		var data, got, want bytes.Buffer
		for _, indent := range []string{"", "  "} {
			data.Reset()
			got.Reset()
			enc := json.NewEncoder(&data)
			enc.SetEscapeHTML(false)
			enc.SetIndent("", indent)
			if err := display.CmpOr(enc.Encode(value), WriteJSON(&got, value, indent)); err != nil {
				t.Fatal(err)
			}
			if shell.Lines(data.String()) == data.String() && got.String() != data.String() {
				t.Errorf("got\n%s\nwant\n%s", &got, &data)
			}
		}
		got.Reset()
		dec, enc := json.NewDecoder(&data), yaml.NewEncoder(&want)
		dec.UseNumber()
		enc.SetIndent(2)
		if err := display.CmpOr(display.CmpOr(enc.Encode(treeOf(t, dec)), enc.Close()), writeYAML(&got, value)); err != nil {
			t.Fatal(err)
		}
		if got.String() != shell.Lines(want.String()) {
			t.Errorf("got\n%s\nwant\n%s", &got, &want)
		}
	})
}

// countedItem is a list item that increments a shared counter when it is marshaled.
type countedItem struct{ encoded *int }

func (c *countedItem) MarshalText() ([]byte, error) {
	*c.encoded++
	return bytes.Repeat([]byte("€"), 333), nil
}

type writerFunc func([]byte) (int, error)

func (w writerFunc) Write(p []byte) (int, error) { return w(p) }

func TestPrint_HoldsBackOnlyAPieceOfAList(t *testing.T) {
	for _, format := range []string{FormatJSON, FormatYAML} {
		encoded, written := 0, 0
		list := make([]countedItem, 1000)
		for i := range list {
			list[i].encoded = &encoded
		}
		out := writerFunc(func(p []byte) (int, error) {
			if held := encoded*999 - written; held > 2*textBufferBytes || bytes.ContainsRune(p, '\\') {
				t.Errorf("%s: %d bytes were held back, or a character was cut: %.20q", format, held, p)
			}
			if written += len(p); encoded > len(list)/2 {
				return 0, io.ErrClosedPipe
			}
			return len(p), nil
		})
		a := &App{Format: format, Program: Program{Streams: Streams{Out: Visibly{To: out}}}}
		if err := a.Print(Listing{Value: list}); !IsBrokenPipe(err) || encoded == len(list) {
			t.Errorf("%s: %d items were encoded for a reader that left after half of them: %v", format, encoded, err)
		}
	}
}
