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

// writeYAML goes through JSON so that both formats have the same names. A parser of YAML must not
// read that JSON: it refuses some characters, and folds others.
func writeYAML(out io.Writer, value any) error {
	w := yamlWriter{to: &pieces{to: out}, spelled: map[yamlWord]string{}}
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

// yamlWriter lays out lists and maps as the library does, and leaves it only the quoting of texts. The library
// keeps a whole document in memory, at about 1 KB for each line.
type yamlWriter struct {
	to      *pieces
	json    *json.Decoder
	spelled map[yamlWord]string
}

// yamlWord is a text and its role.
type yamlWord struct {
	text  string
	isKey bool
}

const (
	yamlIndent = "  "
	// spelledMax bounds the texts that are remembered. Keys and most values come again in every item.
	spelledMax = 1024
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

// value writes the next value of the JSON up to its last line break; the depth is that of our own values. It begins with
// beforeBlock if it is a list or a map that has entries, and with beforeWord otherwise.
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
		word, err = w.spell(yamlWord{text: t})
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

// block writes the entries behind an opening bracket. The line of the first one has been begun.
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
	_, err := w.json.Token() // the closing bracket
	return err
}

func (w *yamlWriter) item(indent string) error { return w.value(indent+yamlIndent, "- ", "- ") }

func (w *yamlWriter) pair(indent string) error {
	token, err := w.json.Token()
	if err != nil {
		return err
	}
	key, err := w.spell(yamlWord{text: fmt.Sprint(token), isKey: true})
	if err != nil {
		return err
	}
	w.to.add(key)
	if strings.HasPrefix(key, "? ") { // a long key has a line of its own
		w.to.add("\n", indent)
		return w.value(indent+yamlIndent, ": ", ": ")
	}
	return w.value(indent+yamlIndent, ": ", ":\n"+indent+yamlIndent)
}

// spell is a text as the library writes it, always on one line.
func (w *yamlWriter) spell(word yamlWord) (string, error) {
	if text, ok := w.spelled[word]; ok {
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
	if len(w.spelled) == spelledMax {
		clear(w.spelled)
	}
	// What is left to escape stands in double quotes, where YAML reads Go's \u202e.
	w.spelled[word] = shell.Lines(strings.TrimSuffix(string(data), "\n"))
	return w.spelled[word], nil
}

// yamlText is a text that every reader of YAML takes for one. The library knows that a group called
// no or 1:30 needs quotes for readers of YAML 1.1.
func yamlText(text string) (*yaml.Node, error) {
	if shell.Visible(text) != text || text == "<<" || text == "=" {
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text, Style: yaml.DoubleQuotedStyle}, nil
	}
	var node yaml.Node
	err := node.Encode(text)
	return &node, err
}
