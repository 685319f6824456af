package encode_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// The generated records contain the string `typo` at any depth. Its correction has the same length, so the bytes that
// an edit must produce are known without an encoder.
const typo, correction = "ty-po", "fi-xd"

// randomType is the text of a type, with a function that returns the encoding of a random value.
type randomType struct {
	text  string
	value func() string
}

type generator struct {
	*rand.Rand
	names int
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

func (g *generator) oneOf(text string, values ...string) randomType {
	return randomType{text, func() string { return pick(g, values...) }}
}

func (g *generator) name() string {
	g.names++
	return fmt.Sprint("N", g.names)
}

func long(n int64) string      { return string(binary.AppendVarint(nil, n)) }
func avroText(s string) string { return long(int64(len(s))) + s }
func double(f float64) string {
	return string(binary.LittleEndian.AppendUint64(nil, math.Float64bits(f)))
}

const avroKinds, avroScalarKinds = 13, 10

func (g *generator) avroType(depth int) randomType {
	if depth <= 0 {
		return g.avroKind(g.IntN(avroScalarKinds), 0)
	}
	if g.IntN(2) == 0 {
		return g.avroKind(g.IntN(avroKinds), depth)
	}
	var branches []randomType
	for _, kind := range g.Perm(avroKinds)[:1+g.IntN(5)] {
		branches = append(branches, g.avroKind(kind, depth))
	}
	for range g.IntN(3) {
		branches = append(branches, g.avroRecord(g.avroKind(2+g.IntN(2), 0)))
	}
	var texts []string
	for _, b := range branches {
		texts = append(texts, b.text)
	}
	return randomType{"[" + strings.Join(texts, ",") + "]", func() string {
		at := g.IntN(len(branches))
		return long(int64(at)) + branches[at].value()
	}}
}

func (g *generator) avroKind(kind, depth int) randomType {
	if kind < avroScalarKinds {
		return []randomType{
			g.oneOf(`"null"`, ""),
			g.oneOf(`"boolean"`, "\x00", "\x01"),
			g.oneOf(pick(g, `"int"`, `{"type":"int","logicalType":"date"}`), long(0), long(7), long(math.MaxInt32)),
			g.oneOf(pick(g, `"long"`, `{"type":"long","logicalType":"timestamp-millis"}`),
				long(7), long(g.Int64()), long(1e18), long(math.MinInt64)),
			g.oneOf(`"float"`, "\x00\x00\x00\x00", "\xcd\xcc\xcc\x3d", "\x00\x00\x80\x7f"),
			g.oneOf(`"double"`, double(7), double(0.1), double(1e20), double(g.NormFloat64()), double(math.Copysign(0, -1)),
				"\x00\x00\x00\x00\x00\x00\xf8\x7f"),
			g.oneOf(`"string"`, avroText(typo), avroText("7"), avroText("A"), avroText("Bw=="), avroText("1970-01-01"), avroText("NaN")),
			g.oneOf(pick(g, `"bytes"`, `{"type":"bytes","logicalType":"decimal","precision":9}`), avroText("\x07")),
			g.oneOf(`{"type":"enum","name":"`+g.name()+`","symbols":["A","B"]}`, long(0), long(1)),
			g.oneOf(`{"type":"fixed","name":"`+g.name()+`","size":1}`, "\x07"),
		}[kind]
	}
	item := g.avroType(depth - 1)
	return []randomType{
		{`{"type":"array","items":` + item.text + `}`, func() string { return long(2) + item.value() + item.value() + long(0) }},
		{`{"type":"map","values":` + item.text + `}`, func() string {
			return long(1) + avroText(pick(g, "f0", "int", "string", "map", "null")) + item.value() + long(0)
		}},
		g.avroRecord(item),
	}[kind-avroScalarKinds]
}

func (g *generator) avroRecord(fields ...randomType) randomType {
	var texts []string
	for at, f := range fields {
		texts = append(texts, fmt.Sprintf(`{"name":"f%d","type":%s}`, at, f.text))
	}
	return randomType{`{"type":"record","name":"` + g.name() + `","fields":[` + strings.Join(texts, ",") + `]}`, concatenated(fields)}
}

func concatenated(fields []randomType) func() string {
	return func() (data string) {
		for _, f := range fields {
			data += f.value()
		}
		return data
	}
}

func (g *generator) avro() randomType {
	return g.avroRecord(g.avroType(3), g.oneOf(`"string"`, avroText(typo)), g.avroType(2))
}

func varint(n uint64) string { return string(protowire.AppendVarint(nil, n)) }
func tag(number int, wire protowire.Type) string {
	return varint(protowire.EncodeTag(protowire.Number(number), wire))
}
func delimited(number int, s string) string {
	return tag(number, protowire.BytesType) + varint(uint64(len(s))) + s
}

func (g *generator) protobufField(scope string, number, depth int) randomType {
	name, integer := fmt.Sprintf(" f%d = %d;", number, number), tag(number, protowire.VarintType)
	if depth == 0 || g.IntN(2) == 0 {
		return pick(g,
			g.oneOf(pick(g, "int64", "uint64", "sint64")+name, "", integer+varint(g.Uint64())),
			g.oneOf("optional bool"+name, "", integer+"\x00", integer+"\x01"),
			g.oneOf("double"+name, "", tag(number, protowire.Fixed64Type)+double(1e20*g.NormFloat64())),
			g.oneOf("google.protobuf.Timestamp"+name, "", delimited(number, ""), delimited(number, "\x08\x01\x10\x01")),
			// The first decimal has the precision 9, and the second has none.
			g.oneOf("confluent.type.Decimal"+name, delimited(number, "\x0a\x01\x07\x10\x09\x18\x02"), delimited(number, "\x0a\x01\x07")))
	}
	inner := g.name()
	m := g.protobufMessage(scope+".", inner, depth-1)
	pair := func(first string) func() string {
		return func() string { return delimited(number, delimited(1, first)+delimited(2, m.value())) }
	}
	return pick(g,
		randomType{m.text + inner + name, func() string { return delimited(number, m.value()) }},
		randomType{m.text + "repeated " + inner + name,
			func() string { return delimited(number, m.value()) + delimited(number, m.value()) }},
		randomType{m.text + "map<string," + inner + ">" + name, pair("k")},
		randomType{m.text + "google.protobuf.Any" + name, pair("example.com/" + scope + "." + inner)})
}

func (g *generator) protobufMessage(scope, name string, depth int) randomType {
	unknown := g.oneOf("", "", "", delimited(9, "0x00000001"), tag(9, protowire.VarintType)+varint(g.Uint64()),
		tag(9, protowire.StartGroupType)+"\x08\x01"+tag(9, protowire.EndGroupType))
	fields := []randomType{g.oneOf("string f1 = 1;", delimited(1, typo), delimited(1, typo), delimited(1, "x")),
		g.protobufField(scope+name, 2, depth), g.protobufField(scope+name, 3, depth), unknown}
	return randomType{"message " + name + " {" + fields[0].text + fields[1].text + fields[2].text + "}", concatenated(fields)}
}

func (g *generator) protobuf() randomType {
	m := g.protobufMessage("", "Root", 2)
	m.text = `syntax = "proto3"; import "confluent/type/decimal.proto"; import "google/protobuf/any.proto";
		import "google/protobuf/timestamp.proto"; message First {}` + m.text
	return m
}

func (g *generator) jsonType(depth int) randomType {
	if id := fmt.Sprint(g.Int64()); depth == 0 || g.IntN(3) == 0 {
		return pick(g,
			g.oneOf(`{"type":"integer"}`, "7", id),
			g.oneOf(`{"type":"number"}`, "1.0", "12.30", "1E3", "0.12345678901234567890123"),
			g.oneOf(`{"type":"string"}`, `"`+typo+`"`, `"`+id+`"`, `"\u00e9 \"`+id+`"`),
			g.oneOf(`{}`, "null", "true", "[]", id, `"`+id+`"`))
	}
	item := g.jsonType(depth - 1)
	return pick(g, jsonObject(item, g.jsonType(depth-1)),
		randomType{`{"type":"array","items":` + item.text + `}`, func() string { return "[" + item.value() + "," + item.value() + "]" }})
}

func jsonObject(b, a randomType) randomType {
	return randomType{`{"type":"object","properties":{"b":` + b.text + `,"a":` + a.text + `}}`,
		func() string { return `{"b":` + b.value() + `,"a":` + a.value() + `}` }}
}

func (g *generator) json() randomType { return jsonObject(g.jsonType(3), g.oneOf(`{}`, `"`+typo+`"`)) }
