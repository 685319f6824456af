package partition

import "holdfast/internal/replication/isr"

// Tail groups the partition's methods that deal with a follower's records that the leader lacks.
type Tail struct{ p *Partition }

// Tail returns the partition's methods for a follower's records that the leader lacks.
func (p *Partition) Tail() Tail { return Tail{p} }

// BlindSpot returns the leader epochs for which this replica cannot prove that it has every acknowledged record.
func (t Tail) BlindSpot() isr.BlindSpot {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	return t.p.mu.blind
}

// AllInSync clears the replica's BlindSpot once all replicas are in sync, because no replica can then hold old
// records that the leader lacks.
func (t Tail) AllInSync() {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	t.p.mu.blind = isr.BlindSpot{}
}
