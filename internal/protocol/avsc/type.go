package avsc

import (
	"fmt"
	"slices"
	"strings"
)

// Kind is one of Avro's types.
type Kind uint8

// The primitive kinds come first.
const (
	Null Kind = iota
	Boolean
	Int
	Long
	Float
	Double
	Bytes
	String
	Fixed
	Enum
	Array
	Map
	Union
	Record
	undefined // a name whose definition is still to come
)

var kindNames = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string",
	"fixed", "enum", "array", "map", "union", "record", "type"}

func (k Kind) String() string { return kindNames[k] }

func primitive(word string) (Kind, bool) {
	i := slices.Index(kindNames[:Fixed], word)
	return Kind(i), i >= 0
}

// Type is a node of a schema. All uses of a name share one Type, so types may form circles. Callers do not change it.
type Type struct {
	Kind     Kind
	Fields   []*Field // of a record
	Branches []*Type  // of a union
	Element  *Type    // of an array or a map
	Symbols  []string // of an enum
	Size     int      // of a fixed

	name       name
	aliases    []name
	doc        *string
	fallback   *string        // the default of an enum
	positions  map[string]int // of the fields or the symbols
	properties object
	isError    bool // a record that is spelled "error"
	isImported bool
	outline    string // only of a type that is defined twice
}

// Field is a field of a record.
type Field struct {
	Name string
	Type *Type

	aliases      []string
	doc          *string
	order        string // empty for ascending
	hasDefault   bool
	defaultValue any
	defaultFit   fit
	properties   object
}

// Name is the full name of a record, an enum or a fixed, and otherwise empty.
func (t *Type) Name() string { return t.name.String() }

// Property is an attribute that the bytes do not depend on, such as logicalType; nil if there is none. Numbers are json.Number.
func (t *Type) Property(key string) any { return t.properties.get(key) }

func (t *Type) isNamed() bool { return t.name.short != "" }

func (t *Type) hasSymbol(symbol string) bool {
	_, has := t.positions[symbol]
	return has
}

func (t *Type) describe() string {
	if t.isNamed() {
		return fmt.Sprintf("%s %q", t.Kind, t.name)
	}
	return t.Kind.String()
}

// name keeps its parts apart, so that the names in a namespace share its bytes.
type name struct{ space, short string }

// qualify returns the name that a spelling means inside a namespace.
func qualify(spelling, space string) name {
	if dot := strings.LastIndexByte(spelling, '.'); dot >= 0 {
		return name{spelling[:dot], spelling[dot+1:]}
	}
	return name{space, spelling}
}

// spell is the reverse of qualify.
func (n name) spell(space string) string {
	if n.space == space {
		return n.short
	}
	return n.space + "." + n.short
}

func (n name) String() string {
	if n.space == "" {
		return n.short
	}
	return n.space + "." + n.short
}
