package protofile

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"

	"holdfast/internal/protocol/schema"
	"holdfast/tests/harness/sizetest"
)

func init() { sizetest.FixRapidSeed() }

// sketch describes a protobuf schema with a message M that imports a message N and an enum E.
type sketch struct {
	syntax, values string
	fields         [6]struct{ shape, kind string } // three fields of M, then three of N
}

var (
	syntaxes   = rapid.SampledFrom([]string{proto2, proto3, `edition = "2023"; `})
	enumValues = rapid.SampledFrom([]string{"B = 1;", "", "B = 1; C = -2;"})
	shapes     = rapid.SampledFrom(strings.Fields("x plain repeated required default y optional map packed absent"))
	kinds      = rapid.SampledFrom(strings.Fields(
		"N E bytes string int32 int64 sint32 sint64 uint32 uint64 bool fixed32 sfixed32 fixed64 sfixed64 float double"))
)

func drawSketch(t *rapid.T) sketch {
	s := sketch{syntax: syntaxes.Draw(t, "syntax"), values: enumValues.Draw(t, "values")}
	for i := range s.fields {
		s.fields[i].shape, s.fields[i].kind = shapes.Draw(t, "shape"), kinds.Draw(t, "kind")
	}
	return s
}

func (s sketch) changed(t *rapid.T) sketch {
	for range rapid.IntRange(1, 3).Draw(t, "changes") {
		field := &s.fields[rapid.IntRange(0, len(s.fields)-1).Draw(t, "field")]
		switch rapid.IntRange(0, 3).Draw(t, "change") {
		case 0:
			field.shape = shapes.Draw(t, "shape")
		case 1:
			field.kind = kinds.Draw(t, "kind")
		case 2:
			s.syntax = syntaxes.Draw(t, "syntax")
		default:
			s.values = enumValues.Draw(t, "values")
		}
	}
	return s
}

func (s sketch) message(name string, from int) string {
	body, oneofs := "", map[string]string{}
	for i, f := range s.fields[from : from+3] {
		label, option := map[string]string{proto2: "optional"}[s.syntax], ""
		isInteger := strings.Contains(f.kind, "int")
		switch {
		case f.shape == "absent":
			continue
		case f.shape == "x" || f.shape == "y":
			oneofs[f.shape] += fmt.Sprintf("%s f%d = %[2]d; ", f.kind, i+1)
			continue
		case f.shape == "map":
			label, f.kind = "", "map<string, "+f.kind+">"
		case f.shape == "packed" && isInteger && s.syntax == proto2:
			label, option = "repeated", "[packed = true]"
		case f.shape == "default" && isInteger && s.syntax != proto3:
			option = "[default = 7]"
		case f.shape == "repeated", f.shape == "optional" && s.syntax == proto3,
			f.shape == "required" && s.syntax == proto2 && f.kind != name:
			label = f.shape
		}
		body += fmt.Sprintf("%s %s f%d = %[3]d %s; ", label, f.kind, i+1, option)
	}
	for _, oneof := range []string{"x", "y"} {
		if oneofs[oneof] != "" {
			body += "oneof " + oneof + " { " + oneofs[oneof] + "} "
		}
	}
	return "message " + name + " { " + body + "}"
}

func (s sketch) source() schema.Source {
	imported := schema.Import{Name: "n", Text: s.syntax + "enum E { A = 0; " + s.values + " } " + s.message("N", 3)}
	return schema.Source{Text: s.syntax + `import "n"; ` + s.message("M", 0), Imports: []schema.Import{imported}}
}

func (s sketch) parse(t *rapid.T) *parsed {
	return mustParse(t, s.source().Text, s.source().Imports...)
}

func drawMessage(t *rapid.T, of protoreflect.MessageDescriptor, depth int) protoreflect.Message {
	m := dynamicpb.NewMessage(of)
	for field := range all(of.Fields()) {
		if field.Cardinality() != protoreflect.Required && (depth > 2 || rapid.Bool().Draw(t, "unset")) {
			continue
		}
		switch {
		case field.IsMap():
			m.Mutable(field).Map().Set(drawValue(t, field.MapKey(), depth).MapKey(), drawValue(t, field.MapValue(), depth))
		case field.IsList():
			m.Mutable(field).List().Append(drawValue(t, field, depth))
			m.Mutable(field).List().Append(drawValue(t, field, depth))
		default:
			m.Set(field, drawValue(t, field, depth))
		}
	}
	return m
}

func drawValue(t *rapid.T, field protoreflect.FieldDescriptor, depth int) protoreflect.Value {
	switch kind := field.Kind(); {
	case field.Message() != nil:
		return protoreflect.ValueOf(drawMessage(t, field.Message(), depth+1))
	case field.Enum() != nil && field.Enum().IsClosed():
		values := field.Enum().Values()
		return protoreflect.ValueOf(values.Get(rapid.IntRange(0, values.Len()-1).Draw(t, "value")).Number())
	case kind == protoreflect.StringKind:
		return protoreflect.ValueOf(rapid.StringN(0, 3, -1).Draw(t, "string"))
	case kind == protoreflect.BytesKind:
		return protoreflect.ValueOf(rapid.SliceOfN(rapid.Byte(), 0, 3).Draw(t, "bytes"))
	default:
		return cast(rapid.Int64().Draw(t, "number"), kind)
	}
}

