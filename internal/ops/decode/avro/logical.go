package avro

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/twmb/avro"

	"holdfast/internal/ops/decode/jsonout"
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

func logicalOf(from *avro.SchemaNode) logical {
	if !from.OkLogicalType() {
		return logical{}
	}
	l := logicals[from.LogicalType]
	l.scale = from.Scale
	return l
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
