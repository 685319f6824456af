package partition

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
)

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

// mayBeAcknowledged reports whether truncating at `from` could drop acknowledged records, in which case the
// follower must use setAside.
func (t Tail) mayBeAcknowledged(from kafka.Offset, leader isr.BlindSpot) bool {
	p := t.p
	return from < p.log.End() && leader.MayHideAcked(p.log.EpochAt(from, kafka.NoLeaderEpoch)) && !p.planted.CutsInSilence
}

// setAside saves the records from offset `from` on to a separate file and then truncates the log. The caller holds
// the partition's turn lock.
func (t Tail) setAside(from kafka.Offset, leader isr.BlindSpot) error {
	p := t.p
	return p.giveUp(func() (truncate func() error, err error) {
		restored := leader.IsRestore(p.log.Ages().LastAppend())
		return func() error { return p.storage.Cut(p.log, from) }, p.storage.SetAside(p.log, from, restored)
	})
}
