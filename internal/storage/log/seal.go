package log

import (
	"fmt"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/logfile"
)

// sealing is a closed segment on its way to a sidecar. Whoever has it has the log's turn.
type sealing struct {
	l   *Log
	s   *Segment
	rot *CorruptionError // that was found on the way
}

// seal syncs a closed segment for the last time and writes its sidecar.
func (l *Log) seal(s *Segment, all logfile.Epochs) error {
	x := sealing{l: l, s: s}
	sidecar, err := x.write(all, true)
	if err != nil {
		return err
	}
	if err := vfs.WriteFile(l.fsys, s.file(logfile.SuffixSidecar), sidecar); err != nil {
		return fmt.Errorf("write sidecar: %w", err)
	}
	x.end()
	return nil
}

// write writes all that the sidecar speaks of, and returns the sidecar. Unless durable, the caller syncs.
func (x *sealing) write(all logfile.Epochs, durable bool) ([]byte, error) {
	l, s := x.l, x.s
	l.mu.Lock()
	known, transactions := s.segmentState, s.transactions.list()
	l.mu.Unlock()
	// Give the blocks that were reserved and not used back.
	if err := s.writer().Truncate(known.size); err != nil {
		return nil, fmt.Errorf("trim segment %s: %w", s.name, err)
	}
	if durable {
		if err := s.SyncData(); err != nil {
			return nil, err
		}
	}
	if err := l.writeIndexes(s, &known, durable); err != nil {
		return nil, err
	}
	if err := l.transactions.write(s, &known, transactions, durable); err != nil {
		return nil, err
	}
	parked := l.parkedSums(s)
	missing, rot, err := l.missingSums(s)
	if err != nil {
		return nil, err
	}
	x.rot = rot
	l.mu.Lock()
	offsets, times := &s.index.offsets, &s.index.times
	side := logfile.Sidecar{Key: l.key, Base: s.base, End: s.end, Size: s.size,
		FirstAppend: s.firstAppend, LastAppend: s.lastAppend, MaxTimestamp: s.maxTimestamp, MaxLast: s.maxLast,
		Index: int32(offsets.stored), Times: int32(times.stored), IndexCRC: offsets.crc, TimesCRC: times.crc,
		Epochs: all.CutSuffix(s.end).Within(s.base), Blocks: s.position.sums.all(append(missing, parked...)),
		Transactional: s.transactions != nil}
	l.mu.Unlock()
	return side.Encode(), nil
}

// end notes that the sidecar is durable.
func (x *sealing) end() {
	s := x.s
	x.l.forgetSums(s, s.position.size)
	x.l.mu.Lock()
	s.sealed, s.sidecarLost = true, false
	s.transactions.drop()
	if x.rot != nil { // the scrub says so now, and whoever reads there looks again
		s.unsaid = x.rot
		s.revokeAll()
	}
	x.l.mu.Unlock()
	s.entered.Store(true)
	s.complete.Store(true)
	s.endWriting()
}

// Unsealed is how many closed segments of a log wait for a checkpoint.
func (l *Log) Unsealed() int { return len(l.unsealed()) - 1 }

// sealedAtOnce segments share two syncs. Their logs can neither be cut nor change their role meanwhile.
const sealedAtOnce = 1024

// SealAll seals the closed segments of logs that were prepared, synced and renewed, with two syncs of the whole
// file system in the place of five for each segment. What it leaves, CheckpointSynced seals. The error is of syncAll.
func SealAll(logs []*Log, syncAll func() error) error {
	for len(logs) > 0 {
		var group sealings
		for ; len(logs) > 0 && len(group.drafts) < sealedAtOnce; logs = logs[1:] {
			group.add(logs[0])
		}
		if err := group.finish(syncAll); err != nil {
			return fmt.Errorf("seal %d segments: %w", len(group.drafts), err)
		}
	}
	return nil
}

// sealings are segments whose sidecars are written and have no name yet. It has the turn of their logs.
type sealings struct {
	logs   []*Log
	drafts []sealing
}

func (g *sealings) add(l *Log) {
	l.turn.Take()
	p := l.disk.prepared
	if p == nil || len(p.closed) == 0 || l.usable() != nil || !p.maySeal(l) {
		l.endTurn()
		return
	}
	g.logs = append(g.logs, l)
	for _, s := range p.closed {
		x := sealing{l: l, s: s}
		sidecar, err := x.write(p.epochs, false)
		if err == nil {
			err = writePlain(l.fsys, s.file(logfile.SuffixSidecar)+draftSuffix, sidecar)
		}
		if err != nil {
			x.leave(err)
			return
		}
		g.drafts = append(g.drafts, x)
	}
}

// maySeal reports whether what recovery does not look for in a sealed segment is durable elsewhere.
func (p *snapshot) maySeal(l *Log) bool {
	return (p.renewed || l.hasEpochs(p.epochs)) && slices.Equal(p.given, l.disk.givenStored)
}

// finish names the sidecars when all that they speak of is durable, and gives the turns back.
func (g *sealings) finish(syncAll func() error) error {
	defer func() {
		for _, l := range g.logs {
			l.endTurn()
		}
	}()
	if len(g.drafts) == 0 {
		return nil
	}
	if err := syncAll(); err != nil {
		return err
	}
	var named []sealing
	var stuck *Log // a log's sealed segments come before all others
	for _, x := range g.drafts {
		if x.l == stuck {
			continue
		}
		if err := nameDraft(x.l.fsys, x.s.file(logfile.SuffixSidecar)); err != nil {
			stuck = x.l
			x.leave(err)
			continue
		}
		named = append(named, x)
	}
	if err := syncAll(); err != nil {
		return err
	}
	for _, x := range named {
		x.end()
	}
	return nil
}

// leave has the log's own checkpoint try again, unless the error is final. That checkpoint reports it.
func (x *sealing) leave(err error) {
	if !harmless(err) {
		x.l.fail(fmt.Errorf("seal segment %s: %w", x.s.name, err))
	}
	x.l.disk.prepared = nil
}
