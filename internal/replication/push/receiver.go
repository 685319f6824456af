package push

import (
	"errors"
	"sync"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// Follower gives a Receiver access to the local broker, on which the pushed batches are appended.
type Follower struct {
	// Find returns the local replica of a partition, or nil if there is none. It must not block.
	Find func(kafka.TopicIDPartition) *partition.Partition
	// Epoch returns the broker's current broker epoch. It must not block.
	Epoch func() kafka.BrokerEpoch
}

// refusalsMax is the maximum size in bytes of the rejection reports that are waiting to be sent to the leader.
const refusalsMax = 1 << 20

var errUnread = errors.New("the leader sends pieces, and does not read the refusals")

// Receiver is the follower's end of one push stream. It implements partition.Reporter.
type Receiver struct {
	self   Follower
	leader kafka.BrokerID
	send   func() // send asks the stream's driver to call Next. It must not block.

	mu struct {
		sync.Mutex
		hushed   bool // hushed is true after SuppressWakeups, whose caller will call Next itself.
		dirty    []*partition.Partition
		listed   map[*partition.Partition]struct{} // listed is the set of partitions in `dirty`.
		refusals []byte
	}
	reporting []*partition.Partition // reporting is owned by the goroutine that is calling Next.
}

// NewReceiver returns the follower's end of a push stream that `leader` has opened. `send` must arrange for Next to
// be called, and must not block.
func NewReceiver(self Follower, leader kafka.BrokerID, send func()) *Receiver {
	r := &Receiver{self: self, leader: leader, send: send}
	r.mu.listed = map[*partition.Partition]struct{}{}
	return r
}

// Take appends the complete frames at the start of b to their partitions. It returns the bytes consumed (`used`)
// and the bytes of accepted records (`taken`). The caller must start a flush for those records even after an error,
// which ends the stream.
func (r *Receiver) Take(b []byte) (used, taken int, err error) {
	for {
		x, size, err := readPiece(b[used:])
		if size == 0 {
			return used, taken, err
		}
		used += size
		switch p := r.self.Find(x.id); {
		case p != nil && p.Pushes().Take(r.leader, x.Piece, r):
			taken += len(x.Records)
		case len(x.Records) == 0: // The frame held only a high watermark, which a later fetch response has already delivered.
		case !r.refuse(x):
			return used, taken, errUnread
		}
	}
}

func (r *Receiver) refuse(x piece) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.refusals = report{id: x.id, epoch: x.Epoch, durable: kafka.NoOffset}.append(r.mu.refusals)
	r.send()
	return len(r.mu.refusals) <= refusalsMax
}

// Progressed implements partition.Reporter.
func (r *Receiver) Progressed(p *partition.Partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, listed := r.mu.listed[p]; !listed {
		r.mu.listed[p] = struct{}{}
		r.mu.dirty = append(r.mu.dirty, p)
	}
	if !r.mu.hushed {
		r.send()
	}
}

// SuppressWakeups stops progress from waking the reporting goroutine until the next call of Next. The caller must
// be about to flush and then call Next itself.
func (r *Receiver) SuppressWakeups() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.hushed = true
}

// Next appends the pending reports for the leader, if any, to dst. It must not be called concurrently.
func (r *Receiver) Next(dst []byte) []byte {
	r.mu.Lock()
	r.reporting, r.mu.dirty = r.mu.dirty, r.reporting[:0]
	clear(r.mu.listed)
	dst = append(dst, r.mu.refusals...)
	r.mu.refusals, r.mu.hushed = nil, false
	r.mu.Unlock()
	for _, p := range r.reporting {
		if x, ok := p.Progress(); ok {
			dst = report{id: p.ID(), epoch: x.Epoch, broker: r.self.Epoch(), durable: x.Durable}.append(dst)
		}
	}
	clear(r.reporting)
	return dst
}