func cast(n int64, to protoreflect.Kind) protoreflect.Value {
	return protoreflect.ValueOf(map[string]any{
		"bool": n != 0, "enum": protoreflect.EnumNumber(n), "float": float32(n), "double": float64(n),
		"int32": int32(n), "sint32": int32(n), "sfixed32": int32(n), "uint32": uint32(n), "fixed32": uint32(n),
		"int64": n, "sint64": n, "sfixed64": n, "uint64": uint64(n), "fixed64": uint64(n),
	}[to.String()])
}

func integerOf(v protoreflect.Value) (n int64, ok bool) {
	switch x := v.Interface().(type) {
	case bool:
		return map[bool]int64{true: 1}[x], true
	case protoreflect.EnumNumber:
		return int64(x), true
	case int32, int64:
		return v.Int(), true
	case uint32, uint64:
		return int64(v.Uint()), true
	}
	return 0, false
}

// valuesOf returns the values that an application would see in a field. In these tests a map has at most one entry.
func valuesOf(m protoreflect.Message, field protoreflect.FieldDescriptor) (values []protoreflect.Value) {
	switch {
	case field.IsList():
		return slices.Collect(all(m.Get(field).List()))
	case field.IsMap():
		for key, value := range m.Get(field).Map().Range {
			entry := dynamicpb.NewMessage(field.Message())
			entry.Set(field.MapKey(), key.Value())
			entry.Set(field.MapValue(), value)
			values = append(values, protoreflect.ValueOf(entry))
		}
		return values
	}
	return []protoreflect.Value{m.Get(field)}
}

func hasAllValues(read, written protoreflect.Message) bool {
	for from := range all(written.Descriptor().Fields()) {
		to := read.Descriptor().Fields().ByNumber(from.Number())
		if to == nil || !written.Has(from) && (from.HasPresence() || to.IsList()) {
			continue
		}
		has := func(r, w protoreflect.Value) bool { return hasValue(to, r, w) }
		if !slices.EqualFunc(valuesOf(read, to), valuesOf(written, from), has) {
			return false
		}
	}
	return true
}

func hasValue(to protoreflect.FieldDescriptor, read, written protoreflect.Value) bool {
	n, isInteger := integerOf(written)
	text, isText := written.Interface().(string)
	switch {
	case to.Message() != nil:
		return hasAllValues(read.Message(), written.Message())
	case to.Enum() != nil && to.Enum().IsClosed() && to.Enum().Values().ByNumber(read.Enum()) == nil:
		return false // Go keeps an unknown number of a closed enum, but Java, C++ and Python do not.
	case isInteger && to.Kind() == protoreflect.Sint32Kind:
		low := uint32(n<<1 ^ n>>63) // truncation applies to the zigzag encoding
		return read.Int() == int64(int32(low>>1)^-int32(low&1))
	case isInteger:
		return read.Equal(cast(n, to.Kind()))
	case isText && to.Kind() == protoreflect.BytesKind:
		return string(read.Bytes()) == text
	}
	return read.Equal(written)
}

// A reader that is judged compatible must parse the writer's record, including required fields, and must see every
// value of each field number that both schemas have.
func TestReads_ACompatibleReaderReadsWhatTheWriterAllows(t *testing.T) {
	compatible, refused := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		s := drawSketch(t)
		writer := s.parse(t)
		for range 20 {
			changed := s.changed(t)
			if changed == s {
				continue
			}
			reader := changed.parse(t)
			if kindsOfFindings(t, reader, writer) != "" {
				refused++
				continue
			}
			compatible++
			for range 10 {
				written, read := drawMessage(t, writer.Root.Messages().Get(0), 0), dynamicpb.NewMessage(reader.Root.Messages().Get(0))
				data, err := proto.MarshalOptions{Deterministic: true}.Marshal(written.Interface())
				check(t, err)
				if err := proto.Unmarshal(data, read); err != nil || !hasAllValues(read, written) {
					t.Fatalf("%v\nwrote %v\n%v\nread %v, %v", s.source(), written, changed.source(), read, err)
				}
			}
		}
	})
	t.Logf("%d pairs were compatible, and %d refused", compatible, refused)
	if compatible < refused/4 || refused < compatible/10 {
		t.Error("one of the verdicts is too rare to prove anything")
	}
}

func TestSerialize_KeepsTheForm(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawSketch(t)
		serialized, err := Serialize(s.source())
		check(t, err)
		if got := mustParse(t, serialized, s.source().Imports...); !bytes.Equal(got.Form(), s.parse(t).Form()) {
			t.Fatalf("%v became\n%s", s.source(), got.Text())
		}
	})
}
