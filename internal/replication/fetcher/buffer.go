package fetcher

import (
	"context"

	"holdfast/internal/protocol/wire"
)

// buffer is where answers are read into, again and again.
type buffer struct {
	b    []byte
	idle int // answers in a row that needed a small part of it
}

const (
	bufferFirst = 32 << 10
	// A buffer above bufferKeep goes when so many answers have needed an eighth of
	// it at most.
	bufferKeep = 1 << 20
	bufferIdle = 256
	// bufferHeads is room for all of an answer but its records.
	bufferHeads = 64 << 10
)

// call sends a request, whose answer is read into the buffer, and waits for it.
func (u *buffer) call(ctx context.Context, to Client, ask *Ask) error {
	ctx, cancel := context.WithTimeout(ctx, ask.Limit)
	defer cancel()
	q := ask.Call
	u.fit(ask.Bytes + bufferHeads)
	q.Buffer = u.take()
	err := to.Call(ctx, &q)
	u.give(q.Buffer)
	return err
}

// fit lets a buffer go that is larger than its lane may use now.
func (u *buffer) fit(most int) {
	if cap(u.b) > most {
		u.b = nil
	}
}

// dropRecords ends the references to the buffer of a response that is used again. They would keep one that has gone.
func dropRecords(r *wire.FetchResponse) {
	for _, t := range r.Topics {
		for i := range t.Partitions {
			t.Partitions[i].RecordBatches = nil
		}
	}
}

func (u *buffer) take() []byte {
	if u.b == nil {
		u.b = make([]byte, 0, bufferFirst)
	}
	b := u.b
	u.b = nil
	return b
}

// give takes the buffer back; nil: it is lost.
func (u *buffer) give(b []byte) {
	u.idle++
	if cap(b) <= bufferKeep || len(b) > cap(b)/8 {
		u.idle = 0
	}
	if u.idle < bufferIdle {
		u.b = b
	} else {
		u.idle = 0
	}
}
