package avro

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/avsc"
)

var errShort = errors.New("the bytes end in the middle of a value")

// Decode writes data to w as JSON. It fails the writer unless data is exactly one value of the schema.
func (s *Schema) Decode(w *jsonout.Writer, data []byte) {
	r := newReader(w, data)
	r.value(s.root)
	r.end()
}

// DecodePayload is like Decode, for the payload that Confluent's serializers write after a schema id. Those
// serializers omit the length of a top-level bytes value, and a .NET serializer pads the value with trailing zeros.
func (s *Schema) DecodePayload(w *jsonout.Writer, data []byte) {
	if s.root.kind == avsc.Bytes {
		s.root.logical.writeBytes(w, data)
		return
	}
	r := newReader(w, data)
	r.value(s.root)
	if len(bytes.TrimLeft(r.rest, "\x00")) > 0 {
		r.end()
	}
}

// reader decodes one Avro value from the bytes in `rest` and writes the value as JSON to `w`. The methods return no
// errors: a read that fails reports the error through w.Fail and returns a zero value.
type reader struct {
	w         *jsonout.Writer
	rest      []byte
	stepsLeft int // stepsLeft limits the work of checking whether a union's branch needs its name.
}

func newReader(w *jsonout.Writer, data []byte) reader {
	return reader{w: w, rest: data, stepsLeft: checkStepsMin + checkStepsPerByte*len(data)}
}

func (r *reader) value(n *node) {
	if n.kind == avsc.Union {
		r.union(n)
		return
	}
	if !r.w.Item() {
		return
	}
	switch n.kind {
	case avsc.Null:
		r.w.Raw("null")
	case avsc.Boolean:
		r.boolean()
	case avsc.Int:
		n.logical.writeNumber(r.w, r.int(), r.w.Int)
	case avsc.Long:
		n.logical.writeNumber(r.w, r.long(), r.w.Long)
	case avsc.Float:
		if b := r.take(4); len(b) == 4 {
			r.w.Float(float64(math.Float32frombits(binary.LittleEndian.Uint32(b))), 32)
		}
	case avsc.Double:
		if b := r.take(8); len(b) == 8 {
			r.w.Float(math.Float64frombits(binary.LittleEndian.Uint64(b)), 64)
		}
	case avsc.String:
		r.w.String(r.take(r.long()))
	case avsc.Bytes:
		n.logical.writeBytes(r.w, r.take(r.long()))
	case avsc.Fixed:
		n.logical.writeBytes(r.w, r.take(int64(n.size)))
	case avsc.Enum:
		if i, ok := r.choice(len(n.labels), "an enum has no symbol"); ok {
			r.w.Raw(n.labels[i])
		}
	case avsc.Array:
		r.w.Open('[')
		r.blocks(n)
		r.w.Close(']')
	case avsc.Map:
		r.w.Open('{')
		r.blocks(n)
		r.w.Close('}')
	case avsc.Record:
		r.record(n)
	}
}

func (r *reader) record(n *node) {
	r.w.Open('{')
	for i := 0; i < len(n.children) && !r.w.Failed(); i++ {
		r.w.Next()
		r.w.Raw(n.labels[i])
		r.value(n.children[i])
	}
	r.w.Close('}')
}

// blocks reads the items of an array or map, which Avro encodes as a series of blocks.
func (r *reader) blocks(n *node) {
	for count := r.count(); count > 0; count = r.count() {
		for ; count > 0; count-- {
			r.w.Next()
			if n.kind == avsc.Map {
				r.w.String(r.take(r.long()))
				r.w.Raw(":")
			}
			r.value(n.children[0])
			if r.w.Failed() {
				return
			}
		}
	}
}

// count reads the number of items in a block. A negative count is followed by the block's size in bytes, which is
// not needed here.
func (r *reader) count() uint64 {
	count := r.long()
	if count >= 0 {
		return uint64(count)
	}
	r.long()
	return -uint64(count)
}

func (r *reader) boolean() {
	switch b := r.take(1); {
	case len(b) == 0:
	case b[0] > 1:
		r.w.Fail(fmt.Errorf("a boolean is %d", b[0]))
	default:
		r.w.Bool(b[0] == 1)
	}
}

func (r *reader) choice(of int, missing string) (int64, bool) {
	i := r.long()
	if i < 0 || i >= int64(of) {
		r.w.Fail(fmt.Errorf("%s %d", missing, i))
	}
	return i, !r.w.Failed()
}

func (r *reader) int() int64 {
	n := r.long()
	if n != int64(int32(n)) {
		r.w.Fail(fmt.Errorf("%d is too large for an int", n))
		return 0
	}
	return n
}

func (r *reader) long() int64 {
	n, size := binary.Varint(r.rest)
	switch {
	case size == 0:
		r.w.Fail(errShort)
	case size < 0:
		r.w.Fail(errors.New("a number has more than 64 bits"))
	default:
		r.rest = r.rest[size:]
	}
	return n
}

func (r *reader) take(n int64) []byte {
	if n < 0 || n > int64(len(r.rest)) {
		r.w.Fail(fmt.Errorf("a value claims %s, and %d are left", units.Plural(n, "byte"), len(r.rest)))
		return nil
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) end() {
	if len(r.rest) > 0 {
		r.w.Fail(fmt.Errorf("%s left behind the value", units.PluralAs(len(r.rest), "byte is", "bytes are")))
	}
}
