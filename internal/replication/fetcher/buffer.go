package fetcher

import "context"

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
)

// call sends a request, whose answer is read into the buffer, and waits for it.
func (u *buffer) call(ctx context.Context, to Client, ask *Ask) error {
	ctx, cancel := context.WithTimeout(ctx, ask.Limit)
	defer cancel()
	q := ask.Call
	q.Buffer = u.take()
	err := to.Call(ctx, &q)
	u.give(q.Buffer)
	return err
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
