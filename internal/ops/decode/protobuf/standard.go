package protobuf

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/protocol/protofile"
)

// standardOf returns the built-in well-known type that m is a copy of, or m itself. Copies occur because a
// serializer registers a type such as Timestamp like any other schema when it is the top-level value.
func standardOf(m protoreflect.MessageDescriptor) protoreflect.MessageDescriptor {
	if m.FullName().Parent() != "google.protobuf" {
		return m
	}
	for _, f := range protofile.StandardFiles() {
		if standard := f.Messages().ByName(m.Name()); standard != nil && sameFields(standard.Fields(), m.Fields()) {
			return standard
		}
	}
	return m
}

func sameFields(a, b protoreflect.FieldDescriptors) bool {
	for i := range a.Len() {
		x := a.Get(i)
		if y := b.ByNumber(x.Number()); y == nil || y.Kind() != x.Kind() || y.Cardinality() != x.Cardinality() {
			return false
		}
	}
	return a.Len() == b.Len()
}
