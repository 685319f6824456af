package protobuf

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/internal/ops/decode/jsonin"
)

// AppendPayload appends the message indexes and the encoding of v, as Confluent's serializers write them after a
// schema id. `name` selects a message of the root file as in Named, and an empty name selects the first message.
// If v does not fit the message, the error is a *jsonin.Error.
func (f *File) AppendPayload(to []byte, name string, v *jsonin.Value) (_ []byte, err error) {
	defer func() {
		if p := recover(); p != nil { // dynamicpb can panic on descriptors that protodesc accepts.
			err = fmt.Errorf("the schema cannot be used: %v", p)
		}
	}()
	of, indexes, err := f.recordType(name)
	if err != nil {
		return nil, err
	}
	if slices.Equal(indexes, Indexes{0}) {
		indexes = nil // A count of zero stands for the first message.
	}
	to = binary.AppendVarint(to, int64(len(indexes)))
	for _, index := range indexes {
		to = binary.AppendVarint(to, int64(index))
	}
	message := dynamicpb.NewMessage(of.descriptor)
	if err := (encoder{types: f.types}).message(message, v); err != nil {
		return nil, err
	}
	return marshalOptions.MarshalAppend(to, message)
}

// recordType returns the message that IndexesOf selects, with its indexes.
func (f *File) recordType(name string) (Message, Indexes, error) {
	indexes, err := f.IndexesOf(name)
	if err != nil {
		return Message{}, nil, err
	}
	of, err := f.At(indexes)
	return of, indexes, err
}

var marshalOptions = proto.MarshalOptions{Deterministic: true}

// IndexesOf returns the indexes of a message that the root file declares. An empty name selects the first message.
func (f *File) IndexesOf(name string) (indexes Indexes, _ error) {
	if name == "" {
		_, err := f.At(Indexes{0})
		return Indexes{0}, err
	}
	found, err := f.find(name)
	if err != nil {
		return nil, err
	}
	if found.ParentFile().Path() != f.root.Path() || found.IsMapEntry() {
		return nil, fmt.Errorf("a record cannot be of the type %s, which is imported or the entry of a map", found.FullName())
	}
	for d := protoreflect.Descriptor(found); d.Parent() != nil; d = d.Parent() {
		indexes = append(indexes, d.Index())
	}
	slices.Reverse(indexes)
	return indexes, nil
}

// encoder fills Protobuf messages from JSON. It is the inverse of printer.
type encoder struct {
	types    *dynamicpb.Types
	anyDepth int // anyDepth is the number of enclosing google.protobuf.Any messages.
}

func (e encoder) message(m protoreflect.Message, v *jsonin.Value) error {
	switch formOf(m.Descriptor()) {
	case decimalForm:
		return setDecimal(m, v)
	case anyForm:
		return e.any(m, v)
	case wellKnownForm:
		return e.wellKnown(m, v)
	}
	return e.fields(m, v, v.Members)
}

// fields sets the fields of m from `members`, which belong to the object v.
func (e encoder) fields(m protoreflect.Message, v *jsonin.Value, members []*jsonin.Value) error {
	if v.Kind != jsonin.Object {
		return v.Expected("an object")
	}
	of, isGiven := m.Descriptor(), map[protowire.Number]bool{}
	for _, member := range members {
		field := e.fieldNamed(of, member.Name)
		var err error
		switch {
		case field == nil:
			err = e.setUnknown(m, member)
		case isGiven[field.Number()]:
			err = member.Errorf("it is given twice")
		default:
			isGiven[field.Number()] = true
			err = e.field(m, field, member)
		}
		if err != nil {
			return err
		}
	}
	for i := range of.RequiredNumbers().Len() {
		if field := of.Fields().ByNumber(of.RequiredNumbers().Get(i)); !m.Has(field) {
			return v.Missing(string(field.Name()), "the schema requires it")
		}
	}
	return nil
}

// fieldNamed finds a field by its name in the .proto file or by its JSON name, and an extension by its full name
// in brackets. It returns nil if there is none.
func (e encoder) fieldNamed(of protoreflect.MessageDescriptor, name string) protoreflect.FieldDescriptor {
	if field := of.Fields().ByName(protoreflect.Name(name)); field != nil {
		return field
	}
	if strings.HasPrefix(name, "[") && strings.HasSuffix(name, "]") {
		extension, err := e.types.FindExtensionByName(protoreflect.FullName(name[1 : len(name)-1]))
		if err == nil && extension.TypeDescriptor().ContainingMessage().FullName() == of.FullName() {
			return extension.TypeDescriptor()
		}
	}
	return of.Fields().ByJSONName(name)
}

