package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"

	"go.yaml.in/yaml/v3"

	"holdfast/internal/platform/shell"
)

// Visibly writes what a terminal would act on as escapes. Commands write through one, so that a
// name which somebody forgot to clean does no harm. Each write has to have whole characters.
type Visibly struct{ To io.Writer }

func (v Visibly) Write(p []byte) (int, error) {
	if _, err := io.WriteString(v.To, shell.Lines(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Verbatim is a stream that takes every byte as it is: for records, logs and the cursor.
func Verbatim(w io.Writer) io.Writer {
	if v, ok := w.(Visibly); ok {
		return v.To
	}
	return w
}

// WriteJSON writes a value with a line break. Beyond what JSON has to escape, it escapes whatever
// else is not visible.
func WriteJSON(out io.Writer, value any, indent string) error {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	if err := enc.Encode(value); err != nil {
		return err
	}
	var text strings.Builder
	for _, r := range buf.String() {
		if r == '\n' || strconv.IsGraphic(r) {
			text.WriteRune(r)
			continue
		}
		for _, unit := range utf16.Encode([]rune{r}) {
			fmt.Fprintf(&text, `\u%04x`, unit)
		}
	}
	_, err := io.WriteString(out, text.String())
	return err
}

// writeYAML goes through JSON so that both formats have the same names. A parser of YAML must not
// read that JSON: it refuses some characters, and folds others.
func writeYAML(out io.Writer, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	node, err := yamlNode(dec)
	if err != nil {
		return err
	}
	var buf bytes.Buffer
	enc := yaml.NewEncoder(&buf)
	enc.SetIndent(2)
	if err := enc.Encode(node); err != nil {
		return err
	}
	if err := enc.Close(); err != nil {
		return err
	}
	// What is left to escape stands in double quotes, where YAML reads Go's \u202e.
	_, err = io.WriteString(out, shell.Lines(buf.String()))
	return err
}

// yamlNode is the next value of JSON; the depth is that of our own values.
func yamlNode(dec *json.Decoder) (*yaml.Node, error) {
	token, err := dec.Token()
	if err != nil {
		return nil, err
	}
	switch t := token.(type) {
	case nil:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: "null"}, nil
	case string:
		return yamlText(t)
	case json.Delim:
		node := &yaml.Node{Kind: yaml.SequenceNode}
		if t == '{' {
			node.Kind = yaml.MappingNode
		}
		for dec.More() {
			child, err := yamlNode(dec)
			if err != nil {
				return nil, err
			}
			node.Content = append(node.Content, child)
		}
		_, err := dec.Token() // the closing bracket
		return node, err
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}, nil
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
