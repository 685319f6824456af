package compact

import (
	"bytes"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Ledger records every write to one partition, in the order of sending. Each record carries its write number in a
// header, so that tombstones can be identified too.
type Ledger struct {
	mu     sync.Mutex
	writes []write
	latest map[int32]int32 // latest maps each key to the number of its latest write.
}

// write describes one record that was sent to the broker.
type write struct {
	offset int64 // offset is the acknowledged offset, or the constant `unacknowledged`.
	at     int64 // at is the record's timestamp in milliseconds.
	key    int32
	next   int32 // next is the number of the next write to the same key, or 0 if there is none.
	size   int32 // size is the length of the value, or 0 for a tombstone.
}

const unacknowledged = -1

// Send adds a write to the ledger, and returns the record to produce and the write's number. A size of 0 makes a
// tombstone.
func (l *Ledger) Send(key, size int32, at time.Time) (*kgo.Record, int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	number := int32(len(l.writes))
	if before, ok := l.latest[key]; ok {
		l.writes[before].next = number
	}
	if l.latest == nil {
		l.latest = map[int32]int32{}
	}
	l.latest[key] = number
	l.writes = append(l.writes, write{offset: unacknowledged, at: at.UnixMilli(), key: key, size: size})
	return &kgo.Record{
		Key: keyOf(key), Value: valueOf(number, size), Timestamp: at,
		Headers: []kgo.RecordHeader{{Key: "n", Value: strconv.AppendInt(nil, int64(number), 10)}},
	}, number
}

// Acknowledge stores the offset that the broker has acknowledged for a write.
func (l *Ledger) Acknowledge(number int32, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes[number].offset = offset
}

func keyOf(key int32) []byte { return strconv.AppendInt([]byte("key-"), int64(key), 10) }

// valueOf returns a record value of `size` bytes that repeats the write's number. It returns nil if size is 0.
func valueOf(number, size int32) []byte {
	if size == 0 {
		return nil
	}
	word := append(strconv.AppendInt(nil, int64(number), 10), ' ')
	return bytes.Repeat(word, int(size)/len(word)+1)[:size]
}