func (e encoder) field(m protoreflect.Message, field protoreflect.FieldDescriptor, v *jsonin.Value) error {
	if v.Kind == jsonin.Null && !holdsNull(field) {
		return nil
	}
	if oneof := field.ContainingOneof(); oneof != nil && m.WhichOneof(oneof) != nil {
		return v.Errorf("the field %s of the same oneof is set too; remove one of the two", m.WhichOneof(oneof).Name())
	}
	switch {
	case field.IsMap():
		return e.entries(m.Mutable(field).Map(), field, v)
	case field.IsList() && v.Kind != jsonin.Array:
		return v.Expected("an array")
	case field.IsList():
		list := m.Mutable(field).List()
		for _, item := range v.Members {
			value, err := e.value(field, item, list.NewElement())
			if err != nil {
				return err
			}
			list.Append(value)
		}
		return nil
	}
	value, err := e.value(field, v, m.NewField(field))
	if err == nil {
		m.Set(field, value)
	}
	return err
}

// holdsNull reports whether null is a value of the field. For any other field, null means that the field is not set.
func holdsNull(field protoreflect.FieldDescriptor) bool {
	return !field.IsList() && (field.Enum() != nil && field.Enum().FullName() == nullValue ||
		field.Message() != nil && field.Message().FullName() == "google.protobuf.Value")
}

const nullValue = "google.protobuf.NullValue"

func (e encoder) entries(entries protoreflect.Map, field protoreflect.FieldDescriptor, v *jsonin.Value) error {
	if v.Kind != jsonin.Object {
		return v.Expected("an object")
	}
	for _, member := range v.Members {
		name := *member // This copy holds the member's key as a value, and points to the member in errors.
		name.Kind, name.Text = jsonin.String, member.Name
		if field.MapKey().Kind() == protoreflect.BoolKind && (name.Text == "true" || name.Text == "false") {
			name.Kind = jsonin.Bool
		}
		key, err := scalarOf(field.MapKey(), &name)
		if err != nil {
			return err
		}
		if entries.Has(key.MapKey()) {
			return member.Errorf("it is given twice")
		}
		value, err := e.value(field.MapValue(), member, entries.NewValue())
		if err != nil {
			return err
		}
		entries.Set(key.MapKey(), value)
	}
	return nil
}

// value converts one value of a field. `empty` is a new value of the field's type, which is filled if that type is
// a message.
func (e encoder) value(field protoreflect.FieldDescriptor, v *jsonin.Value, empty protoreflect.Value) (protoreflect.Value, error) {
	if field.Message() != nil {
		return empty, e.message(empty.Message(), v)
	}
	return scalarOf(field, v)
}

func scalarOf(field protoreflect.FieldDescriptor, v *jsonin.Value) (none protoreflect.Value, _ error) {
	switch field.Kind() {
	case protoreflect.BoolKind:
		if v.Kind != jsonin.Bool {
			return none, v.Expected("true or false")
		}
		return protoreflect.ValueOfBool(v.Text == "true"), nil
	case protoreflect.StringKind:
		if v.Kind != jsonin.String {
			return none, v.Expected("a string")
		}
		return protoreflect.ValueOfString(v.Text), nil
	case protoreflect.BytesKind:
		b, err := v.Base64()
		return protoreflect.ValueOfBytes(b), err
	case protoreflect.FloatKind:
		f, err := v.Float(32)
		return protoreflect.ValueOfFloat32(float32(f)), err
	case protoreflect.DoubleKind:
		f, err := v.Float(64)
		return protoreflect.ValueOfFloat64(f), err
	case protoreflect.EnumKind:
		return enumOf(field.Enum(), v)
	}
	return integerOf(field.Kind(), v)
}

func integerOf(kind protoreflect.Kind, v *jsonin.Value) (none protoreflect.Value, _ error) {
	bits, isSigned := 64, true
	switch kind {
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		bits = 32
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		bits, isSigned = 32, false
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		isSigned = false
	}
	switch n, err := v.Integer(bits, isSigned); {
	case err != nil:
		return none, err
	case bits == 32 && isSigned:
		return protoreflect.ValueOfInt32(int32(n.Int64())), nil
	case bits == 32:
		return protoreflect.ValueOfUint32(uint32(n.Uint64())), nil
	case isSigned:
		return protoreflect.ValueOfInt64(n.Int64()), nil
	default:
		return protoreflect.ValueOfUint64(n.Uint64()), nil
	}
}

func enumOf(of protoreflect.EnumDescriptor, v *jsonin.Value) (none protoreflect.Value, _ error) {
	if v.Kind == jsonin.Null && of.FullName() == nullValue {
		return protoreflect.ValueOfEnum(0), nil
	}
	if symbol := of.Values().ByName(protoreflect.Name(v.Text)); symbol != nil && v.Kind == jsonin.String {
		return protoreflect.ValueOfEnum(symbol.Number()), nil
	}
	if number, err := strconv.ParseInt(v.Text, 10, 32); err == nil && v.Kind == jsonin.Number {
		return protoreflect.ValueOfEnum(protoreflect.EnumNumber(number)), nil
	}
	return none, v.Expected(fmt.Sprintf("a symbol of the enum %s, such as %q", of.FullName(), of.Values().Get(0).Name()))
}
