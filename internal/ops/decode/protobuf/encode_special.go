package protobuf

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/ops/decode/jsonin"
)

// decimalPrecision is the field number of the precision in confluent.type.Decimal.
const decimalPrecision = 2

func set(m protoreflect.Message, number protoreflect.FieldNumber, value any) {
	m.Set(m.Descriptor().Fields().ByNumber(number), protoreflect.ValueOf(value))
}

func setDecimal(m protoreflect.Message, v *jsonin.Value) error {
	d, err := v.Decimal()
	if err != nil {
		return err
	}
	set(m, decimalValue, jsonin.TwosComplement(d.Unscaled, 0))
	set(m, decimalScale, d.Scale)
	if field := m.Descriptor().Fields().ByNumber(decimalPrecision); field != nil && field.Kind() == protoreflect.Uint32Kind {
		set(m, decimalPrecision, uint32(len(strings.TrimPrefix(d.Unscaled.String(), "-"))))
	}
	return nil
}

// wellKnown fills a type such as Timestamp from its standard JSON form, or from an object with its raw fields.
func (e encoder) wellKnown(m protoreflect.Message, v *jsonin.Value) error {
	if protojson.Unmarshal(v.JSON, m.Interface()) == nil {
		return nil
	}
	if proto.Reset(m.Interface()); v.Kind == jsonin.Object {
		return e.fields(m, v, v.Members)
	}
	if m.Descriptor().Name() == "Timestamp" {
		return v.ExpectedTimestamp()
	}
	return v.Expected("the JSON form of " + string(m.Descriptor().FullName()))
}

// any fills a google.protobuf.Any. If the schema lacks the embedded type, "value" holds the message in base64.
func (e encoder) any(m protoreflect.Message, v *jsonin.Value) error {
	url := v.Get("@type")
	if v.Kind == jsonin.Object && len(v.Members) == 0 {
		return nil
	}
	if url == nil || url.Kind != jsonin.String {
		return v.Expected(`an object with the string "@type"`)
	}
	if e.anyDepth++; e.anyDepth > anyDepthMax {
		return v.Errorf("it is nested in more than %d levels of Any", anyDepthMax)
	}
	data, err := e.embedded(v, url)
	if err == nil {
		set(m, anyURL, url.Text)
		set(m, anyValue, data)
	}
	return err
}

// embedded returns the encoding of the message in the Any v, whose member "@type" is `url`.
func (e encoder) embedded(v, url *jsonin.Value) ([]byte, error) {
	value := v.Get("value")
	hasOnlyValue := value != nil && len(v.Members) == 2
	of, err := e.types.FindMessageByURL(url.Text)
	switch {
	case err != nil && hasOnlyValue:
		return value.Base64()
	case err != nil:
		return nil, url.Errorf(`the schema has no such type, so the message must be given in base64, as "value"`)
	}
	inner := of.New()
	switch {
	case formOf(of.Descriptor()) == objectForm:
		err = e.fields(inner, v, slices.DeleteFunc(slices.Clone(v.Members), func(m *jsonin.Value) bool { return m == url }))
	case hasOnlyValue:
		err = e.message(inner, value)
	default:
		err = v.Expected(`an object with "@type" and "value"`)
	}
	if err != nil {
		return nil, err
	}
	return marshalOptions.Marshal(inner.Interface())
}

// setUnknown adds a field that the schema lacks. The member's name must be a field number, as printer.unknown
// writes it.
func (e encoder) setUnknown(m protoreflect.Message, v *jsonin.Value) error {
	parsed, err := strconv.ParseUint(v.Name, 10, 29)
	number := protowire.Number(parsed)
	if err != nil || !number.IsValid() {
		return v.Errorf("the message %s has no such field", m.Descriptor().FullName())
	}
	if field := (printer{types: e.types}).fieldOf(m.Descriptor(), number); field != nil {
		return v.Errorf("the schema has a field with this number; use its name, %s", field.TextName())
	}
	values, data := []*jsonin.Value{v}, []byte(m.GetUnknown())
	if v.Kind == jsonin.Array {
		values = v.Members
	}
	for _, value := range values {
		if data, err = appendUnknown(data, number, value); err != nil {
			return err
		}
	}
	m.SetUnknown(data)
	return nil
}

var fixedPattern = regexp.MustCompile(`^0x([0-9a-f]{8}){1,2}$`)

// appendUnknown is the inverse of printer.unknownValue.
func appendUnknown(to []byte, number protowire.Number, v *jsonin.Value) ([]byte, error) {
	switch {
	case v.Kind == jsonin.Number || len(v.Members) == 1 && v.Members[0].Name == "varint":
		n, err := cmp.Or(v.Get("varint"), v).Integer(64, false)
		if err != nil {
			return nil, err
		}
		return protowire.AppendVarint(protowire.AppendTag(to, number, protowire.VarintType), n.Uint64()), nil
	case fixedPattern.MatchString(v.Text):
		n, err := strconv.ParseUint(v.Text, 0, 64)
		if len(v.Text) == len("0x00000000") {
			return protowire.AppendFixed32(protowire.AppendTag(to, number, protowire.Fixed32Type), uint32(n)), err
		}
		return protowire.AppendFixed64(protowire.AppendTag(to, number, protowire.Fixed64Type), n), err
	case v.Kind == jsonin.String:
		return protowire.AppendString(protowire.AppendTag(to, number, protowire.BytesType), v.Text), nil
	case len(v.Members) == 1 && v.Members[0].Name == "base64":
		b, err := v.Members[0].Base64()
		return protowire.AppendBytes(protowire.AppendTag(to, number, protowire.BytesType), b), err
	}
	return nil, v.Expected(`a number, a string or {"base64": "..."} for a field that the schema lacks`)
}
