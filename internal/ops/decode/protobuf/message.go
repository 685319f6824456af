package protobuf

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/internal/ops/decode/jsonout"
)

// Message is a Protobuf message type. It is safe for concurrent use.
type Message struct {
	file       *File
	descriptor protoreflect.MessageDescriptor
}

// Name returns the full name of the message type.
func (m Message) Name() string { return string(m.descriptor.FullName()) }

// unknownPolicy says whether fields that are not in the schema are accepted. Strict policies exist because much
// arbitrary data parses as unknown fields.
type unknownPolicy uint8

const (
	noUnknown unknownPolicy = iota
	unknownBesideKnown
	anyUnknown
)

// Decode writes data to w as JSON, with unknown fields under their field numbers. It fails the writer if data is
// not a valid message of this type.
func (m Message) Decode(w *jsonout.Writer, data []byte) { m.decode(w, data, anyUnknown) }

// DecodeUnframed is like Decode, for data without a schema id, which may not be Protobuf at all. It also fails if
// all fields in the data are unknown.
func (m Message) DecodeUnframed(w *jsonout.Writer, data []byte) {
	m.decode(w, data, unknownBesideKnown)
}

// DecodeExactly is like Decode, but also fails on any unknown field. It is used when the start of the message was
// guessed.
func (m Message) DecodeExactly(w *jsonout.Writer, data []byte) { m.decode(w, data, noUnknown) }

func (m Message) decode(w *jsonout.Writer, data []byte, t unknownPolicy) {
	defer func() {
		if p := recover(); p != nil { // dynamicpb can panic on descriptors that protodesc accepts.
			w.Fail(fmt.Errorf("the schema cannot be used: %v", p))
		}
	}()
	p := printer{w: w, types: m.file.types, policy: t}
	switch message := p.read(m.descriptor, data); {
	case message == nil:
	case t == unknownBesideKnown && len(data) > 0 && len(message.GetUnknown()) == len(data):
		w.Fail(fmt.Errorf("%s has none of its fields", m.Name()))
	default:
		p.message(message)
	}
}

// showsUnknown reports whether unknown fields are accepted in a message type. They are accepted only if the type is
// written as a JSON object, which can hold them.
func (p printer) showsUnknown(of protoreflect.MessageDescriptor) bool {
	return p.policy != noUnknown && !of.IsMapEntry() && p.special(of) == nil
}

// read validates and unmarshals a message. On failure it records the error in the writer and returns nil.
func (p printer) read(of protoreflect.MessageDescriptor, data []byte) protoreflect.Message {
	if p.w.Fits(len(data)) {
		p.validate(of, data)
	}
	if p.w.Failed() {
		return nil
	}
	message := dynamicpb.NewMessage(of)
	if err := (proto.UnmarshalOptions{AllowPartial: true, Resolver: p.types}).Unmarshal(data, message); err != nil {
		p.w.Fail(err)
		return nil
	}
	return message
}

// validate walks the wire format before unmarshalling, enforcing the item and depth limits and rejecting fields
// that could not be shown. This bounds memory use, because a two-byte message can take hundreds of bytes once
// unmarshalled.
func (p printer) validate(of protoreflect.MessageDescriptor, data []byte) {
	p.w.Descend()
	defer p.w.Ascend()
	for len(data) > 0 && p.w.Item() {
		number, wire, size := protowire.ConsumeField(data)
		if size < 0 {
			p.w.Fail(fmt.Errorf("in %s: %w", of.FullName(), protowire.ParseError(size)))
			return
		}
		_, _, tag := protowire.ConsumeTag(data)
		body := data[tag:size]
		data = data[size:]
		if wire == protowire.BytesType {
			body, _ = protowire.ConsumeBytes(body)
		}
		switch field := p.fieldOf(of, number); {
		case field == nil && p.showsUnknown(of):
		case field == nil:
			p.w.Fail(fmt.Errorf("%s has no field %d", of.FullName(), number))
		case wire == protowire.BytesType && field.IsList() && wireOf(field) != wire && field.Message() == nil:
			p.validatePacked(wireOf(field), body)
		case wire != wireOf(field):
			p.w.Fail(fmt.Errorf("%s is not written as a %s", field.FullName(), field.Kind()))
		case wire == protowire.StartGroupType:
			body, _ = protowire.ConsumeGroup(number, body)
			p.validate(field.Message(), body)
		case field.Message() != nil:
			p.validate(field.Message(), body)
		}
	}
}

func (p printer) validatePacked(wire protowire.Type, data []byte) {
	for len(data) > 0 && p.w.Item() {
		size := protowire.ConsumeFieldValue(1, wire, data)
		if size < 0 {
			p.w.Fail(protowire.ParseError(size))
			return
		}
		data = data[size:]
	}
}

func (p printer) fieldOf(of protoreflect.MessageDescriptor, number protowire.Number) protoreflect.FieldDescriptor {
	if field := of.Fields().ByNumber(number); field != nil {
		return field
	}
	if extension, err := p.types.FindExtensionByNumber(of.FullName(), number); err == nil {
		return extension.TypeDescriptor()
	}
	return nil
}

func wireOf(field protoreflect.FieldDescriptor) protowire.Type {
	switch field.Kind() {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return protowire.Fixed32Type
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return protowire.Fixed64Type
	}
	return protowire.VarintType
}
