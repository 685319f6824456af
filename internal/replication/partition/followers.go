package partition

import (
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
)

// Replicas is what the leader knows of each replica, in the order of the
// assignment; nil where this replica does not lead.
func (p *Partition) Replicas() []isr.ReplicaState {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != leads {
		return nil
	}
	return p.mu.lead.Describe()
}

// Waiting is how many requests wait here: writes for the high watermark, and fetches for
// something to tell.
func (p *Partition) Waiting() (writes, fetches int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.waitingLocked()
}

func (p *Partition) waitingLocked() (writes, fetches int) {
	for _, e := range p.mu.commits {
		if !e.waiter.Done() {
			writes++
		}
	}
	fetches = p.mu.fetchers.Waiting() + p.mu.readers.Waiting()
	for _, s := range p.mu.subscribers {
		if s.Waits() {
			fetches++
		}
	}
	return writes, fetches
}

// Stalled lists the followers for which writes here have waited for longer than d.
func (p *Partition) Stalled(now time.Time, d time.Duration) []kafka.BrokerID {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != leads {
		return nil
	}
	return p.mu.lead.Stalled(now, d)
}
