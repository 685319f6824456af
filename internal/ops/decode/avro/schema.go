package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/twmb/avro"

	"holdfast/internal/ops/decode/jsonout"
)

// Schema is a parsed schema. It is safe for concurrent use.
type Schema struct{ root *node }

type kind uint8

const (
	kindNull kind = iota
	kindBoolean
	kindInt
	kindLong
	kindFloat
	kindDouble
	kindBytes
	kindString
	kindFixed
	kindEnum
	kindArray
	kindMap
	kindUnion
	kindRecord
)

var primitives = map[string]kind{"null": kindNull, "boolean": kindBoolean, "int": kindInt, "long": kindLong, "float": kindFloat,
	"double": kindDouble, "bytes": kindBytes, "string": kindString}

// node is a type. A recursive type points to itself.
type node struct {
	kind     kind
	name     string   // the full name of a record, an enum or a fixed
	children []*node  // the fields of a record, the branches of a union, or what an array or a map holds
	labels   []string // as JSON: the names of fields with their colon, or the symbols of an enum
	size     int      // of a fixed
	logical  logical
}

// Parse reads a schema that comes last, behind those that it refers to.
//
// They are parsed at once, as the fields of one record: the library's cache would copy each into all that refer to it.
func Parse(texts ...string) (*Schema, error) {
	fields := make([]any, len(texts))
	for i, text := range texts {
		in := json.NewDecoder(strings.NewReader(text))
		in.UseNumber()
		var tree any
		if err := in.Decode(&tree); err != nil {
			return nil, err
		}
		if err := strip(tree); err != nil {
			return nil, err
		}
		fields[i] = map[string]any{"name": fmt.Sprint("schema", i), "type": tree}
	}
	text, err := json.Marshal(map[string]any{"type": "record", "name": "(references)", "fields": fields})
	if err != nil {
		return nil, err
	}
	parsed, err := avro.Parse(string(text), avro.WithLaxNames(nil))
	if err != nil {
		return nil, err
	}
	all, err := names{}.compile(parsed.Root(), "")
	if err != nil {
		return nil, err
	}
	if len(all.children) == 0 {
		return nil, errors.New("no schema")
	}
	return &Schema{root: all.children[len(all.children)-1]}, nil
}

// Name is the full name of the schema's type; empty where that has none.
func (s *Schema) Name() string { return s.root.name }

// nameMax bounds a name and a namespace, which is copied into each type inside it.
const nameMax = 512

// strip drops what the library refuses and the bytes do not depend on: registries hold old schemas with wrong
// defaults and wrong decimals.
func strip(tree any) error {
	switch tree := tree.(type) {
	case []any:
		for _, child := range tree {
			if err := strip(child); err != nil {
				return err
			}
		}
	case map[string]any:
		for _, key := range []string{"name", "namespace"} {
			if name, _ := tree[key].(string); len(name) > nameMax {
				return fmt.Errorf("a %s has more than %d bytes", key, nameMax)
			}
		}
		if tree["namespace"] == nil {
			delete(tree, "namespace")
		}
		delete(tree, "default")
		delete(tree, "aliases")
		delete(tree, "order")
		if tree["logicalType"] == "decimal" && !isDecimal(tree) {
			delete(tree, "logicalType") // as Avro's specification asks
		}
		return strip([]any{tree["type"], tree["fields"], tree["items"], tree["values"]})
	}
	return nil
}

func isDecimal(schema map[string]any) bool {
	number := func(key string) float64 {
		text, _ := schema[key].(json.Number)
		n, _ := text.Float64() // 0 where there is none
		return n
	}
	precision, scale := number("precision"), number("scale")
	fits := schema["type"] != "fixed" || precision <= (8*number("size")-1)*math.Log10(2)
	return precision >= 1 && scale >= 0 && scale <= precision && fits
}

// names are the named types by their full names.
type names map[string]*node

func (known names) compile(from *avro.SchemaNode, namespace string) (*node, error) {
	if k, ok := primitives[from.Type]; ok {
		return &node{kind: k, logical: logicalOf(from)}, nil
	}
	switch {
	case from.Type == "array" && from.Items != nil:
		n := &node{kind: kindArray}
		return n, known.add(n, from.Items, namespace)
	case from.Type == "map" && from.Values != nil:
		n := &node{kind: kindMap}
		return n, known.add(n, from.Values, namespace)
	case from.Type == "union" && from.Branches != nil:
		n := &node{kind: kindUnion}
		for i := range from.Branches {
			if err := known.add(n, &from.Branches[i], namespace); err != nil {
				return nil, err
			}
		}
		return n, nil
	case from.Name != "" && (from.Type == "record" || from.Type == "error" || from.Type == "enum" || from.Type == "fixed"):
		return known.define(from)
	}
	for _, name := range []string{fullName(namespace, from.Type), strings.TrimPrefix(from.Type, ".")} {
		if n := known[name]; n != nil {
			return n, nil
		}
	}
	return nil, fmt.Errorf("unknown type %q", from.Type)
}

func (known names) add(parent *node, from *avro.SchemaNode, namespace string) error {
	child, err := known.compile(from, namespace)
	parent.children = append(parent.children, child)
	return err
}

func (known names) define(from *avro.SchemaNode) (*node, error) {
	name := fullName(from.Namespace, from.Name)
	n := &node{name: name}
	known[name] = n
	switch from.Type {
	case "fixed":
		n.kind, n.size, n.logical = kindFixed, from.Size, logicalOf(from)
	case "enum":
		n.kind = kindEnum
		for _, symbol := range from.Symbols {
			n.labels = append(n.labels, jsonout.Quote(symbol))
		}
	default:
		n.kind = kindRecord
		namespace := name[:max(strings.LastIndexByte(name, '.'), 0)]
		for i := range from.Fields {
			n.labels = append(n.labels, jsonout.Quote(from.Fields[i].Name)+":")
			if err := known.add(n, &from.Fields[i].Type, namespace); err != nil {
				return nil, err
			}
		}
	}
	return n, nil
}

func fullName(namespace, name string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}
