package groupgaps

import (
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
)

const (
	// expiredMax limits the queue of expired offsets. An offset that does not fit is retried by the next expiry
	// sweep or, if it is already deleted, gets no gap.
	expiredMax = 100_000
	// lookupsPerRound limits how many expired offsets are sent to the leaders in one round, because each lookup may
	// read from the leader's disk.
	lookupsPerRound = 256
	// maxLookupTries is how many times a leader is asked about one expired offset. Together, the attempts last
	// longer than a leader election.
	maxLookupTries = 60
)

// expiredOffset is a committed offset whose retention has ended, and for which the leader must be asked about
// unread records.
type expiredOffset struct {
	group  string
	id     kafka.TopicIDPartition
	offset kafka.Offset
	// isDue is true if the offset is kept until the leader has replied. A failed lookup is then repeated by the
	// next expiry sweep.
	isDue bool
	tries int
}

// expiryQueue is a bounded queue of expired offsets. The zero value is an empty queue.
type expiryQueue struct {
	mu   sync.Mutex
	list []expiredOffset
}

func (q *expiryQueue) add(x expiredOffset) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.list) < expiredMax && x.tries < maxLookupTries {
		x.tries++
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
