package protobuf

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/ops/decode/jsonin"
)

// Column returns what a field of a message takes from a cell of a CSV file. `message` is a name as in AppendPayload,
// and an empty field name stands for the whole message.
func (f *File) Column(message, name string) jsonin.Column {
	of, _, err := f.recordType(message)
	if err != nil {
		return 0
	}
	if name == "" {
		return messageColumn(of.descriptor)
	}
	return fieldColumn(encoder{types: f.types}.fieldNamed(of.descriptor, name))
}

func messageColumn(of protoreflect.MessageDescriptor) jsonin.Column {
	switch form := formOf(of); {
	case form == decimalForm:
		return jsonin.TakesNumber
	case form != wellKnownForm:
		return jsonin.TakesJSON
	case of.ParentFile().Path() == "google/protobuf/wrappers.proto":
		return fieldColumn(of.Fields().Get(0))
	case of.Name() == "Value":
		return jsonin.TakesText
	}
	return jsonin.TakesSymbol | jsonin.TakesJSON
}

func fieldColumn(field protoreflect.FieldDescriptor) jsonin.Column {
	switch {
	case field == nil:
		return 0
	case field.IsList() || field.IsMap():
		return jsonin.TakesJSON
	case field.Message() != nil:
		return messageColumn(field.Message())
	}
	switch field.Kind() {
	case protoreflect.StringKind, protoreflect.BytesKind:
		return jsonin.TakesText
	case protoreflect.BoolKind:
		return jsonin.TakesBool
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		return jsonin.TakesNumber
	case protoreflect.EnumKind:
		return jsonin.TakesSymbol | jsonin.TakesInteger
	}
	return jsonin.TakesInteger
}
