package avsc

import (
	"slices"

	"holdfast/internal/protocol/schema"
)

// HaveSameEncoding reports whether two Avro schemas have the same Parsing Canonical Form, so that every value has the
// same bytes in both. The schemas may still differ in docs, defaults, aliases and properties.
func HaveSameEncoding(a, b schema.Parsed) bool {
	first, isAvro := a.(*parsed)
	second, isAlsoAvro := b.(*parsed)
	if !isAvro || !isAlsoAvro {
		return false
	}
	// Schemas with the same form list their types in the same order.
	return slices.EqualFunc(reachable(first.root), reachable(second.root), func(x, y *Type) bool {
		return isSameType(x, y) && x.Size == y.Size && slices.Equal(x.Symbols, y.Symbols) &&
			slices.EqualFunc(x.Fields, y.Fields, func(f, g *Field) bool { return f.Name == g.Name }) &&
			slices.EqualFunc(x.children(), y.children(), isSameType)
	})
}

func isSameType(x, y *Type) bool { return x.Kind == y.Kind && x.name == y.name }
