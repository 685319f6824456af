package avro

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"time"

	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/protocol/avsc"
)

// logicalType is an Avro logical type, such as a date or a decimal. The zero value means that the type has no
// logical type.
type logicalType struct {
	meaning   logicalKind
	perSecond int64  // perSecond is the number of time units in a second.
	layout    string // layout is the format for a date or time.
	scale     int    // scale is the scale of a decimal.
}

type logicalKind uint8

const (
	plain logicalKind = iota
	date
	timeOfDay
	timestamp
	decimal
	bigDecimal
	uuid
	duration
)

var logicals = map[string]logicalType{
	"date":                   {meaning: date, layout: time.DateOnly},
	"time-millis":            {meaning: timeOfDay, perSecond: 1e3, layout: "15:04:05.000"},
	"time-micros":            {meaning: timeOfDay, perSecond: 1e6, layout: "15:04:05.000000"},
	"timestamp-millis":       {meaning: timestamp, perSecond: 1e3, layout: time.RFC3339Nano},
	"timestamp-micros":       {meaning: timestamp, perSecond: 1e6, layout: time.RFC3339Nano},
	"timestamp-nanos":        {meaning: timestamp, perSecond: 1e9, layout: time.RFC3339Nano},
	"local-timestamp-millis": {meaning: timestamp, perSecond: 1e3, layout: localLayout},
	"local-timestamp-micros": {meaning: timestamp, perSecond: 1e6, layout: localLayout},
	"local-timestamp-nanos":  {meaning: timestamp, perSecond: 1e9, layout: localLayout},
	"decimal":                {meaning: decimal},
	"big-decimal":            {meaning: bigDecimal},
	"uuid":                   {meaning: uuid},
	"duration":               {meaning: duration},
}

const (
	localLayout   = "2006-01-02T15:04:05.999999999"
	secondsPerDay = 24 * 60 * 60
	// firstSecond and lastSecond bound the years 1 to 9999, in Unix seconds. A time outside that range is written
	// as a number, because it is usually a sentinel such as the maximum long.
	firstSecond, lastSecond = -62135596800, 253402300799
)

// logicalOf returns the logical type of t. It ignores a logical type that is invalid for the underlying type, as
// the Avro specification requires.
func logicalOf(t *avsc.Type) logicalType {
	name, _ := t.Property("logicalType").(string)
	l, suits := logicals[name], false
	switch {
	case l.meaning == date || name == "time-millis":
		suits = t.Kind == avsc.Int
	case l.meaning == timeOfDay || l.meaning == timestamp:
		suits = t.Kind == avsc.Long
	case l.meaning == uuid || l.meaning == duration:
		suits = t.Kind == avsc.Fixed
	case l.meaning == bigDecimal:
		suits = t.Kind == avsc.Bytes
	case l.meaning == decimal:
		l.scale, suits = decimalScale(t)
	}
	if !suits {
		return logicalType{}
	}
	return l
}

func decimalScale(t *avsc.Type) (int, bool) {
	precision, scale := wholeNumber(t.Property("precision")), wholeNumber(t.Property("scale"))
	fits := t.Kind == avsc.Bytes || t.Kind == avsc.Fixed && float64(precision) <= (8*float64(t.Size)-1)*math.Log10(2)
	return scale, precision >= 1 && scale >= 0 && scale <= precision && fits
}

// wholeNumber returns a schema property as a non-negative integer. It returns 0 if the property is missing and -1
// if it is invalid.
func wholeNumber(property any) int {
	if property == nil {
		return 0
	}
	text, _ := property.(json.Number)
	n, err := text.Float64()
	if err != nil || n < 0 || n > math.MaxInt32 || n != math.Trunc(n) {
		return -1
	}
	return int(n)
}

// writeNumber writes an Avro int or long, formatted as a date or time if the logical type says so.
func (l *logicalType) writeNumber(w *jsonout.Writer, n int64, writePlain func(int64)) {
	var seconds, nanos int64
	readable := false
	switch l.meaning {
	case date:
		seconds, readable = n*secondsPerDay, true
	case timeOfDay, timestamp:
		seconds, nanos = n/l.perSecond, n%l.perSecond*(1e9/l.perSecond)
		readable = l.meaning == timestamp || n >= 0 && seconds < secondsPerDay
	}
	if !readable || seconds < firstSecond || seconds > lastSecond {
		writePlain(n)
		return
	}
	w.Time(time.Unix(seconds, nanos).UTC(), l.layout)
}

// writeBytes writes an Avro bytes or fixed value according to its logical type, or as base64 if it has none.
func (l *logicalType) writeBytes(w *jsonout.Writer, b []byte) {
	switch {
	case l.meaning == decimal:
		w.Decimal(b, l.scale)
	case l.meaning == bigDecimal:
		inner := reader{w: w, rest: b}
		unscaled := inner.take(inner.long())
		w.Decimal(unscaled, int(inner.int()))
		inner.end()
	case l.meaning == uuid && len(b) == 16:
		w.Raw(fmt.Sprintf(`"%x-%x-%x-%x-%x"`, b[:4], b[4:6], b[6:8], b[8:10], b[10:]))
	case l.meaning == duration && len(b) == 12:
		part := binary.LittleEndian.Uint32
		w.Raw(fmt.Sprintf(`{"months":%d,"days":%d,"milliseconds":%d}`, part(b), part(b[4:]), part(b[8:])))
	default:
		w.Base64(b)
	}
}
