package notice

import (
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
)

const (
	// expiredMax bounds the queue. Beyond it, offsets wait for the next sweep, or have expired without a gap.
	expiredMax = 100_000
	// restsAtOnce bounds a round of questions, each of which may read from the leader's disk.
	restsAtOnce = 256
	// restTries is how often a leader is asked: for longer than an election takes.
	restTries = 60
)

// expired is an offset that has gone, or is due.
type expired struct {
	group  string
	id     kafka.TopicIDPartition
	offset kafka.Offset
	isDue  bool // it stays until the leader has answered, and the next sweep asks again
	tries  int
}

// expiries is a queue of them. Its zero value is empty.
type expiries struct {
	mu   sync.Mutex
	list []expired
}

func (q *expiries) add(x expired) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.list) < expiredMax && x.tries < restTries {
		x.tries++
		q.list = append(q.list, x)
	}
}

// take removes those of the next round.
func (q *expiries) take() []expired {
	q.mu.Lock()
	defer q.mu.Unlock()
	some := slices.Clone(q.list[:min(len(q.list), restsAtOnce)])
	if q.list = q.list[len(some):]; len(q.list) == 0 {
		q.list = nil
	}
	return some
}
