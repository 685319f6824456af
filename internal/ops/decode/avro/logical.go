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

// logical is what a number or some bytes stand for. The zero value is nothing more than they are.
type logical struct {
	meaning   meaning
	perSecond int64  // units of a time
	layout    string // of a time
	scale     int    // of a decimal
}

type meaning uint8

const (
	plain meaning = iota
	date
	timeOfDay
	timestamp
	decimal
	bigDecimal
	uuid
	duration
)

var logicals = map[string]logical{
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
	// The seconds of the years 1 to 9999. Outside of them a time stays a number: it is a marker such as the highest long.
	firstSecond, lastSecond = -62135596800, 253402300799
)

// logicalOf ignores a logical type that does not suit its type, as Avro's specification asks.
func logicalOf(t *avsc.Type) logical {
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
		return logical{}
	}
	return l
}

func decimalScale(t *avsc.Type) (int, bool) {
	precision, scale := wholeNumber(t.Property("precision")), wholeNumber(t.Property("scale"))
	fits := t.Kind == avsc.Bytes || t.Kind == avsc.Fixed && float64(precision) <= (8*float64(t.Size)-1)*math.Log10(2)
	return scale, precision >= 1 && scale >= 0 && scale <= precision && fits
}

// wholeNumber is 0 for a missing property, and -1 for one that is no count.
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

// writeNumber writes an int or a long.
func (l *logical) writeNumber(w *jsonout.Writer, n int64) {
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
		w.Int(n)
		return
	}
	w.Time(time.Unix(seconds, nanos).UTC(), l.layout)
}

// writeBytes writes bytes or a fixed.
func (l *logical) writeBytes(w *jsonout.Writer, b []byte) {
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
