package serve

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

const (
	// logWait is how long a line may keep the broker waiting.
	logWait = 500 * time.Millisecond
	// logQueueMax is how many bytes are kept while the log takes none.
	logQueueMax = 4 << 20
)

// logQueue keeps a log that does not move from stopping the broker: it may lie on the disk that hangs, or be a pipe that
// nobody reads. As a rule a line is written when Write returns, so that a crash loses none.
type logQueue struct {
	to    io.Writer
	clock clock.Clock
	// dropped hears how many lines found no room, when the log moves again.
	dropped func(lines int)

	mu      sync.Mutex
	writing bool
	waiting []byte
	lost    int
}

// Write implements io.Writer.
func (q *logQueue) Write(line []byte) (int, error) {
	if !q.enqueue(line) {
		done := make(chan struct{})
		go q.drain(slices.Clone(line), done)
		clock.Wait(context.Background(), q.clock, logWait, done)
	}
	return len(line), nil
}

// enqueue puts a line behind the write that is under way. False: there is none, and the caller begins one.
func (q *logQueue) enqueue(line []byte) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case !q.writing:
		q.writing = true
		return false
	case len(q.waiting)+len(line) > logQueueMax:
		q.lost++
	default:
		q.waiting = append(q.waiting, line...)
	}
	return true
}

func (q *logQueue) drain(lines []byte, done chan<- struct{}) {
	defer close(done)
	for more := true; more; {
		_, _ = q.to.Write(lines) // there is nowhere to report it
		q.mu.Lock()
		lost := q.lost
		lines, q.waiting, q.lost = q.waiting, nil, 0
		more = len(lines) > 0
		q.writing = more
		q.mu.Unlock()
		if lost > 0 {
			q.dropped(lost)
		}
	}
}
