package avsc

import (
	"fmt"
	"slices"
	"strings"
)

// Kind identifies an Avro type, such as int, enum or record.
type Kind uint8

// The kinds of Avro types. The primitive kinds must come before Fixed.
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
	undefined // undefined is the kind of a name that was used but has not been defined yet.
)

var kindNames = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string",
	"fixed", "enum", "array", "map", "union", "record", "type"}

func (k Kind) String() string { return kindNames[k] }

func primitive(word string) (Kind, bool) {
	i := slices.Index(kindNames[:Fixed], word)
	return Kind(i), i >= 0
}

// Type is a node of a parsed Avro schema. All uses of a name share one Type, so the graph of types may have cycles.
// Callers must not modify a Type.
type Type struct {
	Kind     Kind
	Fields   []*Field // Fields are the fields of a record.
	Branches []*Type  // Branches are the branches of a union.
	Element  *Type    // Element is the type of an array's items or of a map's values.
	Symbols  []string // Symbols are the symbols of an enum.
	Size     int      // Size is the length in bytes of a fixed.

	name        name
	aliases     []name
	doc         *string
	enumDefault *string
	positions   map[string]int // positions maps each field name or enum symbol to its index.
	properties  object
	isError     bool // isError is true for a record that was declared with the type "error".
	isImported  bool
	outline     string // outline caches the result of printOutline. It is set only if the type is defined twice.
}

// Field is a field of a record.
type Field struct {
	Name string
	Type *Type

	aliases      []string
	doc          *string
	order        string // order is the field's sort order. It is empty for "ascending".
	hasDefault   bool
	defaultValue any
	defaultFit   fit
	properties   object
}

// Name returns the full name of a record, an enum or a fixed. It returns "" for other types.
func (t *Type) Name() string { return t.name.String() }

// Property returns an attribute that does not affect the binary encoding, such as logicalType, or nil if the type
// lacks the attribute. Numbers are returned as json.Number.
func (t *Type) Property(key string) any { return t.properties.get(key) }

// DefaultJSON returns the field's default in the JSON form of Avro's specification. It returns nil if the field has
// no default, or a default that is not a value of the field's type.
func (f *Field) DefaultJSON() []byte {
	if f.defaultFit != usable {
		return nil
	}
	var w jsonWriter
	w.value(f.defaultValue, 0)
	return w.out
}

// Position returns the index of a record's field or of an enum's symbol, and whether the type has that name.
func (t *Type) Position(name string) (int, bool) {
	at, has := t.positions[name]
	return at, has
}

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

// name is an Avro full name. The namespace is stored separately from the short name, so that all names in a
// namespace share one copy of the namespace string.
type name struct{ space, short string }

// qualify returns the full name that `spelling` refers to when it appears in the namespace `space`.
func qualify(spelling, space string) name {
	if dot := strings.LastIndexByte(spelling, '.'); dot >= 0 {
		return name{spelling[:dot], spelling[dot+1:]}
	}
	return name{space, spelling}
}

// spell returns the name as it must be written inside the namespace `space`. It is the inverse of qualify.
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
