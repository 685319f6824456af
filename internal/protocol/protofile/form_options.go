package protofile

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"holdfast/internal/protocol/schema"
)

// options writes the decoded values of options to the canonical form. The encoded bytes are not used, because
// compilers order, pack and split them differently.
func (f *form) options(options proto.Message) {
	raw, err := proto.Marshal(options)
	f.err = cmp.Or(f.err, err)
	if len(raw) > 0 {
		f.encoded(options.ProtoReflect().New(), raw, 0)
	}
}

func (f *form) encoded(into protoreflect.Message, raw []byte, depth int) {
	if f.err == nil {
		f.err = proto.UnmarshalOptions{Resolver: f.types, RecursionLimit: schema.DepthMax}.Unmarshal(raw, into.Interface())
	}
	if f.err == nil {
		f.members(into, depth)
	}
}

func (f *form) members(m protoreflect.Message, depth int) {
	if unknown := m.GetUnknown(); len(unknown) > 0 {
		number, _, _ := protowire.ConsumeTag(unknown)
		f.err = fmt.Errorf("an option sets field %d of %s, which is not defined; import the file that defines it",
			number, m.Descriptor().FullName())
		return
	}
	var fields []protoreflect.FieldDescriptor
	for field := range m.Range {
		// Options with source retention are skipped, because the descriptors in generated code lack them.
		options, _ := field.Options().(*descriptorpb.FieldOptions)
		if options.GetRetention() != descriptorpb.FieldOptions_RETENTION_SOURCE {
			fields = append(fields, field)
		}
	}
	slices.SortFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	for _, field := range fields {
		f.add(" %d=", field.Number())
		if inner := f.typeInAny(m, field); inner != nil {
			f.add("{")
			f.encoded(inner.New(), m.Get(field).Bytes(), depth+anyDepth)
			f.add(" }")
		} else {
			f.value(m.Get(field), depth+1)
		}
	}
}

// anyDepth is the number of nesting levels that one google.protobuf.Any counts as, because decoding an Any copies
// all of its contents.
const anyDepth = 10

// typeInAny returns the message type that is packed in the field, if the field is the value of a
// google.protobuf.Any and the schema defines that type. Otherwise it returns nil.
func (f *form) typeInAny(m protoreflect.Message, field protoreflect.FieldDescriptor) protoreflect.MessageType {
	if field.FullName() != "google.protobuf.Any.value" {
		return nil
	}
	// The result is nil if the type is unknown.
	inner, _ := f.types.FindMessageByURL(m.Get(m.Descriptor().Fields().ByName("type_url")).String())
	return inner
}

func (f *form) value(v protoreflect.Value, depth int) {
	f.values += weightAt(depth)
	switch {
	case depth > schema.DepthMax:
		f.err = errTooDeep
	case f.values > partsMax:
		f.err = errManyParts
	}
	if f.err != nil {
		return
	}
	switch x := v.Interface().(type) {
	case protoreflect.Message:
		f.add("{")
		f.members(x, depth)
		f.add(" }")
	case protoreflect.List:
		f.add("[")
		for item := range all(x) {
			f.add(" ")
			f.value(item, depth)
		}
		f.add(" ]")
	case protoreflect.Map:
		entries := map[string]protoreflect.Value{}
		for key, item := range x.Range {
			entries[scalar(key.Value())] = item
		}
		f.add("<")
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			f.add(" %s=", key)
			f.value(entries[key], depth)
		}
		f.add(" >")
	default:
		f.add("%s", scalar(v))
	}
}

func scalar(v protoreflect.Value) string {
	switch x := v.Interface().(type) {
	case bool:
		return strconv.FormatBool(x)
	case string:
		return lengthPrefixed(x)
	case []byte:
		return fmt.Sprintf("x%x", x)
	case float32, float64:
		if math.IsNaN(v.Float()) {
			return "nan"
		}
		return fmt.Sprintf("f%016x", math.Float64bits(v.Float()))
	default:
		return fmt.Sprintf("%d", x)
	}
}

// lengthPrefixed returns s with its length in front, so that the string needs no escaping.
func lengthPrefixed(s string) string { return strconv.Itoa(len(s)) + ":" + s }
