package protobuf

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/internal/ops/decode/jsonout"
)

// Message is a type of message. It is safe for concurrent use.
type Message struct {
	file       *File
	descriptor protoreflect.MessageDescriptor
}

// Name is the full name.
func (m Message) Name() string { return string(m.descriptor.FullName()) }

// tolerance is what becomes of fields that the schema lacks. Much that is no message parses as such fields.
type tolerance uint8

const (
	noUnknown tolerance = iota
	unknownBesideKnown
	anyUnknown
)

// Decode writes data as JSON, and fields that the schema lacks by their numbers. The writer fails unless data is such a message.
func (m Message) Decode(w *jsonout.Writer, data []byte) { m.decode(w, data, anyUnknown) }

// DecodeUnframed is Decode for bytes that may be anything. It also fails if the schema knows none of their fields.
func (m Message) DecodeUnframed(w *jsonout.Writer, data []byte) {
	m.decode(w, data, unknownBesideKnown)
}

// DecodeExactly is Decode where the beginning of the message is a guess. It also fails if the schema lacks a field.
func (m Message) DecodeExactly(w *jsonout.Writer, data []byte) { m.decode(w, data, noUnknown) }

func (m Message) decode(w *jsonout.Writer, data []byte, t tolerance) {
	defer func() {
		if p := recover(); p != nil { // dynamicpb trusts descriptors further than protodesc checks them
			w.Fail(fmt.Errorf("the schema cannot be used: %v", p))
		}
	}()
	p := printer{w: w, types: m.file.types, tolerance: t}
	switch message := p.read(m.descriptor, data); {
	case message == nil:
	case t == unknownBesideKnown && len(data) > 0 && len(message.GetUnknown()) == len(data):
		w.Fail(fmt.Errorf("%s has none of its fields", m.Name()))
	default:
		p.message(message)
	}
}

// showsUnknown reports whether a message may have fields that the schema lacks. Only an object has a place for them.
func (p printer) showsUnknown(of protoreflect.MessageDescriptor) bool {
	return p.tolerance != noUnknown && !of.IsMapEntry() && p.special(of) == nil
}

// read returns nil after a failure.
func (p printer) read(of protoreflect.MessageDescriptor, data []byte) protoreflect.Message {
	if p.w.Fits(len(data)) {
		p.survey(of, data)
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

// survey counts items and levels, and refuses what would not be shown. Two bytes can be a message,
// which takes hundreds in memory.
func (p printer) survey(of protoreflect.MessageDescriptor, data []byte) {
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
			p.surveyPacked(wireOf(field), body)
		case wire != wireOf(field):
			p.w.Fail(fmt.Errorf("%s is not written as a %s", field.FullName(), field.Kind()))
		case wire == protowire.StartGroupType:
			body, _ = protowire.ConsumeGroup(number, body)
			p.survey(field.Message(), body)
		case field.Message() != nil:
			p.survey(field.Message(), body)
		}
	}
}

func (p printer) surveyPacked(wire protowire.Type, data []byte) {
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
