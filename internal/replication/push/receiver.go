package push

import (
	"errors"
	"sync"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// Follower is the broker at the far end of streams.
type Follower struct {
	// Find returns a partition of this broker, nil where there is none. It never waits.
	Find func(kafka.TopicIDPartition) *partition.Partition
	// Epoch is the broker's present incarnation. It never waits.
	Epoch func() kafka.BrokerEpoch
}

// refusalsMax bounds the refusals that wait to be sent, in bytes.
const refusalsMax = 1 << 20

var errUnread = errors.New("the leader sends pieces, and does not read the refusals")

// Receiver is the follower's end of one stream. It implements partition.Reporter.
type Receiver struct {
	self   Follower
	leader kafka.BrokerID
	send   func() // has Next called; it never waits

	mu struct {
		sync.Mutex
		hushed   bool // whoever has called Hush calls Next
		dirty    []*partition.Partition
		listed   map[*partition.Partition]struct{} // in dirty
		refusals []byte
	}
	reporting []*partition.Partition // belongs to who calls Next
}

// NewReceiver makes the end of a stream that a leader has opened. send has Next called, and never waits.
func NewReceiver(self Follower, leader kafka.BrokerID, send func()) *Receiver {
	r := &Receiver{self: self, leader: leader, send: send}
	r.mu.listed = map[*partition.Partition]struct{}{}
	return r
}

// Take hands the whole pieces that b begins with to their partitions. It returns how many bytes they have, and how many of
// these are records that were taken: the caller has their flush round begun, also after an error, which ends the stream.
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
		case len(x.Records) == 0: // a fetch has overtaken a high watermark, and had it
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

// Hush says that the caller is about to flush, and then calls Next: nobody need be woken for that progress.
func (r *Receiver) Hush() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.hushed = true
}

// Next appends the reports that are to be sent, which may be none. Callers take turns.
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
