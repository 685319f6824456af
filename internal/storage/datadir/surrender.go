package datadir

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// KeptName is the directory below a data directory with what logs had to give up
// after a forced recovery: KeptName/TOPIC-PARTITION.TOPIC_ID.EPOCH.END/OFFSET.log, a
// segment like any other. Nothing reads or deletes it. EPOCH and END are the last epoch
// and the end of the log. They say what it holds: only a copy of the same is replaced.
const KeptName = "holdfast.kept"

// keepStep is how many bytes are copied at once, unless one batch is larger.
const keepStep = 1 << 20

// Surrender keeps what an operator has decided to go on without (meta.ForcedRecovery),
// in a file of its own, durably, and returns what cuts it off: Cut of what may be
// committed. The copy can take long, and appends to the log may go on meanwhile. Whoever
// cuts has seen that there were none.
func (d *Dir) Surrender(l *log.Log, to kafka.Offset) (cut func() error, err error) {
	end := l.End()
	if to >= end {
		return func() error { return d.Cut(l, to) }, nil
	}
	if to < l.CompactionState().SupersedeEnd { // what goes has superseded other records: the rest would lack those keys altogether
		to = min(to, l.Start())
	}
	if from := max(to, l.Start()); from < end {
		file, err := d.keep(l, from, end)
		if err != nil {
			return nil, fmt.Errorf("keep what %s has from %d on: %w", l.Dir(), from, err)
		}
		d.o.Log.Warn("after a forced recovery, records that may have been acknowledged were removed from this replica; they are kept in a file", "topic", l.Topic(), "partition", l.Key().Partition,
			"from", from, "to", end, "file", file)
	}
	return func() error { return d.giveUp(l, to) }, nil
}

// giveUp cuts off what is kept. The high watermark that is remembered goes down with the
// log: at the next start a higher one would say that records were lost.
func (d *Dir) giveUp(l *log.Log, to kafka.Offset) error {
	// Before the cut: between the two, a crash leaves a log without its guard, which
	// the decision takes away in any case.
	d.lower(l, to)
	if err := d.storePoints(); err != nil {
		return fmt.Errorf("cut %s at %d: its high watermark cannot be taken back: %w", l.Dir(), to, err)
	}
	cut := d.Cut
	if to < l.Start() {
		cut = d.restartBelow
	}
	if err := cut(l, to); err != nil {
		return err
	}
	if l.Start() < l.End() && l.End() < l.CompactionState().SupersedeEnd { // compaction has come so far since the caller looked
		return d.giveUp(l, l.Start())
	}
	d.lower(l, l.End()) // a round that was under way may have noted the old one
	return l.ChangeLedger(func(x compaction.Ledger) compaction.Ledger { return x.EndingAt(l.End()) })
}

// lower takes the remembered high watermark of an open log back.
func (d *Dir) lower(l *log.Log, to kafka.Offset) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.mu.logs[l]; s != nil {
		s.high = min(s.high, to)
	}
	if known, ok := d.mu.points[l.Key()]; ok && known.high > to {
		d.setPointsLocked(l.Key(), points{recovery: known.recovery, high: to})
	}
}

// keep copies every batch below end that does not end at or below from into a new file.
func (d *Dir) keep(l *log.Log, from, end kafka.Offset) (name string, err error) {
	dir := extended(path.Base(l.Dir()), fmt.Sprintf(".%s.%d.%d", l.Key().TopicID, l.LastEpoch(), end))
	return d.keepIn(path.Join(d.o.Dir, KeptName, dir), source{l: l, end: end}, from)
}

// keepIn is keep into a directory of the caller's choice.
func (d *Dir) keepIn(dir string, s source, from kafka.Offset) (name string, err error) {
	fsys := d.o.Env.FS
	if err := fsys.RemoveAll(dir); err != nil { // of an attempt that was interrupted
		return "", err
	}
	if err := d.checkRoom(s, from); err != nil {
		return "", err
	}
	if err := fsys.MkdirAll(dir); err != nil {
		return "", err
	}
	defer func() {
		if err != nil { // half of it helps nobody, and the disk may be full
			_ = fsys.RemoveAll(dir)
		}
	}()
	first, err := s.read(from, 1)
	if err != nil {
		return "", err
	}
	if first.Source != nil {
		first.Source.Release()
	}
	name = path.Join(dir, fmt.Sprintf("%020d.log", first.Base))
	f, err := fsys.OpenFile(name, vfs.Write|vfs.Create|vfs.Exclusive)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if err := copyBatches(f, s, from); err != nil {
		return "", err
	}
	if err := f.Sync(); err != nil {
		return "", err
	}
	for _, changed := range slices.Compact([]string{dir, path.Dir(dir), d.o.Dir}) {
		if err := fsys.SyncDir(changed); err != nil {
			return "", err
		}
	}
	return name, nil
}

// source is a log that is copied up to an end.
type source struct {
	l   *log.Log
	end kafka.Offset
	// skip hears of the offsets that are left out because of rot. Without it, rot is an error.
	skip func(from, to kafka.Offset)
	// spendsReserve lets the copy take half of what is left of the reserve.
	spendsReserve bool
}

// read is Read of at least one batch. It fails where the log was cut meanwhile, and returns no batch
// where only rot is left to be skipped.
func (s source) read(at kafka.Offset, maxBytes int) (log.Range, error) {
	for at < s.end {
		r, err := s.l.Read(at, s.end, maxBytes, true)
		if _, rot := errors.AsType[*log.CorruptionError](err); rot && s.skip != nil {
			from := at
			at = s.behindRot(at)
			s.skip(from, at)
			continue
		}
		if err == nil && r.Length == 0 {
			err = fmt.Errorf("the log has changed at %d: %w", at, log.ErrOffsetOutOfRange)
		}
		return r, err
	}
	return log.Range{Base: s.end, End: s.end}, nil
}

// behindRot is where reading goes on: at the end, if nobody knows how far the rot reaches.
func (s source) behindRot(at kafka.Offset) kafka.Offset {
	for _, w := range s.l.Wounds() {
		if w.To > at {
			return w.To
		}
	}
	return s.end
}

// checkRoom fails with vfs.ErrNoSpace where a copy would go into the reserve.
func (d *Dir) checkRoom(s source, from kafka.Offset) error {
	free, _, err := d.o.Env.FS.Space(d.o.Dir)
	if err != nil {
		return err
	}
	room := free - d.reserve()
	if s.spendsReserve {
		room = max(room, free/2)
	}
	if s.l.Size() <= room {
		return nil
	}
	for at, size := from, int64(0); at < s.end; {
		r, err := s.read(at, keepStep)
		if err != nil || r.Source == nil {
			return err
		}
		r.Source.Release()
		at, size = r.End, size+r.Length
		if size > room {
			return fmt.Errorf("there are %d bytes free above the reserve: %w", max(room, 0), vfs.ErrNoSpace)
		}
	}
	return nil
}

func copyBatches(f vfs.File, s source, from kafka.Offset) error {
	var buf []byte
	for at, written := from, int64(0); at < s.end; {
		r, err := s.read(at, keepStep)
		if err != nil || r.Source == nil {
			return err
		}
		if int64(cap(buf)) < r.Length {
			buf = make([]byte, r.Length)
		}
		buf = buf[:r.Length]
		_, err = r.Source.ReadAt(buf, r.Position)
		r.Source.Release()
		if err == nil {
			_, err = f.WriteAt(buf, written)
		}
		if err != nil {
			return err
		}
		at, written = r.End, written+r.Length
	}
	return nil
}
