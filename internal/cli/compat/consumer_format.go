package compat

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordFormat formats records like Kafka's DefaultMessageFormatter.
type recordFormat struct {
	columns                   []column
	between, end              string
	betweenHeaders, null      string
	key, value, valueOfHeader deserializer
}

// column appends one field of a record, such as its key or offset, to an output line.
type column func(f *recordFormat, line []byte, r *kgo.Record) ([]byte, error)

// columns lists the fields that can be printed, in output order, each with the property that enables it.
var columns = []struct {
	property string
	column
}{
	{"print.timestamp", func(_ *recordFormat, line []byte, r *kgo.Record) ([]byte, error) {
		switch r.Attrs.TimestampType() {
		case 0:
			return fmt.Append(line, "CreateTime:", r.Timestamp.UnixMilli()), nil
		case 1:
			return fmt.Append(line, "LogAppendTime:", r.Timestamp.UnixMilli()), nil
		}
		return append(line, "NO_TIMESTAMP"...), nil
	}},
	{"print.partition", func(_ *recordFormat, line []byte, r *kgo.Record) ([]byte, error) {
		return fmt.Append(line, "Partition:", r.Partition), nil
	}},
	{"print.offset", func(_ *recordFormat, line []byte, r *kgo.Record) ([]byte, error) {
		return fmt.Append(line, "Offset:", r.Offset), nil
	}},
	{"print.delivery", func(_ *recordFormat, line []byte, _ *kgo.Record) ([]byte, error) {
		return append(line, "Delivery:NOT_PRESENT"...), nil // Only share groups have a delivery count.
	}},
	{"print.epoch", func(_ *recordFormat, line []byte, _ *kgo.Record) ([]byte, error) {
		return append(line, "Epoch:NOT_PRESENT"...), nil // Kafka's tool drops the leader epoch before it formats a record.
	}},
	{"print.headers", (*recordFormat).appendHeaders},
	{"print.key", func(f *recordFormat, line []byte, r *kgo.Record) ([]byte, error) {
		return f.appendBytes(line, r.Key, f.key)
	}},
	{"print.value", func(f *recordFormat, line []byte, r *kgo.Record) ([]byte, error) {
		return f.appendBytes(line, r.Value, f.value)
	}},
}

func newRecordFormat(p *properties) *recordFormat {
	f := &recordFormat{
		between: p.exact("key.separator", "\t"), end: p.exact("line.separator", "\n"),
		betweenHeaders: p.exact("headers.separator", ","), null: p.exact("null.literal", "null"),
		key: deserializerOf(p, "key.deserializer"), value: deserializerOf(p, "value.deserializer"),
		valueOfHeader: deserializerOf(p, "headers.deserializer"),
	}
	for _, c := range columns {
		if p.isTrue(c.property, c.property == "print.value") {
			f.columns = append(f.columns, c.column)
		}
	}
	return f
}

// appendRecord appends a formatted record to `text`. If the record cannot be deserialized, it returns `text`
// unchanged with the error.
func (f *recordFormat) appendRecord(text []byte, r *kgo.Record) ([]byte, error) {
	longer := text
	for i, column := range f.columns {
		var err error
		if longer, err = column(f, longer, r); err != nil {
			return text, fmt.Errorf("offset %d of %s-%d: %w", r.Offset, r.Topic, r.Partition, err)
		}
		if i < len(f.columns)-1 {
			longer = append(longer, f.between...)
		} else {
			longer = append(longer, f.end...)
		}
	}
	return longer, nil
}

func (f *recordFormat) appendHeaders(line []byte, r *kgo.Record) (_ []byte, err error) {
	if len(r.Headers) == 0 {
		return append(line, "NO_HEADERS"...), nil
	}
	for i, h := range r.Headers {
		if i > 0 {
			line = append(line, f.betweenHeaders...)
		}
		if line, err = f.appendBytes(append(line, h.Key+":"...), h.Value, f.valueOfHeader); err != nil {
			return nil, err
		}
	}
	return line, nil
}

func (f *recordFormat) appendBytes(line, data []byte, d deserializer) ([]byte, error) {
	switch {
	case data == nil:
		return append(line, f.null...), nil
	case d.show == nil:
		return append(line, data...), nil
	case len(data) != d.size:
		return nil, fmt.Errorf("the deserializer expects %d bytes, not %d", d.size, len(data))
	}
	return append(line, d.show(data)...), nil
}

// deserializer formats a number of a fixed size in bytes. The zero value prints the bytes unchanged.
type deserializer struct {
	size int
	show func([]byte) string
}

var deserializers = map[string]deserializer{
	"StringDeserializer":  {},
	"UUIDDeserializer":    {},
	"ShortDeserializer":   {2, func(b []byte) string { return fmt.Sprint(int16(binary.BigEndian.Uint16(b))) }},
	"IntegerDeserializer": {4, func(b []byte) string { return fmt.Sprint(int32(binary.BigEndian.Uint32(b))) }},
	"LongDeserializer":    {8, func(b []byte) string { return fmt.Sprint(int64(binary.BigEndian.Uint64(b))) }},
	"FloatDeserializer":   {4, func(b []byte) string { return javaFloat(float64(math.Float32frombits(binary.BigEndian.Uint32(b))), 32) }},
	"DoubleDeserializer":  {8, func(b []byte) string { return javaFloat(math.Float64frombits(binary.BigEndian.Uint64(b)), 64) }},
}

func deserializerOf(p *properties, key string) deserializer {
	d, ok := deserializers[className(cmp.Or(p.text(key, ""), "StringDeserializer"))]
	if !ok {
		p.refuse(key, "no class of Java can be loaded here; expected Kafka's deserializer for String, UUID, Short, Integer, Long, "+
			"Float or Double")
	}
	return d
}

// javaFloat formats a floating-point number as Java does: 1.0, 0.001, 1.0E7.
func javaFloat(x float64, bits int) string {
	withPoint := func(digits string) string {
		if strings.Contains(digits, ".") {
			return digits
		}
		return digits + ".0"
	}
	switch size := math.Abs(x); {
	case math.IsNaN(x):
		return "NaN"
	case math.IsInf(x, 1):
		return "Infinity"
	case math.IsInf(x, -1):
		return "-Infinity"
	case size == 0 || size >= 1e-3 && size < 1e7:
		return withPoint(strconv.FormatFloat(x, 'f', -1, bits))
	}
	digits, exponent, _ := strings.Cut(strconv.FormatFloat(x, 'e', -1, bits), "e")
	power, _ := strconv.Atoi(exponent)
	return fmt.Sprintf("%sE%d", withPoint(digits), power)
}
