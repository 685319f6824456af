package jsonkeys

import (
	"go/types"
	"reflect"
	"slices"
	"strings"
)

// field is a struct field that encoding/json reads and writes.
type field struct {
	*types.Var
	key     string
	options string // the rest of the tag, such as ",omitempty"
	isNamed bool   // the key comes from the tag, and not from the Go name
}

// fieldsOf returns the encoded fields of a struct. The fields of an embedded struct take the place of that struct.
func fieldsOf(t *types.Struct) (fields []field) {
	for i := range t.NumFields() {
		v, tag := t.Field(i), reflect.StructTag(t.Tag(i)).Get("json")
		key, _, _ := strings.Cut(tag, ",")
		embedded, isStruct := withoutPointer(v.Type()).Underlying().(*types.Struct)
		switch {
		case tag == "-":
		case v.Embedded() && isStruct && key == "":
			fields = append(fields, fieldsOf(embedded)...)
		case !v.Exported():
		case key == "":
			fields = append(fields, field{v, v.Name(), tag, false})
		default:
			fields = append(fields, field{v, key, tag[len(key):], true})
		}
	}
	return fields
}

func withoutPointer(t types.Type) types.Type {
	if pointer, ok := t.(*types.Pointer); ok {
		return pointer.Elem()
	}
	return t
}

// hasOwnEncoding reports whether t encodes itself as text. A type with MarshalJSON does not count, because that
// method usually encodes the type's fields.
func hasOwnEncoding(t types.Type) bool {
	method, _, _ := types.LookupFieldOrMethod(t, true, nil, "MarshalText")
	return method != nil
}

// entryOf returns the type `entry` that a list's MarshalJSON declares for its elements, or nil if there is none.
func entryOf(t types.Type) types.Object {
	method, _, _ := types.LookupFieldOrMethod(t, true, nil, "MarshalJSON")
	if f, ok := method.(*types.Func); ok && f.Scope() != nil {
		return f.Scope().Lookup("entry")
	}
	return nil
}

// describeObject returns the keys of a struct with their types, without any Go name.
func (p *program) describeObject(t *types.Struct) string {
	var members []string
	for _, f := range fieldsOf(t) {
		members = append(members, f.key+f.options+":"+p.describeType(f.Type()))
	}
	return strings.Join(members, " ")
}

// describeType returns the JSON type of t. A nested object is shown by its first keys, and has a line of its own in
// the golden file. A string type is shown with its constants.
func (p *program) describeType(t types.Type) string {
	if hasOwnEncoding(t) {
		return "text"
	}
	if entry := entryOf(t); entry != nil {
		return "[]" + p.describeType(entry.Type())
	}
	switch underlying := t.Underlying().(type) {
	case *types.Basic:
		return underlying.Name() + p.constantsOf(t)
	case *types.Pointer:
		return "*" + p.describeType(underlying.Elem())
	case *types.Map:
		return "map[" + p.describeType(underlying.Key()) + "]" + p.describeType(underlying.Elem())
	case interface{ Elem() types.Type }:
		return "[]" + p.describeType(underlying.Elem())
	case *types.Struct:
		var keys []string
		for _, f := range fieldsOf(underlying) {
			keys = append(keys, f.key)
		}
		return "{" + strings.Join(keys[:min(len(keys), 3)], ",") + "}"
	}
	return "any"
}

// constantsOf lists the values of a named string type, such as the kinds of a call.
func (p *program) constantsOf(t types.Type) string {
	named, ok := types.Unalias(t).(*types.Named)
	if !ok || !p.owns(named.Obj()) || named.Underlying() != types.Typ[types.String] {
		return ""
	}
	var values []string
	scope := named.Obj().Pkg().Scope()
	for _, name := range scope.Names() {
		if c, ok := scope.Lookup(name).(*types.Const); ok && types.Identical(c.Type(), named) {
			values = append(values, c.Val().ExactString())
		}
	}
	if len(values) == 0 {
		return ""
	}
	slices.Sort(values)
	return "(" + strings.Join(values, "|") + ")"
}
