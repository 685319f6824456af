package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/logfile"
)

// Unsynced returns a function that reports whether a partition may have lost records, because its log was in
// page-cache mode (acknowledging without fsync) at an unclean shutdown.
func (r *Rehearsal) Unsynced() (func(kafka.TopicIDPartition) bool, error) {
	if r.d.clean {
		return r.d.MayLack, nil // after a clean shutdown, MayLack is false for every log
	}
	r.d.previous = NoBrokerEpoch // makes loadCached read the list instead of removing it
	return r.d.MayLack, r.d.loadCached()
}

// Batches calls `each` for every batch of a partition in offset order, including the batches that exist only in
// the journal. Batches fails if it cannot deliver everything that the next broker start would recover.
func (r *Rehearsal) Batches(id kafka.TopicIDPartition, each func([]byte, record.Header) error) error {
	dir, key, err := r.find(id)
	if err != nil {
		return err
	}
	report, err := r.Log(dir)
	if err != nil {
		return err
	}
	names, err := logfile.SegmentFiles(r.d.o.Env.FS, dir)
	if err != nil {
		return err
	}
	p := preview{each: each, end: report.End, entries: r.d.mu.unread[key]}
	for _, name := range names {
		if err := p.readFile(r.d.o.Env.FS, name); err != nil {
			return err
		}
		// The end of any segment may have been in memory only, even if a later segment has reached its file.
		if err := p.readJournal(); err != nil {
			return err
		}
	}
	if err := p.readJournal(); err != nil { // The log may have no segment file.
		return err
	}
	if p.next < p.end {
		return fmt.Errorf("offsets %d to %d cannot be read before the broker has started", p.next, p.end-1)
	}
	return nil
}

func (r *Rehearsal) find(id kafka.TopicIDPartition) (dir string, key journal.Key, err error) {
	dirs, err := r.d.PartitionDirs()
	if err != nil {
		return "", key, err
	}
	for _, x := range dirs {
		if x.Aside || x.Name.Partition != id.Partition {
			continue
		}
		dir = path.Join(r.d.o.Dir, x.Dir)
		if found, err := logfile.ReadIdentity(r.d.o.Env.FS, dir); err == nil && found.Key.TopicID == id.TopicID {
			return dir, found.Key, nil
		}
	}
	return "", key, fmt.Errorf("find its directory: %w", fs.ErrNotExist)
}

// preview delivers each batch below the offset `end` exactly once to the callback `each`.
type preview struct {
	each      func([]byte, record.Header) error
	next, end kafka.Offset
	torn      bool // true if a segment ended with a torn write, so that only the journal can have later batches
	// entries are the log's journal entries that readJournal has not reached.
	entries []journal.Entry
}

// readJournal delivers the journal's batches that continue the delivered batches without a gap.
func (p *preview) readJournal() error {
	defer func(torn bool) { p.torn = torn }(p.torn)
	for ; len(p.entries) > 0 && p.entries[0].Base <= p.next; p.entries = p.entries[1:] {
		payload := p.entries[0].Payload
		if err := p.read(bytes.NewReader(payload), journalName, int64(len(payload))); err != nil {
			return err
		}
	}
	return nil
}

func (p *preview) readFile(fsys vfs.FS, name string) error {
	if p.torn {
		return nil
	}
	f, err := fsys.OpenFile(name, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return err
	}
	return p.read(f, name, size)
}

func (p *preview) read(from io.ReaderAt, name string, size int64) error {
	walk := logfile.NewWalk(from, name, 0, size)
	defer walk.Close()
	for walk.Position < size && p.next < p.end {
		at := walk.Position
		h, err := walk.Next()
		if _, p.torn = errors.AsType[*logfile.CorruptionError](err); p.torn {
			return nil
		}
		if err != nil {
			return err
		}
		batch := make([]byte, h.Size())
		if err := vfs.ReadFull(from, batch, at); err != nil {
			return err
		}
		if p.torn = record.Verify(batch) != nil; p.torn {
			return nil
		}
		if h.BaseOffset < p.next {
			continue
		}
		p.next = h.End()
		if err := p.each(batch, h); err != nil {
			return err
		}
	}
	return nil
}
