package protobuf

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/protocol/protofile"
)

// special returns the function that writes a message type with its own JSON form, such as Timestamp or Any. It
// returns nil for ordinary types.
func (p printer) special(of protoreflect.MessageDescriptor) func(protoreflect.Message) {
	switch formOf(of) {
	case decimalForm:
		return p.decimal
	case anyForm:
		return p.any
	case wellKnownForm:
		return p.wellKnown
	}
	return nil
}

// jsonForm says how a message type appears in JSON.
type jsonForm uint8

const (
	objectForm jsonForm = iota
	decimalForm
	anyForm
	wellKnownForm
)

func formOf(of protoreflect.MessageDescriptor) jsonForm {
	if isDecimal(of) {
		return decimalForm
	}
	file := of.ParentFile()
	if file.Package() != "google.protobuf" || protofile.StandardFile(file.Path()) != file || of.IsMapEntry() {
		return objectForm
	}
	switch file.Path() {
	case "google/protobuf/any.proto":
		return anyForm
	case "google/protobuf/timestamp.proto", "google/protobuf/duration.proto", "google/protobuf/wrappers.proto",
		"google/protobuf/struct.proto", "google/protobuf/field_mask.proto":
		return wellKnownForm
	}
	return objectForm
}

// These are the field numbers of confluent.type.Decimal and google.protobuf.Any.
const (
	decimalValue, decimalScale = 1, 3
	anyURL, anyValue           = 1, 2
)

func isDecimal(of protoreflect.MessageDescriptor) bool {
	is := func(number protoreflect.FieldNumber, kind protoreflect.Kind) bool {
		field := of.Fields().ByNumber(number)
		return field != nil && field.Kind() == kind && !field.IsList()
	}
	return of.FullName() == "confluent.type.Decimal" && is(decimalValue, protoreflect.BytesKind) && is(decimalScale, protoreflect.Int32Kind)
}

func get(m protoreflect.Message, number protoreflect.FieldNumber) protoreflect.Value {
	return m.Get(m.Descriptor().Fields().ByNumber(number))
}

func (p printer) decimal(m protoreflect.Message) {
	p.w.Decimal(get(m, decimalValue).Bytes(), int(get(m, decimalScale).Int()))
}

func (p printer) wellKnown(m protoreflect.Message) {
	text, err := protojson.Marshal(m.Interface())
	if err == nil {
		p.w.JSON(text)
		return
	}
	p.w.Open('{') // The value has no standard JSON form, for example a timestamp after the year 9999, so write its raw fields.
	p.fields(m)
	p.w.Close('}')
}

// anyDepthMax limits nested Any messages. It is below the general depth limit, because each level copies all of its
// content.
const anyDepthMax = 8

// any writes a google.protobuf.Any. It decodes the embedded message if the schema has that type, and otherwise
// writes base64. The type URL is used only as a name and is never fetched.
func (p printer) any(m protoreflect.Message) {
	url, data := get(m, anyURL).String(), get(m, anyValue).Bytes()
	p.w.Open('{')
	defer p.w.Close('}')
	if url == "" && len(data) == 0 {
		return
	}
	p.label("@type")
	p.w.String([]byte(url))
	inner, err := p.types.FindMessageByURL(url)
	if err != nil {
		p.label("value")
		p.w.Base64(data)
		return
	}
	if p.anyDepth++; p.anyDepth > anyDepthMax {
		p.w.Fail(fmt.Errorf("%w of %d levels of Any", jsonout.ErrLimit, anyDepthMax))
	}
	switch message := p.read(inner.Descriptor(), data); {
	case message == nil:
	case p.special(inner.Descriptor()) != nil:
		p.label("value")
		p.message(message)
	default:
		p.fields(message)
	}
}
