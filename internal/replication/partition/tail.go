package partition

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
)

// Tail is the side of a partition that decides about records which its leader lacks.
type Tail struct{ p *Partition }

// Tail returns that side.
func (p *Partition) Tail() Tail { return Tail{p} }

// BlindSpot is that of this replica.
func (t Tail) BlindSpot() isr.BlindSpot {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	return t.p.mu.blind
}

// AllInSync ends the blind spot: no replica has a tail from before any more.
func (t Tail) AllInSync() {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	t.p.mu.blind = isr.BlindSpot{}
}

// mayBeAcknowledged reports whether a cut needs setAside.
func (t Tail) mayBeAcknowledged(from kafka.Offset, leader isr.BlindSpot) bool {
	p := t.p
	return from < p.log.End() && leader.Hides(p.log.EpochAt(from, kafka.NoLeaderEpoch)) && !p.planted.CutsInSilence
}

// setAside keeps the records from an offset on in a file, and cuts them. The caller has the turn.
func (t Tail) setAside(from kafka.Offset, leader isr.BlindSpot) error {
	p := t.p
	return p.giveUp(func() (cut func() error, err error) {
		restored := leader.IsRestore(p.log.Ages().LastAppend())
		return func() error { return p.storage.Cut(p.log, from) }, p.storage.SetAside(p.log, from, restored)
	})
}
