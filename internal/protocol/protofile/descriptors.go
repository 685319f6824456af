package protofile

import (
	"cmp"
	"iter"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// list is the interface that all list types of package protoreflect share.
type list[T any] interface {
	Len() int
	Get(int) T
}

func all[T any](l list[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := range l.Len() {
			if !yield(l.Get(i)) {
				return
			}
		}
	}
}

func sortedBy[T any, K cmp.Ordered](l list[T], key func(T) K) []T {
	return slices.SortedStableFunc(all(l), func(a, b T) int { return cmp.Compare(key(a), key(b)) })
}

// scope is a descriptor that can contain declarations: a file or a message.
type scope interface {
	Messages() protoreflect.MessageDescriptors
	Enums() protoreflect.EnumDescriptors
	Extensions() protoreflect.ExtensionDescriptors
}

// declaresMessage reports whether the field is a map or a proto2 group. Such a field implicitly declares a message
// type, which has no declaration of its own in .proto text.
func declaresMessage(field protoreflect.FieldDescriptor) bool {
	return field.IsMap() || field.Kind() == protoreflect.GroupKind && field.Syntax() != protoreflect.Editions
}

// messagesOf splits the messages of a scope into explicitly declared messages and messages that are implied by map
// and group fields.
func messagesOf(s scope) (declared, implied []protoreflect.MessageDescriptor) {
	fields := slices.Collect(all(s.Extensions()))
	if m, ok := s.(protoreflect.MessageDescriptor); ok {
		fields = slices.AppendSeq(fields, all(m.Fields()))
	}
	isImplied := map[protoreflect.FullName]bool{}
	for _, field := range fields {
		if declaresMessage(field) {
			isImplied[field.Message().FullName()] = true
		}
	}
	for m := range all(s.Messages()) {
		if isImplied[m.FullName()] {
			implied = append(implied, m)
		} else {
			declared = append(declared, m)
		}
	}
	return declared, implied
}

// oneofOf returns the oneof that contains the field, or nil. The synthetic oneof of a proto3 optional field is
// ignored.
func oneofOf(field protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if oneof := field.ContainingOneof(); oneof != nil && !oneof.IsSynthetic() {
		return oneof
	}
	return nil
}

// typeName returns the full name of a field's message or enum type, or "" for a scalar field.
func typeName(field protoreflect.FieldDescriptor) protoreflect.FullName {
	switch {
	case field.Message() != nil:
		return field.Message().FullName()
	case field.Enum() != nil:
		return field.Enum().FullName()
	}
	return ""
}
