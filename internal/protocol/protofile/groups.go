package protofile

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/protocol/schema"
)

// GroupIndexes returns text that lists the position of each proto2 group among its sibling messages. Together with
// the canonical form, this fixes the index of every message that a record can refer to. Schema ids are also derived
// from these bytes. The result is empty if no group has a sibling message.
func GroupIndexes(s schema.Parsed) []byte {
	p, ok := s.(*parsed)
	if !ok || p.isVerbatim {
		return nil
	}
	return appendGroups(nil, p.Root, asDeclared)
}

func appendGroups(out []byte, s scope, at placement) []byte {
	declared, implied := messagesOf(s)
	order := slices.Collect(all(s.Messages()))
	if at == mapsFirst {
		extensions := groupExtensions(s)
		isOfField := func(m protoreflect.MessageDescriptor) bool { return extensions[m.Index()] == nil }
		ofFields := slices.DeleteFunc(slices.Clone(implied), func(m protoreflect.MessageDescriptor) bool { return !isOfField(m) })
		order = slices.Concat(ofFields, declared, slices.DeleteFunc(implied, isOfField))
	}
	for i, m := range order {
		switch {
		case len(declared) > 0 && m == declared[0]:
			declared = declared[1:]
		case !m.IsMapEntry() && len(order) > 1:
			out = fmt.Appendf(out, "group %s index=%d\n", m.FullName(), i)
		}
		out = appendGroups(out, m, at)
	}
	return out
}

// groupExtensions returns the extension fields of a scope that are proto2 groups, keyed by the index of the group's
// message.
func groupExtensions(s scope) map[int]protoreflect.FieldDescriptor {
	found := map[int]protoreflect.FieldDescriptor{}
	for extension := range all(s.Extensions()) {
		if declaresMessage(extension) {
			found[extension.Message().Index()] = extension
		}
	}
	return found
}
