package avsctest

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"
)

// shape is a generated Avro type. A named type can be used in several places, including inside itself.
type shape struct {
	kind, space, name, alias string
	fields                   []*field
	inner                    []*shape // inner holds the branches of a union, or the element type of an array or a map.
	symbols                  []string
	hasDefault               bool // hasDefault is true if an enum has a default symbol.
	size                     int
}

type field struct {
	name, alias string
	shape       *shape
	hasDefault  bool
}

func (s *shape) fullName() string { return s.space + "." + s.name }

func (s *shape) text(isDefined map[*shape]bool) string {
	if isDefined[s] {
		return `"` + s.fullName() + `"`
	}
	isDefined[s] = s.name != ""
	var parts []string
	for _, inner := range s.inner {
		parts = append(parts, inner.text(isDefined))
	}
	for _, f := range s.fields {
		part := fmt.Sprintf(`{"name":%q,"type":%s%s`, f.name, f.shape.text(isDefined), aliases(f.alias))
		if f.hasDefault {
			part += `,"default":` + f.shape.defaultText()
		}
		parts = append(parts, part+"}")
	}
	list := strings.Join(parts, ",")
	head := fmt.Sprintf(`{"type":%q,"name":%q%s`, s.kind, s.fullName(), aliases(s.alias))
	switch s.kind {
	case "union":
		return "[" + list + "]"
	case "array":
		return `{"type":"array","items":` + list + "}"
	case "map":
		return `{"type":"map","values":` + list + "}"
	case "record":
		return head + `,"fields":[` + list + "]}"
	case "fixed":
		return fmt.Sprintf(`%s,"size":%d}`, head, s.size)
	case "enum":
		if s.hasDefault {
			head += `,"default":` + s.defaultText()
		}
		return head + `,"symbols":["` + strings.Join(s.symbols, `","`) + `"]}`
	}
	return `{"type":"` + s.kind + `"}`
}

func aliases(alias string) string {
	if alias == "" {
		return ""
	}
	return `,"aliases":["` + alias + `"]`
}

var defaults = map[string]string{"null": "null", "boolean": "true", "int": "1", "long": "2", "float": "1.50", "double": "1e3",
	"array": "[]", "map": "{}"}

func (s *shape) defaultText() string {
	switch s.kind {
	case "union":
		return s.inner[0].defaultText()
	case "enum":
		return `"` + s.symbols[0] + `"`
	case "record":
		var parts []string
		for _, f := range s.fields {
			parts = append(parts, `"`+f.name+`":`+f.shape.defaultText())
		}
		return "{" + strings.Join(parts, ",") + "}"
	}
	return cmp.Or(defaults[s.kind], `"`+strings.Repeat("x", s.size)+`"`)
}

// appendValue appends a random value of this type to b, in Avro's binary encoding. Once `depth` reaches 0, arrays
// and maps are empty.
func (s *shape) appendValue(b []byte, pick Pick, depth int) []byte {
	switch s.kind {
	case "boolean":
		return append(b, byte(pick(2)))
	case "int":
		return binary.AppendVarint(b, int64(pick(200)-100))
	case "long":
		return binary.AppendVarint(b, int64(pick(200)-100)<<40)
	case "float":
		return append(b, "1234"...)
	case "double":
		return append(b, "12345678"...)
	case "bytes", "string":
		return append(b, "\x04hi"...)
	case "fixed":
		return append(b, make([]byte, s.size)...)
	case "enum":
		return binary.AppendVarint(b, int64(pick(len(s.symbols))))
	case "union":
		i := pick(len(s.inner))
		return s.inner[i].appendValue(binary.AppendVarint(b, int64(i)), pick, depth)
	case "array", "map":
		if depth > 0 {
			b = binary.AppendVarint(b, 1)
			if s.kind == "map" {
				b = append(b, "\x02k"...)
			}
			b = s.inner[0].appendValue(b, pick, depth-1)
		}
		return append(b, 0)
	}
	for _, f := range s.fields {
		b = f.shape.appendValue(b, pick, depth)
	}
	return b
}
