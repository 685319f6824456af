package protofile

import (
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// field compares the reader's and the writer's field with the same number. Packing is ignored, because a repeated
// field can read packed values, unpacked values and a single value.
func (r *compatCheck) field(reader, writer protoreflect.FieldDescriptor) {
	mismatch := func(kind, effect string) {
		r.note(kind, reader.FullName(), "field %d is %s for the reader and %s for the writer%s; keep the type, or use a new field number",
			reader.Number(), describe(reader), describe(writer), effect)
	}
	isRenamed := typeName(reader) != "" && typeName(writer) != "" && typeName(reader) != typeName(writer)
	switch {
	case encodingOf(reader.Kind()) != encodingOf(writer.Kind()):
		mismatch(typeMismatch, "")
	case reader.Kind() == protoreflect.StringKind && writer.Kind() == protoreflect.BytesKind:
		mismatch(typeMismatch, ", so bytes that are not UTF-8 cannot be read")
	case writer.Cardinality() == protoreflect.Repeated && reader.Cardinality() != protoreflect.Repeated:
		mismatch(repeatedMismatch, ", so values would be lost")
	case reader.IsMap() && !writer.IsMap():
		mismatch(repeatedMismatch, ", so entries with the same key would be lost")
	// Maps are exempt, because a map's entry type is named after its field and changes when the field is renamed.
	case isRenamed && !writer.IsMap():
		mismatch(typeMismatch, "")
	case reader.Message() != nil:
		r.enqueue(pair{reader: reader.Message(), writer: writer.Message()})
	case reader.Enum() != nil && reader.Enum().IsClosed():
		r.closedEnum(reader, writer)
	case !writer.HasPresence() && reader.HasDefault() && !isZero(reader.Default()):
		r.note(defaultMismatch, reader.FullName(), "the writer leaves field %d out when it is zero or empty, and the reader would see "+
			"its default instead; remove the default", reader.Number())
	}
}

// encodingOf returns the same kind for all field kinds that have a compatible wire encoding.
func encodingOf(kind protoreflect.Kind) protoreflect.Kind {
	switch kind {
	case protoreflect.Int32Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.BoolKind, protoreflect.EnumKind:
		return protoreflect.Int64Kind
	case protoreflect.Sint32Kind:
		return protoreflect.Sint64Kind
	case protoreflect.Sfixed32Kind:
		return protoreflect.Fixed32Kind
	case protoreflect.Sfixed64Kind:
		return protoreflect.Fixed64Kind
	case protoreflect.StringKind:
		return protoreflect.BytesKind
	}
	return kind
}

// closedEnum checks that the reader's closed (proto2) enum has every value that the writer can write. A closed enum
// treats a field with an unknown number as unset.
func (r *compatCheck) closedEnum(reader, writer protoreflect.FieldDescriptor) {
	if writer.Enum() == nil || !writer.Enum().IsClosed() {
		r.note(enumValueMissing, reader.FullName(), "the writer can put any number into field %d, but the reader's enum %s is closed and "+
			"drops those that it lacks; use an open enum, as proto3 has, or a new field number", reader.Number(), reader.Enum().Name())
		return
	}
	for value := range all(writer.Enum().Values()) {
		if !r.Step() {
			return
		}
		if reader.Enum().Values().ByNumber(value.Number()) == nil {
			r.note(enumValueMissing, reader.FullName(), "the reader's enum %s is closed and would drop the writer's %s = %d; "+
				"declare the value in both", reader.Enum().Name(), value.Name(), value.Number())
			return
		}
	}
}

func isZero(v protoreflect.Value) bool {
	switch x := v.Interface().(type) {
	case bool:
		return !x
	case string:
		return x == ""
	case []byte:
		return len(x) == 0
	}
	return v.String() == "0"
}

func describe(field protoreflect.FieldDescriptor) string {
	if field.IsMap() {
		return fmt.Sprintf("map<%s, %s>", describe(field.MapKey()), describe(field.MapValue()))
	}
	text := field.Kind().String()
	if name := typeName(field); name != "" {
		text += " " + string(name)
	}
	if field.IsList() {
		return "repeated " + text
	}
	return text
}
