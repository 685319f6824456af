package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
)

// writeYAML writes a value as YAML. It marshals to JSON first, so that both formats have the same field names. That
// JSON is not fed to a YAML parser, which would reject some characters and fold others.
func writeYAML(out io.Writer, value any) error {
	w := yamlWriter{to: &textBuffer{to: out}, quoted: map[yamlScalar]string{}}
	list, isList := listOf(value)
	if !isList {
		if err := w.encode(value, ""); err != nil {
			return err
		}
		return w.to.flush()
	}
	for _, item := range list.Seq2() {
		w.to.add("- ")
		if err := w.encode(item.Addr().Interface(), yamlIndent); err != nil {
			return err
		}
	}
	return w.to.flush()
}

// yamlWriter streams YAML in the same layout as the YAML library, and uses the library only to quote strings. The
// library would keep a whole document in memory, at about 1 KB per line.
type yamlWriter struct {
	to     *textBuffer
	json   *json.Decoder
	quoted map[yamlScalar]string
}

// yamlScalar is a string to be written as YAML, either as a map key or as a value.
type yamlScalar struct {
	text  string
	isKey bool
}

const (
	yamlIndent = "  "
	// quoteCacheMax limits the cache of quoted strings. The cache helps because keys and most values repeat in
	// every list item.
	quoteCacheMax = 1024
)

func (w *yamlWriter) encode(value any, indent string) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	w.json = json.NewDecoder(bytes.NewReader(data))
	w.json.UseNumber()
	return w.value(indent, "", "")
}

// value writes the next JSON value as YAML, including its final line break. It first writes beforeBlock for a
// non-empty list or map, and beforeWord for anything else. The recursion is only as deep as Holdfast's own output
// types.
func (w *yamlWriter) value(indent, beforeWord, beforeBlock string) error {
	token, err := w.json.Token()
	if err != nil {
		return err
	}
	word := ""
	switch t := token.(type) {
	case nil:
		word = "null"
	case string:
		word, err = w.quote(yamlScalar{text: t})
	case json.Delim:
		if w.json.More() {
			w.to.add(beforeBlock)
			return w.block(t, indent)
		}
		token, err = w.json.Token()
		word = fmt.Sprintf("%v%v", t, token)
	default:
		word = fmt.Sprint(t)
	}
	w.to.add(beforeWord, word, "\n")
	return display.CmpOr(err, w.to.err)
}

// block writes the entries of a list or map whose opening bracket has been read. The caller has already begun the
// first entry's line.
func (w *yamlWriter) block(bracket json.Delim, indent string) error {
	entry := w.item
	if bracket == '{' {
		entry = w.pair
	}
	for before := ""; w.json.More(); before = indent {
		w.to.add(before)
		if err := entry(indent); err != nil {
			return err
		}
	}
	_, err := w.json.Token() // Consume the closing bracket.
	return err
}

func (w *yamlWriter) item(indent string) error { return w.value(indent+yamlIndent, "- ", "- ") }

func (w *yamlWriter) pair(indent string) error {
	token, err := w.json.Token()
	if err != nil {
		return err
	}
	key, err := w.quote(yamlScalar{text: fmt.Sprint(token), isKey: true})
	if err != nil {
		return err
	}
	w.to.add(key)
	if strings.HasPrefix(key, "? ") { // YAML writes a long key as "? key" on a line of its own.
		w.to.add("\n", indent)
		return w.value(indent+yamlIndent, ": ", ": ")
	}
	return w.value(indent+yamlIndent, ": ", ":\n"+indent+yamlIndent)
}

// quote returns a string as the YAML library would write it, always on one line.
func (w *yamlWriter) quote(word yamlScalar) (string, error) {
	if text, ok := w.quoted[word]; ok {
		return text, nil
	}
	node, err := yamlText(word.text)
	if err != nil {
		return "", err
	}
	if word.isKey {
		node = &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{node, {Kind: yaml.ScalarNode, Value: "0"}}}
	}
	data, err := yaml.Marshal(node)
	if err != nil {
		return "", err
	}
	if word.isKey {
		data = bytes.TrimSuffix(data, []byte(": 0\n"))
	}
	if len(w.quoted) == quoteCacheMax {
		clear(w.quoted)
	}
	// Any characters that still need escaping are inside double quotes, where YAML understands Go escapes such as
	// \u202e.
	w.quoted[word] = shell.Lines(strings.TrimSuffix(string(data), "\n"))
	return w.quoted[word], nil
}

// yamlText returns a node that every YAML parser reads as a string. The library already quotes strings such as no
// or 1:30, which YAML 1.1 would read as other types.
func yamlText(text string) (*yaml.Node, error) {
	if shell.Visible(text) != text || text == "<<" || text == "=" {
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text, Style: yaml.DoubleQuotedStyle}, nil
	}
	var node yaml.Node
	err := node.Encode(text)
	return &node, err
}
