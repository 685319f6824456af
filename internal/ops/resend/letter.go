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

// Cause is why a job has become a dead letter.
type Cause string

// The causes.
const (
	Rejected  Cause = "rejected"
	Exhausted Cause = "exhausted"
)

const headerPrefix = "__dlq.errors."

// causeOf has Kafka's texts.
var causeOf = map[string]Cause{"Offset rejected by client.": Rejected, "Offset delivery count exceeded the threshold.": Exhausted}

// Filter picks letters. The zero value picks all.
type Filter struct {
	Since, Until time.Time // when the letter was written; Until is exclusive
	Cause        Cause
	Topics       []string // of the jobs
}

func (f Filter) picks(l *letter) bool {
	at := time.UnixMilli(int64(l.written))
	return !at.Before(f.Since) && (f.Until.IsZero() || at.Before(f.Until)) &&
		(f.Cause == "" || f.Cause == l.cause) && (len(f.Topics) == 0 || slices.Contains(f.Topics, l.home.topic))
}

// fingerprint is the same for letters of the same origin with the same content. The origin alone would not do: a topic
// that is made anew has other jobs at the same offsets.
type fingerprint [16]byte

// place is a partition of a topic.
type place struct {
	topic     string
	partition int32
}

// letter is a record of a dead letter topic.
type letter struct {
	partition int32 // of the dead letter topic
	offset    int64
	written   kafka.Timestamp
	codec     record.Codec
	group     string
	cause     Cause
	home      place // of its job
	print     fingerprint
	job       record.Record // its key, value and own headers
}

// parseLetter reports false for a record that does not say where it is from.
func parseLetter(r record.Record) (l letter, isLetter bool) {
	l = letter{offset: int64(r.Offset), written: r.Timestamp, job: record.Record{Key: r.Key, Value: r.Value}}
	told := map[string]string{}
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
		name, isTold := strings.CutPrefix(h.Key, headerPrefix)
		if isTold {
			told[name] = string(h.Value)
		} else {
			l.job.Headers = append(l.job.Headers, h)
		}
		if !isTold || name != "delivery.count" && name != "message" { // the job may have failed in another way after a crash
			note([]byte(h.Key))
			note(h.Value)
		}
	}
	partition, err := strconv.ParseUint(told["partition"], 10, 31)
	l.group, l.cause, l.home = told["group"], causeOf[told["message"]], place{told["topic"], int32(partition)}
	l.print = fingerprint(sum.Sum(nil))
	return l, err == nil && l.group != "" && l.home.topic != "" && told["offset"] != ""
}

func (l *letter) hasBody() bool {
	return l.job.Key != nil || l.job.Value != nil || len(l.job.Headers) > 0
}

// size is the most that its job takes in a batch without compression.
func (l *letter) size() int {
	const recordOverhead, headerOverhead = 32, 10
	n := recordOverhead + len(l.job.Key) + len(l.job.Value)
	for _, h := range l.job.Headers {
		n += headerOverhead + len(h.Key) + len(h.Value)
	}
	return n
}

// detached does not keep the batch in memory that it was read from.
func (l *letter) detached() *letter {
	c := *l
	c.job = record.Record{Key: bytes.Clone(l.job.Key), Value: bytes.Clone(l.job.Value)}
	for _, h := range l.job.Headers {
		c.job.Headers = append(c.job.Headers, record.KeyValue{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return &c
}

// batchOf makes the jobs of letters. It compresses them only to get below the limit, and may fail to.
func batchOf(letters []*letter, by record.Producer, now time.Time, limit int) (batch []byte, err error) {
	for _, codec := range slices.Compact([]record.Codec{record.None, letters[0].codec, record.Zstd, record.Gzip}) {
		b := record.NewBuilder(record.Options{Producer: &by, Compression: record.Compression{Codec: codec}})
		for _, l := range letters {
			b.Append(kafka.Timestamp(now.UnixMilli()), l.job.Key, l.job.Value, l.job.Headers...)
		}
		if batch, err = b.Build(nil); err != nil || len(batch) <= limit {
			break
		}
	}
	return batch, err
}
