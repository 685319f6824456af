package failback

import (
	"math"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/schema"
)

// Limits holds the configs of a source topic that affect failed-back records. A limit that the topic does not have
// is math.MaxInt64.
type Limits struct {
	BatchBytes                  int64
	RetentionMs, RetentionBytes int64
	BeforeMs, AfterMs           int64
	IsCompacted, IsRestamping   bool
	Codec                       *record.Codec // nil if the topic keeps the producer's compression
	Validation                  schema.Validation
}

// LimitsOf parses the effective configs of a source topic. It fails instead of assuming defaults if cleanup.policy,
// retention.ms or max.message.bytes is missing.
func LimitsOf(settings map[string]string) (l Limits, err *mirrorsource.Error) {
	for _, key := range []string{"cleanup.policy", "retention.ms", "max.message.bytes"} {
		if _, told := settings[key]; !told {
			return l, mirrorsource.Errorf(mirrorsource.Forbidden, "the source does not tell its %s; that needs DESCRIBE_CONFIGS", key)
		}
	}
	bound := func(key string) int64 {
		text, told := settings[key]
		n, unread := strconv.ParseInt(text, 10, 64)
		if told && unread != nil {
			err = mirrorsource.Errorf(Unfit, "%s at the source is %.40q, which is no number", key, text)
		}
		if !told || n < 0 {
			return math.MaxInt64
		}
		return n
	}
	l = Limits{BatchBytes: min(bound("max.message.bytes"), bound("segment.bytes")), RetentionMs: math.MaxInt64,
		RetentionBytes: math.MaxInt64, IsCompacted: strings.Contains(settings["cleanup.policy"], "compact"),
		IsRestamping: settings["message.timestamp.type"] == "LogAppendTime", Validation: config.SchemaValidation(settings)}
	if strings.Contains(settings["cleanup.policy"], "delete") {
		l.RetentionMs, l.RetentionBytes = bound("retention.ms"), bound("retention.bytes")
	}
	either := bound("message.timestamp.difference.max.ms")
	l.BeforeMs, l.AfterMs = min(either, bound("message.timestamp.before.max.ms")), min(either, bound("message.timestamp.after.max.ms"))
	for codec := record.None; codec <= record.Zstd; codec++ {
		if name := settings["compression.type"]; name == codec.String() || name == "uncompressed" && codec == record.None {
			l.Codec = new(codec)
		}
	}
	return l, err
}

// RecordStats summarizes the committed records that were written to a partition after the promotion.
type RecordStats struct {
	Records, Present int64 // Present counts the records that the source already has
	Bytes            int64
	// oldest is taken over all records. The other extremes cover only the records that the source lacks.
	oldest, oldestDue, newestDue, largest, keyless, withoutID extreme
}

// extreme tracks the offset of the record with the highest or lowest value of some property.
type extreme struct {
	isSet bool
	at    kafka.Offset
	value int64
}

func (e *extreme) raise(at kafka.Offset, value int64) {
	if !e.isSet || value > e.value {
		*e = extreme{true, at, value}
	}
}

func (e *extreme) lower(at kafka.Offset, value int64) {
	if !e.isSet || value < e.value {
		*e = extreme{true, at, value}
	}
}

func (t *RecordStats) add(x Record, l Limits) error {
	t.Records, t.Bytes = t.Records+1, t.Bytes+int64(x.Bytes)
	hasTime := x.Timestamp != kafka.NoTimestamp
	if hasTime {
		t.oldest.lower(x.Offset, int64(x.Timestamp))
	}
	if x.IsPresent {
		t.Present++
		return nil
	}
	if hasTime {
		t.oldestDue.lower(x.Offset, int64(x.Timestamp))
		t.newestDue.raise(x.Offset, int64(x.Timestamp))
	}
	if x.Key == nil {
		t.keyless.lower(x.Offset, 0)
	}
	if l.lacksSchemaID(x) {
		t.withoutID.lower(x.Offset, 0)
	}
	size, err := l.sizeAlone(x)
	t.largest.raise(x.Offset, size)
	return err
}

// lacksSchemaID reports whether a part of the record that the source validates has no schema id. It does not check whether an
// id belongs to a subject that fits the topic.
func (l Limits) lacksSchemaID(x Record) bool {
	if !l.Validation.IsOn() {
		return false
	}
	var headers schema.IDHeaders
	for _, h := range x.Headers {
		headers.Add(string(h.Key), h.Value)
	}
	lacks := func(strategy schema.Strategy, data, header []byte) bool {
		_, found, _ := schema.FrameOf(data, header) // A malformed header has no id.
		return strategy != "" && data != nil && !found
	}
	return lacks(l.Validation.Key, x.Key, headers.Key) || lacks(l.Validation.Value, x.Value, headers.Value)
}

// readMargin is the minimum time for which the source must retain the oldest failed-back record, so that consumers
// can read it. The margin is capped at a tenth of retention.ms.
const readMargin = time.Hour

// Check returns the reasons why the source would reject, change or soon delete some of the records that t
// summarizes.
func (l Limits) Check(t RecordStats, now kafka.Timestamp) (list []*mirrorsource.Error) {
	refuse := func(cause mirrorsource.Cause, format string, args ...any) {
		list = append(list, mirrorsource.Errorf(cause, format, args...))
	}
	if age := int64(now) - t.oldest.value; t.oldest.isSet && l.RetentionMs != math.MaxInt64 &&
		age > l.RetentionMs-min(l.RetentionMs/10, readMargin.Milliseconds()) {
		refuse(Expires, "offset %d is %s old, and retention.ms at the source is %d", t.oldest.at, units.Millis(age), l.RetentionMs)
	}
	if t.Bytes > l.RetentionBytes {
		refuse(Expires, "the records have %d bytes, and retention.bytes at the source is %d", t.Bytes, l.RetentionBytes)
	}
	if t.Records == t.Present {
		return list
	}
	if l.IsRestamping {
		refuse(Unfit, "the source would replace the timestamps; set message.timestamp.type=CreateTime there until the records are back")
	}
	if age := int64(now) - t.oldestDue.value; t.oldestDue.isSet && age > l.BeforeMs {
		refuse(Unfit, "offset %d is %s old; raise message.timestamp.before.max.ms at the source", t.oldestDue.at, units.Millis(age))
	}
	if lead := t.newestDue.value - int64(now); t.newestDue.isSet && lead > l.AfterMs {
		refuse(Unfit, "offset %d is %s in the future; raise message.timestamp.after.max.ms at the source",
			t.newestDue.at, units.Millis(lead))
	}
	if t.largest.value > l.BatchBytes {
		refuse(Unfit, "offset %d needs a batch of %d bytes; raise max.message.bytes at the source, and segment.bytes if that is lower",
			t.largest.at, t.largest.value)
	}
	if l.IsCompacted && t.keyless.isSet {
		refuse(Unfit, "offset %d has no key; take compact out of cleanup.policy at the source", t.keyless.at)
	}
	if t.withoutID.isSet {
		refuse(Unfit, "offset %d has no schema id; turn off the topic's schema id validation at the source until the records are back",
			t.withoutID.at)
	}
	return list
}
