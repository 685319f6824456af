package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/avsc"
)

// Encoding one value may take stepsMin steps, plus stepsPerByte for each byte of its JSON. Without a limit, trying
// the branches of nested unions could take exponential time.
const stepsMin, stepsPerByte = 1_000_000, 4

// AppendPayload appends the Avro encoding of v, as Confluent's serializers write it after a schema id. It is the
// inverse of DecodePayload. Any error is a *jsonin.Error.
func (s *Schema) AppendPayload(to []byte, v *jsonin.Value) ([]byte, error) {
	e := encoder{out: to, stepsLeft: stepsMin + stepsPerByte*len(v.JSON)}
	err := e.value(s.root, v)
	switch {
	case e.isOverLimit():
		return nil, v.Errorf("encoding it takes too many steps, or more than %d bytes", jsonout.Highest.Bytes)
	case err != nil:
		return nil, err
	case s.root.kind == avsc.Bytes: // Those serializers omit the length of a top-level bytes value.
		_, size := binary.Varint(e.out[len(to):])
		return slices.Delete(e.out, len(to), len(to)+size), nil
	}
	return e.out, nil
}

// encoder writes one JSON value in Avro's binary encoding.
type encoder struct {
	out       []byte
	stepsLeft int
	// isDefault is true inside a field's default. There, bytes are a string with one character for each byte, and
	// logical types have their underlying form.
	isDefault bool
	// isChoosing is true while a branch of a union is tried. Only then does `changes` count every value that would
	// not be decoded to the JSON that it came from.
	isChoosing bool
	changes    int
}

var errOverLimit = errors.New("over the limit")

func (e *encoder) isOverLimit() bool { return e.stepsLeft < 0 || len(e.out) > jsonout.Highest.Bytes }

func (e *encoder) long(n int64) { e.out = binary.AppendVarint(e.out, n) }

func (e *encoder) text(s string) {
	e.long(int64(len(s)))
	e.out = append(e.out, s...)
}

func (e *encoder) value(n *node, v *jsonin.Value) error {
	if e.stepsLeft -= 1 + len(v.Text)/64; e.isOverLimit() {
		return errOverLimit
	}
	switch n.kind {
	case avsc.Union:
		return e.union(n, v)
	case avsc.Record:
		return e.record(n, v)
	case avsc.Array, avsc.Map:
		return e.collection(n, v)
	}
	start := len(e.out)
	err := e.scalar(n, v)
	if err == nil && e.isChoosing && !e.isDefault && !decodesTo(n, e.out[start:], v) {
		e.changes++
	}
	return err
}

// decodesTo reports whether the encoding of a scalar is decoded to the value v.
func decodesTo(n *node, data []byte, v *jsonin.Value) bool {
	r := reader{w: jsonout.New(nil, jsonout.Limits{}), rest: data} // The writer reads no clock for a single item.
	r.value(n)
	text, err := r.w.Finish()
	if v.Kind == jsonin.String {
		return err == nil && string(text) == jsonout.Quote(v.Text)
	}
	if v.Kind == jsonin.Number { // Tools respell numbers, so only the value counts.
		got, notNumber := strconv.ParseFloat(string(text), 64)
		want, _ := strconv.ParseFloat(v.Text, 64)
		return err == nil && notNumber == nil && math.Float64bits(got) == math.Float64bits(want)
	}
	return err == nil && string(text) == string(v.JSON)
}

func (e *encoder) scalar(n *node, v *jsonin.Value) error {
	switch n.kind {
	case avsc.Null:
		if v.Kind != jsonin.Null {
			return v.Expected("null")
		}
	case avsc.Boolean:
		if v.Kind != jsonin.Bool {
			return v.Expected("true or false")
		}
		e.out = append(e.out, 0)
		if v.Text == "true" {
			e.out[len(e.out)-1] = 1
		}
	case avsc.Int, avsc.Long:
		number, err := n.parseInteger(v, e.isDefault)
		e.long(number)
		return err
	case avsc.Float:
		f, err := v.Float(32)
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(f)))
		return err
	case avsc.Double:
		f, err := v.Float(64)
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(f))
		return err
	case avsc.String:
		if v.Kind != jsonin.String {
			return v.Expected("a string")
		}
		if n.source.Property("logicalType") == "uuid" && !e.isDefault && !uuidPattern.MatchString(v.Text) {
			return v.Expected("a UUID")
		}
		e.text(v.Text)
	case avsc.Enum:
		at, ok := n.source.Position(v.Text)
		if !ok || v.Kind != jsonin.String {
			return v.Expected(fmt.Sprintf("one of the symbols %.200s", strings.Join(n.labels[:min(len(n.labels), 40)], ", ")))
		}
		e.long(int64(at))
	default:
		return e.bytes(n, v)
	}
	return nil
}

func (e *encoder) bytes(n *node, v *jsonin.Value) error {
	parse := n.parseBytes
	if e.isDefault {
		parse = parseDefaultBytes
	}
	b, err := parse(v)
	switch {
	case err != nil:
		return err
	case n.kind == avsc.Bytes:
		e.long(int64(len(b)))
	case len(b) != n.size:
		return v.Errorf("expected %s, but found %d", units.Plural(n.size, "byte"), len(b))
	}
	e.out = append(e.out, b...)
	return nil
}

func (e *encoder) collection(n *node, v *jsonin.Value) error {
	switch {
	case n.kind == avsc.Array && v.Kind != jsonin.Array:
		return v.Expected("an array")
	case n.kind == avsc.Map && v.Kind != jsonin.Object:
		return v.Expected("an object")
	case len(v.Members) > 0:
		e.long(int64(len(v.Members)))
	}
	for _, m := range v.Members {
		if n.kind == avsc.Map {
			e.text(m.Name)
		}
		if err := e.value(n.children[0], m); err != nil {
			return err
		}
	}
	e.long(0)
	return nil
}

func (e *encoder) record(n *node, v *jsonin.Value) error {
	if v.Kind != jsonin.Object {
		return v.Expected("an object")
	}
	e.stepsLeft -= (len(n.children) + len(v.Members)) / 8
	given := make([]*jsonin.Value, len(n.children))
	for _, m := range v.Members {
		switch at, ok := n.source.Position(m.Name); {
		case !ok && e.isDefault:
		case !ok:
			return m.Errorf("the record %s has no such field", n.source.Name())
		case given[at] != nil:
			return m.Errorf("it is given twice")
		default:
			given[at] = m
		}
	}
	for at, m := range given {
		var err error
		if m != nil {
			err = e.value(n.children[at], m)
		} else {
			err = e.fillIn(n.source.Fields[at], n.children[at], v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// fillIn writes the default of a field that the object v lacks.
func (e *encoder) fillIn(f *avsc.Field, n *node, v *jsonin.Value) error {
	text := f.DefaultJSON()
	if text == nil {
		return v.Missing(f.Name, "the schema has no valid default for it")
	}
	e.stepsLeft -= len(text) / 8
	wasDefault := e.isDefault
	e.isDefault = true
	e.changes++
	value, err := jsonin.Parse(text)
	if err == nil {
		err = e.value(n, value)
	}
	if e.isDefault = wasDefault; err != nil {
		return v.Missing(f.Name, fmt.Sprintf("its default cannot be used: %v", err))
	}
	return nil
}
