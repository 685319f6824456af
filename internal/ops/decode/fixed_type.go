package decode

import (
	"fmt"
	"math"
	"strings"

	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/ops/decode/protobuf"
	"holdfast/internal/platform/units"
)

// FixedType is a type that the user specifies for keys or values that do not identify their own schema. The zero
// value means that no type was specified.
type FixedType struct{ schema schema }

// AsMessage returns a FixedType that decodes all data as the Protobuf message m, skipping a schema id prefix if
// there is one.
func AsMessage(m protobuf.Message) FixedType { return FixedType{fixedMessage{m}} }

type fixedMessage struct{ protobuf.Message }

func (fixedMessage) format() Format { return Protobuf }

func (m fixedMessage) write(w *jsonout.Writer, f frame) string {
	if inner, hasID, _ := frameOf(f.payload, nil); hasID { // A Protobuf message never begins with a zero byte, so this is a schema id.
		writeIndexed(w, inner.payload, func(protobuf.Indexes) (protobuf.Message, error) { return m.Message, nil })
	} else {
		m.DecodeUnframed(w, f.payload)
	}
	return m.Name()
}

// number is the encoding of one of Kafka's number serializers: big-endian, with a fixed size.
type number struct {
	name  string
	size  int
	float bool
}

var numbers = []number{{"short", 2, false}, {"int", 4, false}, {"long", 8, false}, {"float", 4, true}, {"double", 8, true}}

// NumberTypes returns the type names that AsNumber accepts.
func NumberTypes() (names []string) {
	for _, n := range numbers {
		names = append(names, n.name)
	}
	return names
}

// AsNumber returns the FixedType with the given name, which decodes the output of Kafka's ShortSerializer,
// IntegerSerializer, LongSerializer, FloatSerializer or DoubleSerializer.
func AsNumber(name string) (FixedType, error) {
	for _, n := range numbers {
		if n.name == name {
			return FixedType{n}, nil
		}
	}
	return FixedType{}, fmt.Errorf("expected one of %s", strings.Join(NumberTypes(), ", "))
}

func (number) format() Format { return Number }

func (n number) write(w *jsonout.Writer, f frame) string {
	if len(f.payload) != n.size {
		w.Fail(fmt.Errorf("it has %s, and the type %s has %d", units.Plural(len(f.payload), "byte"), n.name, n.size))
		return ""
	}
	bits := int64(int8(f.payload[0]))
	for _, b := range f.payload[1:] {
		bits = bits<<8 | int64(b)
	}
	switch {
	case !n.float && n.size == 8:
		w.Long(bits)
	case !n.float:
		w.Int(bits)
	case n.size == 4:
		w.Float(float64(math.Float32frombits(uint32(bits))), 32)
	default:
		w.Float(math.Float64frombits(uint64(bits)), 64)
	}
	return ""
}
