package protobuf

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/internal/ops/decode/jsonout"
)

// printer writes one Protobuf message as JSON. The message's items were already counted against the limits by
// validate.
type printer struct {
	w        *jsonout.Writer
	types    *dynamicpb.Types
	policy   unknownPolicy
	anyDepth int // anyDepth is the number of enclosing google.protobuf.Any messages.
}

func (p printer) message(m protoreflect.Message) {
	if write := p.special(m.Descriptor()); write != nil {
		write(m)
		return
	}
	p.w.Open('{')
	p.fields(m)
	p.w.Close('}')
}

func (p printer) fields(m protoreflect.Message) {
	declared := m.Descriptor().Fields()
	for i := 0; i < declared.Len() && !p.w.Failed(); i++ {
		switch field := declared.Get(i); {
		case m.Has(field):
			p.field(string(field.Name()), field, m.Get(field))
		case !p.w.Item(): // Absent fields also cost time, so they count as items.
		case !field.HasPresence():
			p.field(string(field.Name()), field, m.Get(field))
		}
	}
	if m.Descriptor().ExtensionRanges().Len() > 0 {
		p.extensions(m)
	}
	p.unknown(m.GetUnknown())
}

func (p printer) extensions(m protoreflect.Message) {
	var extensions []protoreflect.FieldDescriptor
	for field := range m.Range {
		if field.IsExtension() {
			extensions = append(extensions, field)
		}
	}
	slices.SortFunc(extensions, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	for _, field := range extensions {
		p.field(field.TextName(), field, m.Get(field))
	}
}

func (p printer) label(name string) {
	p.w.Next()
	p.w.String([]byte(name))
	p.w.Raw(":")
}

func (p printer) field(name string, field protoreflect.FieldDescriptor, v protoreflect.Value) {
	p.label(name)
	switch {
	case field.IsMap():
		p.entries(field.MapValue(), v.Map())
	case field.IsList():
		p.w.Open('[')
		for i, list := 0, v.List(); i < list.Len() && !p.w.Failed(); i++ {
			p.w.Next()
			p.value(field, list.Get(i))
		}
		p.w.Close(']')
	default:
		p.value(field, v)
	}
}

func (p printer) entries(field protoreflect.FieldDescriptor, entries protoreflect.Map) {
	keys := make([]protoreflect.MapKey, 0, entries.Len())
	for key := range entries.Range {
		keys = append(keys, key)
	}
	slices.SortFunc(keys, compareKeys)
	p.w.Open('{')
	for i := 0; i < len(keys) && !p.w.Failed(); i++ {
		p.label(keys[i].String())
		p.value(field, entries.Get(keys[i]))
	}
	p.w.Close('}')
}

func compareKeys(a, b protoreflect.MapKey) int {
	switch a.Interface().(type) {
	case int32, int64:
		return cmp.Compare(a.Int(), b.Int())
	case uint32, uint64:
		return cmp.Compare(a.Uint(), b.Uint())
	}
	return cmp.Compare(a.String(), b.String())
}

func (p printer) value(field protoreflect.FieldDescriptor, v protoreflect.Value) {
	switch x := v.Interface().(type) {
	case bool:
		p.w.Bool(x)
	case int32:
		p.w.Int(int64(x))
	case uint32:
		p.w.Int(int64(x))
	case int64, uint64:
		p.w.Raw(`"` + v.String() + `"`)
	case float32:
		p.w.Float(float64(x), 32)
	case float64:
		p.w.Float(x, 64)
	case string:
		p.w.String([]byte(x))
	case []byte:
		p.w.Base64(x)
	case protoreflect.EnumNumber:
		p.enum(field.Enum(), x)
	case protoreflect.Message:
		p.message(x)
	}
}

func (p printer) enum(of protoreflect.EnumDescriptor, number protoreflect.EnumNumber) {
	switch symbol := of.Values().ByNumber(number); {
	case of.FullName() == "google.protobuf.NullValue":
		p.w.Raw("null")
	case symbol == nil:
		p.w.Int(int64(number))
	default:
		p.w.String([]byte(symbol.Name()))
	}
}
