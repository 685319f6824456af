package command

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

// Shape is what kind of value a Node is.
type Shape uint8

// The shapes.
const (
	Empty Shape = iota // null, or nothing behind the colon
	Single
	List
	Map
)

// Node is a value of a YAML or JSON file, with its place. A single value is the text that was written: 010 and
// 2024-01-31 are names like any other. Errors about the file's syntax show no value, which may be a password.
type Node struct {
	File  string
	Line  int
	Key   string // under which it stands; that of its list for an item
	Shape Shape
	Text  string
	Items []*Node // of a list, or the values of a map
	tag   string  // what YAML takes a single value for
}

// Bounds of a file. Aliases let 1 KB stand for a billion values, or for a list that contains itself.
const (
	documentBytesMax = 64 << 20
	aliasedMax       = 1 << 20
	depthMax         = 100
)

// ReadDocuments reads the documents of a file; - is stdin.
func (s Streams) ReadDocuments(name string) ([]*Node, error) {
	data, err := s.ReadText(name, documentBytesMax+1)
	if err != nil {
		return nil, fmt.Errorf("-f: %w", err)
	}
	if len(data) > documentBytesMax {
		return nil, fmt.Errorf("-f %s: longer than %s", name, display.BytesText(documentBytesMax))
	}
	return ParseDocuments(name, data)
}

// ParseDocuments leaves out empty documents, and takes apart the lists of resources that kubectl prints.
func ParseDocuments(file string, data []byte) (all []*Node, err error) {
	b := nodeBuilder{file: file, left: len(data) + aliasedMax}
	for dec := yaml.NewDecoder(bytes.NewReader(asYAML(data))); ; {
		var document yaml.Node
		if err := dec.Decode(&document); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, failure.Usagef("-f %s: %s", file, syntaxText(err, data))
		}
		n, err := b.build(document.Content[0], "", 0)
		if err != nil {
			return nil, err
		}
		if items := n.Get("items"); strings.HasSuffix(n.Kind(), "List") && items != nil && items.Shape == List {
			all = append(all, items.Items...)
		} else if n.Shape != Empty {
			all = append(all, n)
		}
	}
}

// jsonEscapes finds every escape, so that the second backslash of a pair begins none.
var jsonEscapes = regexp.MustCompile(`\\u[dD][89abAB]..\\u[dD][c-fC-F]..|\\.`)

// asYAML rewrites the escapes of JSON that the parser of YAML lacks: \/, and an emoji in two halves.
func asYAML(data []byte) []byte {
	if !json.Valid(data) {
		return data
	}
	return jsonEscapes.ReplaceAllFunc(data, func(escape []byte) []byte {
		var text string
		if len(escape) == 2 && escape[1] != '/' || json.Unmarshal([]byte(`"`+string(escape)+`"`), &text) != nil {
			return escape
		}
		return fmt.Appendf(nil, `\U%08x`, []rune(text)[0])
	})
}

func syntaxText(err error, data []byte) string {
	const quote = "a value that begins with * or & needs quotes"
	switch text := err.Error(); {
	case strings.Contains(text, "unknown anchor"): // the library shows the value
		return "an alias has no anchor; " + quote
	case bytes.Contains(data, []byte("\u00a0")):
		return text + "; the file has no-break spaces, as text from a web page does: replace them with plain ones"
	case strings.Contains(text, "alphabetic or numeric"):
		return text + "; " + quote
	case strings.Contains(text, "cannot start any token"):
		return text + "; indent with spaces, not tabs, and quote a value that begins with @, % or `"
	default:
		return text
	}
}

// nodeBuilder resolves aliases and merges.
type nodeBuilder struct {
	file string
	left int // values that may still come
}

var knownTags = []string{"!!null", "!!str", "!!int", "!!float", "!!bool", "!!timestamp", "!!seq", "!!map"}

func (b *nodeBuilder) build(y *yaml.Node, key string, depth int) (*Node, error) {
	if y.Kind == yaml.AliasNode {
		y = y.Alias
	}
	n := &Node{File: b.file, Line: y.Line, Key: key, tag: y.ShortTag()}
	b.left--
	switch {
	case b.left < 0 || depth > depthMax:
		return nil, n.Faultf("too many aliases, or too deeply nested")
	case !slices.Contains(knownTags, n.tag):
		return nil, n.Faultf("YAML tags are not supported; a value that begins with ! needs quotes")
	case y.Kind == yaml.MappingNode:
		n.Shape = Map
		return n, b.fill(n, y.Content, depth)
	case y.Kind == yaml.SequenceNode:
		n.Shape = List
	case n.tag != "!!null":
		n.Shape, n.Text = Single, y.Value
	}
	for _, item := range y.Content {
		child, err := b.build(item, key, depth+1)
		if err != nil {
			return nil, err
		}
		n.Items = append(n.Items, child)
	}
	return n, nil
}

