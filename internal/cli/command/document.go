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
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"holdfast/internal/ops/failure"
)

// Shape is the kind of value that a Node holds: none, a scalar, a list or a map.
type Shape uint8

// These are the possible shapes of a Node. Single is a scalar.
const (
	Empty Shape = iota // null, or no value after the colon
	Single
	List
	Map
)

// Node is a value in a YAML or JSON file, with its position. A scalar keeps the text as written, so that 010 and
// 2024-01-31 can be names. Syntax errors never show a value, because it may be a password.
type Node struct {
	File  string
	Line  int
	Key   string // Key is the map key of this value. A list item has the key of its list.
	Shape Shape
	Text  string
	Items []*Node // Items holds the items of a list or the values of a map.
	tag   string  // tag is the type that YAML resolves for the value, such as "!!int".
}

// These limit the size, the alias expansion and the nesting of a file. With YAML aliases, 1 KB can expand to a
// billion values, or to a list that contains itself.
const (
	documentBytesMax = 64 << 20
	valuesMax        = 1_000_000 // The parser needs about 300 bytes for each.
	aliasedMax       = 1 << 20
	depthMax         = 100
)

// ReadDocuments reads and parses the YAML or JSON documents of a file. The name "-" means stdin.
func (s Streams) ReadDocuments(name string) ([]*Node, error) {
	data, err := s.ReadText(name, documentBytesMax)
	if err != nil {
		return nil, fmt.Errorf("-f: %w", err)
	}
	return ParseDocuments(name, data)
}

// ParseDocuments parses YAML or JSON documents. It skips empty documents, and returns the items of a Kubernetes
// List, as kubectl prints it, as separate documents.
func ParseDocuments(file string, data []byte) (all []*Node, err error) {
	values := countValues(data)
	if values > valuesMax {
		return nil, failure.Usagef("-f %s: it has about %d keys and values, and may have %d: split the file", file, values, valuesMax)
	}
	b := nodeBuilder{file: file, left: values + aliasedMax}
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

// countValues estimates the keys and values in YAML or JSON text without parsing it. Apart from the first, each
// follows one of the counted marks or is the key before a colon. Marks in comments and quoted text count too.
func countValues(data []byte) (n int) {
	for i, c := range data {
		switch c {
		case ':':
			n += 2
		case ',', '[', '{':
			n++
		case '-', '?':
			if i+1 == len(data) || data[i+1] <= ' ' || data[i+1] >= utf8.RuneSelf { // YAML has line breaks beyond ASCII.
				n++
			}
		}
	}
	return n
}

// jsonEscapes matches a surrogate pair or any other JSON escape. Matching every escape ensures that the second
// backslash of \\ is not taken for the start of one.
var jsonEscapes = regexp.MustCompile(`\\u[dD][89abAB]..\\u[dD][c-fC-F]..|\\.`)

// asYAML rewrites the JSON escapes that the YAML parser does not support: \/ and UTF-16 surrogate pairs. Input that
// is not valid JSON is returned unchanged.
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
	// Replace the library's message, which would show the value, possibly a password.
	case strings.Contains(text, "unknown anchor"):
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

// nodeBuilder converts parsed YAML to Nodes, and resolves aliases and merge keys.
type nodeBuilder struct {
	file string
	left int // left is the number of values that may still be built; it limits alias expansion.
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
		return nil, n.Errorf("too many aliases, or too deeply nested")
	case !slices.Contains(knownTags, n.tag):
		return nil, n.Errorf("YAML tags are not supported; a value that begins with ! needs quotes")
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

// fill adds the key-value pairs to the map n, followed by the fields from the merge key << that n does not define
// itself.
func (b *nodeBuilder) fill(n *Node, pairs []*yaml.Node, depth int) error {
	lines := map[string]int{}
	var merged []*Node
	for pair := range slices.Chunk(pairs, 2) {
		key, at := pair[0], Node{File: b.file, Line: pair[0].Line}
		if key.Kind != yaml.ScalarNode {
			return at.Errorf("expected a name before the colon; a template with {{ }} has to be rendered first")
		}
		if first, twice := lines[key.Value]; twice {
			return at.Errorf("this field is already defined in line %d", first)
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
			return from.Errorf("<<: expected KEY: VALUE")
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

// Errorf returns a usage error that starts with the node's file and line.
func (n *Node) Errorf(format string, args ...any) error {
	return failure.Usagef("-f %s: line %d: %s", n.File, n.Line, fmt.Sprintf(format, args...))
}

// Get follows a path of keys through nested maps. It returns nil if there is no such field. n may be nil.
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

// TextAt returns the text of the scalar at a path of keys, or "" if there is none.
func (n *Node) TextAt(keys ...string) string {
	if found := n.Get(keys...); found != nil {
		return found.Text
	}
	return ""
}

// Each returns the items of a list. Any other non-empty value is treated as a list of one item. n may be nil.
func (n *Node) Each() []*Node {
	switch {
	case n == nil || n.Shape == Empty:
		return nil
	case n.Shape == List:
		return n.Items
	}
	return []*Node{n}
}

// Kind returns the `kind` of a Kubernetes resource, or "" if the node is not such a resource.
func (n *Node) Kind() string {
	if n.Get("apiVersion") == nil {
		return ""
	}
	return n.TextAt("kind")
}

// Plain converts the node to maps, slices and scalars that encoding/json can marshal. Scalars under the keys in
// textKeys stay strings, even if they look like numbers or booleans.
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

// leadingZeros matches integers with leading zeros. YAML 1.1 reads them as octal, but people who write 010 mean
// ten.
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
