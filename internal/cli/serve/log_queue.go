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
	// logWait is the longest time for which writing a log line may block the broker.
	logWait = 500 * time.Millisecond
	// logQueueMax is the most bytes of log lines that are queued while the output is blocked.
	logQueueMax = 4 << 20
)

// logQueue keeps a blocked log output from blocking the broker. The log may be on a hanging disk, or be a pipe that
// is not read. Normally a line has been written when Write returns, so that a crash loses none.
type logQueue struct {
	to    io.Writer
	clock clock.Clock
	// dropped is called with the number of lines that did not fit into the queue, once the output accepts writes
	// again.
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

// enqueue queues a line, or drops it if the queue is full, when another write is in progress. It returns false if
// none is; the caller must then write the line itself.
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
		_, _ = q.to.Write(lines) // The error is ignored, because there is no other log to report it to.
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