// fill gives a map its own fields, and then those of << that it lacks.
func (b *nodeBuilder) fill(n *Node, pairs []*yaml.Node, depth int) error {
	lines := map[string]int{}
	var merged []*Node
	for pair := range slices.Chunk(pairs, 2) {
		key, at := pair[0], Node{File: b.file, Line: pair[0].Line}
		if key.Kind != yaml.ScalarNode {
			return at.Faultf("expected a name before the colon; a template with {{ }} has to be rendered first")
		}
		if first, twice := lines[key.Value]; twice {
			return at.Faultf("this field is already defined in line %d", first)
		}
		lines[key.Value] = key.Line
		child, err := b.build(pair[1], key.Value, depth+1)
		if err != nil {
			return err
		}
		child.Line = key.Line
		if key.ShortTag() == "!!merge" {
			merged = child.Each()
		} else {
			n.Items = append(n.Items, child)
		}
	}
	for _, from := range merged {
		if from.Shape != Map {
			return from.Faultf("<<: expected KEY: VALUE")
		}
		for _, child := range from.Items {
			if _, has := lines[child.Key]; !has {
				lines[child.Key] = child.Line
				n.Items = append(n.Items, child)
			}
		}
	}
	return nil
}

// Faultf is an error at the node's place.
func (n *Node) Faultf(format string, args ...any) error {
	return failure.Usagef("-f %s: line %d: %s", n.File, n.Line, fmt.Sprintf(format, args...))
}

// Get follows keys through maps; nil: there is no such field. n may be nil.
func (n *Node) Get(keys ...string) *Node {
	for _, key := range keys {
		if n == nil || n.Shape != Map {
			return nil
		}
		i := slices.IndexFunc(n.Items, func(field *Node) bool { return field.Key == key })
		if i < 0 {
			return nil
		}
		n = n.Items[i]
	}
	return n
}

// TextAt is the single value that Get finds, or empty.
func (n *Node) TextAt(keys ...string) string {
	if found := n.Get(keys...); found != nil {
		return found.Text
	}
	return ""
}

// Each is the items of a list, or a value that stands for a list of one. n may be nil.
func (n *Node) Each() []*Node {
	switch {
	case n == nil || n.Shape == Empty:
		return nil
	case n.Shape == List:
		return n.Items
	}
	return []*Node{n}
}

// Kind is that of a Kubernetes resource; empty: the node is none.
func (n *Node) Kind() string {
	if n.Get("apiVersion") == nil {
		return ""
	}
	return n.TextAt("kind")
}

// Plain is the value as encoding/json takes it. Single values under the keys that are named stay text.
func (n *Node) Plain(textKeys ...string) any {
	switch n.Shape {
	case List:
		list := make([]any, len(n.Items))
		for i, item := range n.Items {
			list[i] = item.Plain(textKeys...)
		}
		return list
	case Map:
		fields := make(map[string]any, len(n.Items))
		for _, field := range n.Items {
			fields[field.Key] = field.Plain(textKeys...)
		}
		return fields
	case Single:
		if slices.Contains(textKeys, n.Key) {
			return n.Text
		}
		return n.typed()
	}
	return nil
}

// leadingZeros finds what YAML 1.1 reads as octal. People who write 010 mean ten.
var leadingZeros = regexp.MustCompile(`^(?:\+|(-))?0+([0-9]+)$`)

func (n *Node) typed() any {
	if n.tag != "!!int" && n.tag != "!!float" && n.tag != "!!bool" {
		return n.Text
	}
	if m := leadingZeros.FindStringSubmatch(strings.ReplaceAll(n.Text, "_", "")); m != nil {
		return json.Number(m[1] + m[2])
	}
	var value any
	if err := (&yaml.Node{Kind: yaml.ScalarNode, Tag: n.tag, Value: n.Text}).Decode(&value); err != nil {
		return n.Text
	}
	return value
}
