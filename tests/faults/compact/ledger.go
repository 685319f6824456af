package compact

import (
	"bytes"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Ledger is every write to one partition, in the order of sending. A record carries its place in
// this order as a header, so that a tombstone, too, says which write it is.
type Ledger struct {
	mu     sync.Mutex
	writes []write
	latest map[int32]int32 // by key
}

// write is one record that was sent.
type write struct {
	offset int64 // unanswered until it is acknowledged
	at     int64 // its timestamp
	key    int32
	next   int32 // the next write of its key; 0: none
	size   int32 // of the value; 0: a tombstone
}

const unanswered = -1

// Send notes a write and returns its record and number. A size of 0 deletes the key.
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
	l.writes = append(l.writes, write{offset: unanswered, at: at.UnixMilli(), key: key, size: size})
	return &kgo.Record{
		Key: keyOf(key), Value: valueOf(number, size), Timestamp: at,
		Headers: []kgo.RecordHeader{{Key: "n", Value: strconv.AppendInt(nil, int64(number), 10)}},
	}, number
}

// Acknowledge notes where a write is.
func (l *Ledger) Acknowledge(number int32, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes[number].offset = offset
}

func keyOf(key int32) []byte { return strconv.AppendInt([]byte("key-"), int64(key), 10) }

// valueOf is the number of the write, repeated.
func valueOf(number, size int32) []byte {
	if size == 0 {
		return nil
	}
	word := append(strconv.AppendInt(nil, int64(number), 10), ' ')
	return bytes.Repeat(word, int(size)/len(word)+1)[:size]
}
