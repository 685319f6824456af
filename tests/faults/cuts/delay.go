package cuts

import (
	"io"
	"slices"
	"time"
)

// Delay adds `roundTrip` to the round-trip time between a broker and each other broker. Bandwidth is not affected.
func (p *Proxy) Delay(broker int, roundTrip time.Duration) {
	p.doors[broker-1].delay.Store(int64(roundTrip / 2))
}

func (p *Proxy) delay(from, to int) time.Duration {
	if from == Client || to == Client {
		return 0
	}
	return time.Duration(p.doors[from-1].delay.Load() + p.doors[to-1].delay.Load())
}

// delayedChunksMax is the number of delayed writes that can be in flight on a delayLine before the sender blocks.
const delayedChunksMax = 1024

type delayedChunk struct {
	bytes []byte
	due   time.Time
}

// delayLine is one direction of a proxied connection. It writes directly until the first time that a delay applies.
type delayLine struct {
	to     io.Writer
	chunks chan delayedChunk
	ended  chan struct{}
}

func (l *delayLine) send(b []byte, delay time.Duration) error {
	if l.chunks == nil && delay == 0 {
		_, err := l.to.Write(b)
		return err
	}
	if l.chunks == nil {
		l.chunks, l.ended = make(chan delayedChunk, delayedChunksMax), make(chan struct{})
		go l.deliver()
	}
	select {
	case l.chunks <- delayedChunk{slices.Clone(b), time.Now().Add(delay)}:
		return nil
	case <-l.ended:
		return io.ErrClosedPipe
	}
}

func (l *delayLine) deliver() {
	defer close(l.ended)
	for p := range l.chunks {
		time.Sleep(time.Until(p.due))
		if _, err := l.to.Write(p.bytes); err != nil {
			return
		}
	}
}

// drain waits until all delayed data has been written.
func (l *delayLine) drain() {
	if l.chunks != nil {
		close(l.chunks)
		<-l.ended
	}
}
