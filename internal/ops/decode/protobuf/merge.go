package protobuf

import (
	"bytes"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// Merge returns the message `edited`, in which every value that equals the one in `base` is taken from `original`.
// `base` is the original after decoding to JSON and encoding again. This preserves what JSON does not show, such as
// the precision of a decimal, or that an unknown field is a group. The messages have no message indexes.
func (f *File) Merge(name string, original, base, edited []byte) ([]byte, error) {
	of, _, err := f.recordType(name)
	if err != nil {
		return nil, err
	}
	m := merger{types: f.types}
	merged := m.encoded(of.descriptor, original, base, edited)
	return merged, m.err
}

// merger does a three-way merge of messages. Its methods modify `edited`.
type merger struct {
	types *dynamicpb.Types
	err   error
}

func (m *merger) marshal(message protoreflect.Message) []byte {
	data, err := marshalOptions.Marshal(message.Interface())
	if err != nil {
		m.err = err
	}
	return data
}

func (m *merger) encoded(of protoreflect.MessageDescriptor, original, base, edited []byte) []byte {
	read := func(data []byte) protoreflect.Value {
		message := dynamicpb.NewMessage(of)
		if err := (proto.UnmarshalOptions{Resolver: m.types}).Unmarshal(data, message); err != nil {
			m.err = err
		}
		return protoreflect.ValueOfMessage(message)
	}
	return m.marshal(m.value(read(original), read(base), read(edited)).Message())
}

func (m *merger) value(original, base, edited protoreflect.Value) protoreflect.Value {
	switch x := edited.Interface().(type) {
	case protoreflect.Message:
		if bytes.Equal(m.marshal(x), m.marshal(base.Message())) { // Value.Equal would not tell 0 from -0.
			return original
		}
		m.message(original.Message(), base.Message(), x)
	case protoreflect.List:
		m.list(original.List(), base.List(), x)
	case protoreflect.Map:
		for key, value := range original.Map().Range {
			if x.Has(key) && base.Map().Has(key) {
				x.Set(key, m.value(value, base.Map().Get(key), x.Get(key)))
			}
		}
	}
	return edited
}

func (m *merger) message(original, base, edited protoreflect.Message) {
	if formOf(edited.Descriptor()) == anyForm {
		url := get(edited, anyURL).String()
		if inner, err := m.types.FindMessageByURL(url); err == nil && url == get(original, anyURL).String() {
			set(edited, anyValue, m.encoded(inner.Descriptor(),
				get(original, anyValue).Bytes(), get(base, anyValue).Bytes(), get(edited, anyValue).Bytes()))
		}
		return
	}
	for field, value := range original.Range {
		if field.Message() != nil && edited.Has(field) && base.Has(field) {
			edited.Set(field, m.value(value, base.Get(field), edited.Get(field)))
		}
	}
	originals, bases, fields := byNumber(original.GetUnknown()), byNumber(base.GetUnknown()), byNumber(edited.GetUnknown())
	var unknown []byte
	for _, number := range slices.Sorted(maps.Keys(fields)) {
		if slices.EqualFunc(fields[number], bases[number], bytes.Equal) {
			fields[number] = originals[number]
		}
		unknown = append(unknown, slices.Concat(fields[number]...)...)
	}
	edited.SetUnknown(unknown)
}

// list merges a list of messages. An unedited element is found by its content, because it may have moved.
func (m *merger) list(original, base, edited protoreflect.List) {
	count, positions := min(original.Len(), base.Len()), map[string][]int{}
	for at := range count {
		content := string(m.marshal(base.Get(at).Message()))
		positions[content] = append(positions[content], at)
	}
	for at := range edited.Len() {
		from, equal := at, positions[string(m.marshal(edited.Get(at).Message()))]
		if _, isInPlace := slices.BinarySearch(equal, at); !isInPlace && len(equal) > 0 {
			from = equal[0]
		}
		if from < count {
			edited.Set(at, m.value(original.Get(from), base.Get(from), edited.Get(at)))
		}
	}
}
