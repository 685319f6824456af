package resend

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Cause is the reason why a record became a dead letter.
type Cause string

// A record becomes a dead letter because a consumer rejected it, or because it has exhausted its delivery attempts.
const (
	Rejected  Cause = "rejected"
	Exhausted Cause = "exhausted"
)

const headerPrefix = "__dlq.errors."

// causeOf maps the values of the dead letter header "message", which are Kafka's texts, to causes.
var causeOf = map[string]Cause{"Offset rejected by client.": Rejected, "Offset delivery count exceeded the threshold.": Exhausted}

// Filter selects the dead letters to resend. The zero value selects all.
type Filter struct {
	Since, Until time.Time // Since and Until limit the time at which the dead letter was written. Until is exclusive.
	Cause        Cause
	Topics       []string // Topics limits the original topics of the records.
}

func (f Filter) picks(l *deadLetter) bool {
	at := time.UnixMilli(int64(l.written))
	return !at.Before(f.Since) && (f.Until.IsZero() || at.Before(f.Until)) &&
		(f.Cause == "" || f.Cause == l.cause) && (len(f.Topics) == 0 || slices.Contains(f.Topics, l.origin.topic))
}

// fingerprint is a hash that is equal for dead letters with the same origin and the same content. The origin alone
// is not enough, because a recreated topic has different records at the same offsets.
type fingerprint [16]byte

// topicPartition identifies a partition by topic name and number.
type topicPartition struct {
	topic     string
	partition int32
}

// deadLetter is a parsed record of a dead letter topic.
type deadLetter struct {
	partition   int32 // partition is the partition of the dead letter topic.
	offset      int64
	written     kafka.Timestamp
	codec       record.Codec
	group       string
	cause       Cause
	origin      topicPartition // origin is the partition of the original record.
	job         jobHeaders
	fingerprint fingerprint
	original    record.Record // original holds the key, value and headers of the original record.
}

// jobHeaders holds what the headers of a dead letter say about the original record, apart from its partition.
type jobHeaders struct {
	offset  int64  // offset is -1 if the header is not a number.
	topicID string // topicID is empty in a dead letter that Apache Kafka wrote.
	// hasTimestamp is false in a dead letter from Apache Kafka or an earlier version of Holdfast, which also never set
	// isTransactional.
	timestamp                     kafka.Timestamp
	hasTimestamp, isTransactional bool
}

func parseJobHeaders(dlq map[string]string) jobHeaders {
	offset, err := strconv.ParseInt(dlq["offset"], 10, 64)
	if err != nil {
		offset = -1
	}
	at, err := strconv.ParseInt(dlq["timestamp"], 10, 64)
	return jobHeaders{offset: offset, topicID: dlq["topic.id"], timestamp: kafka.Timestamp(at), hasTimestamp: err == nil,
		isTransactional: dlq["transactional"] == "true"}
}

// parseDeadLetter parses a record of the dead letter topic. It returns false if the headers do not name the group
// and the original topic, partition and offset.
func parseDeadLetter(r record.Record) (l deadLetter, ok bool) {
	l = deadLetter{offset: int64(r.Offset), written: r.Timestamp, original: record.Record{Key: r.Key, Value: r.Value}}
	dlq := map[string]string{}
	sum := sha256.New()
	note := func(field []byte) {
		size := int64(len(field))
		if field == nil {
			size = -1
		}
		sum.Write(binary.AppendVarint(nil, size))
		sum.Write(field)
	}
	note(r.Key)
	note(r.Value)
	for _, h := range r.Headers {
		name, isDLQ := strings.CutPrefix(h.Key, headerPrefix)
		if isDLQ {
			dlq[name] = string(h.Value)
		} else {
			l.original.Headers = append(l.original.Headers, h)
		}
		// The fingerprint omits the delivery count and the cause. After a broker crash, the same record may get a
		// second dead letter in which they differ.
		if !isDLQ || name != "delivery.count" && name != "message" {
			note([]byte(h.Key))
			note(h.Value)
		}
	}
	partition, err := strconv.ParseUint(dlq["partition"], 10, 31)
	l.group, l.cause, l.origin = dlq["group"], causeOf[dlq["message"]], topicPartition{dlq["topic"], int32(partition)}
	l.job, l.fingerprint = parseJobHeaders(dlq), fingerprint(sum.Sum(nil))
	return l, err == nil && l.group != "" && l.origin.topic != "" && dlq["offset"] != ""
}

func (l *deadLetter) hasBody() bool {
	return l.original.Key != nil || l.original.Value != nil || len(l.original.Headers) > 0
}

// size returns an upper bound of the bytes that the original record takes in an uncompressed batch.
func (l *deadLetter) size() int {
	const recordOverhead, headerOverhead = 32, 10
	n := recordOverhead + len(l.original.Key) + len(l.original.Value)
	for _, h := range l.original.Headers {
		n += headerOverhead + len(h.Key) + len(h.Value)
	}
	return n
}

// clone returns a copy of the dead letter that does not keep the fetched batch in memory.
func (l *deadLetter) clone() *deadLetter {
	c := *l
	c.original = record.Record{Key: bytes.Clone(l.original.Key), Value: bytes.Clone(l.original.Value)}
	for _, h := range l.original.Headers {
		c.original.Headers = append(c.original.Headers, record.KeyValue{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return &c
}

// buildBatch builds a record batch from the original records of the dead letters. It compresses the batch only if
// it would exceed `limit` bytes, and the result may still exceed the limit.
func buildBatch(deadLetters []*deadLetter, by record.Producer, now time.Time, limit int) (batch []byte, err error) {
	for _, codec := range slices.Compact([]record.Codec{record.None, deadLetters[0].codec, record.Zstd, record.Gzip}) {
		b := record.NewBuilder(record.Options{Producer: &by, Compression: record.Compression{Codec: codec}})
		for _, l := range deadLetters {
			b.Append(kafka.Timestamp(now.UnixMilli()), l.original.Key, l.original.Value, l.original.Headers...)
		}
		if batch, err = b.Build(nil); err != nil || len(batch) <= limit {
			break
		}
	}
	return batch, err
}
