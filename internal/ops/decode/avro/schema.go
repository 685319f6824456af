package avro

import (
	"errors"
	"strconv"

	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/protocol/avsc"
	"holdfast/internal/protocol/schema"
)

// Schema is a parsed Avro schema. It is safe for concurrent use.
type Schema struct {
	root *node
	name string
}

// node is an Avro type, compiled for decoding and encoding. Recursive types form cycles of nodes.
type node struct {
	kind     avsc.Kind
	children []*node  // children holds a record's fields, a union's branches, or the element type of an array or map.
	labels   []string // labels holds JSON-quoted field or branch names, each with its colon, or enum symbols.
	overlaps []bool   // overlaps says for each branch of a union whether another branch might accept its values.
	size     int      // size is the length of a fixed type.
	logical  logicalType
	source   *avsc.Type
}

// Parse parses the last of `texts` as an Avro schema. The earlier texts are the schemas that it references.
func Parse(texts ...string) (*Schema, error) {
	if len(texts) == 0 {
		return nil, errors.New("no schema")
	}
	last := len(texts) - 1
	source := schema.Source{Text: texts[last]}
	for i, text := range texts[:last] {
		source.Imports = append(source.Imports, schema.Import{Name: strconv.Itoa(i + 1), Text: text})
	}
	return ParseSource(source)
}

// ParseSource parses a schema that a registry has accepted. A text that is imported more than once is parsed once.
func ParseSource(s schema.Source) (*Schema, error) {
	source, seen := schema.Source{Text: s.Text, IsLax: true}, map[string]bool{}
	for _, imported := range s.Imports {
		if !seen[imported.Text] {
			source.Imports = append(source.Imports, imported)
		}
		seen[imported.Text] = true
	}
	root, err := avsc.ParseType(source)
	if err != nil {
		return nil, err
	}
	return &Schema{root: nodes{}.compile(root), name: root.Name()}, nil
}

// Name returns the full name of the schema's root type, or "" if that type is unnamed.
func (s *Schema) Name() string { return s.name }

type nodes map[*avsc.Type]*node

func (known nodes) compile(t *avsc.Type) *node {
	if n := known[t]; n != nil {
		return n
	}
	n := &node{kind: t.Kind, size: t.Size, logical: logicalOf(t), source: t}
	known[t] = n
	for _, symbol := range t.Symbols {
		n.labels = append(n.labels, jsonout.Quote(symbol))
	}
	for _, f := range t.Fields {
		n.labels = append(n.labels, jsonout.Quote(f.Name)+":")
		n.children = append(n.children, known.compile(f.Type))
	}
	for _, branch := range t.Branches {
		n.children = append(n.children, known.compile(branch))
		n.labels = append(n.labels, jsonout.Quote(known[branch].branchName())+":")
	}
	if t.Kind == avsc.Union {
		n.findOverlaps()
	}
	if t.Element != nil {
		n.children = append(n.children, known.compile(t.Element))
	}
	return n
}
