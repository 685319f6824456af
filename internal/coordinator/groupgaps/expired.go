package groupgaps

import (
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
)

const (
	// expiredMax limits the queue of expired offsets. An offset that does not fit is retried by the next expiry
	// sweep.
	expiredMax = 100_000
	// lookupsPerRound limits how many expired offsets are sent to the leaders in one round, because each lookup may
	// read from the leader's disk.
	lookupsPerRound = 256
)

// expiredOffset is a committed offset whose retention has ended, and for which the leader must be asked about
// unread records.
type expiredOffset struct {
	group  string
	id     kafka.TopicIDPartition
	offset kafka.Offset
}

// expiryQueue is a bounded queue of expired offsets. The zero value is an empty queue.
type expiryQueue struct {
	mu   sync.Mutex
	list []expiredOffset
}

func (q *expiryQueue) add(x expiredOffset) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.list) < expiredMax {
		q.list = append(q.list, x)
	}
}

// take removes and returns up to lookupsPerRound offsets from the front of the queue.
func (q *expiryQueue) take() []expiredOffset {
	q.mu.Lock()
	defer q.mu.Unlock()
	some := slices.Clone(q.list[:min(len(q.list), lookupsPerRound)])
	if q.list = q.list[len(some):]; len(q.list) == 0 {
		q.list = nil
	}
	return some
}
