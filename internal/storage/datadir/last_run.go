package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// LastRunName is the file that tells a start about the process before it.
const LastRunName = "holdfast.last-run"

const (
	runFormat = "version=1\ntime=%d\nstamp=%d\nstarts=%d\ninode=%d\ncomplete=%t\n"
	runMax    = 1 << 10 // bytes that are read
)

// Run is what a process leaves for the next one.
type Run struct {
	// Time is what the cluster's clocks had reached; 0: not known.
	Time kafka.Timestamp
	// Stamp is what appends were dated by, which is later while a clock is in doubt; 0: not known.
	Stamp kafka.Timestamp
	// Complete: the process stopped in order, and no replica had a blind spot (isr.BlindSpot).
	Complete bool
	// Copied: these are other files than that process wrote, as after cp, tar or rsync. Only Runs.Last sets it.
	Copied bool
	// Damaged: the file is there, and cannot be read. Only Runs.Last sets it.
	Damaged bool
}

// runNote is the file.
type runNote struct {
	Run
	starts uint64
	inode  uint64 // of the lock, which is never replaced
}

func (n runNote) encode() []byte {
	b := fmt.Appendf(nil, runFormat, n.Time, n.Stamp, n.starts, n.inode, n.Complete)
	return fmt.Appendf(b, "checksum=%08x\n", bin.CRC32C(b))
}

func decodeRun(b []byte) (n runNote, ok bool) {
	_, err := fmt.Sscanf(string(b), runFormat, &n.Time, &n.Stamp, &n.starts, &n.inode, &n.Complete)
	return n, err == nil && bytes.Equal(b, n.encode())
}

// Runs is the side of a directory that passes a Run from one process to the next.
type Runs struct{ d *Dir }

// Runs returns that side.
func (d *Dir) Runs() Runs { return Runs{d} }

// read returns no bytes for a file that is missing or has a bad sector.
func (r Runs) read(name string, most int64) (b []byte, exists bool, err error) {
	b, err = vfs.ReadFile(r.d.o.Env.FS, path.Join(r.d.o.Dir, name), most)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, false, nil
	case err != nil && !vfs.BadSector(err):
		return nil, true, fmt.Errorf("read %s: %w", name, err)
	}
	return b, true, nil
}

// Last is for before the first Note, and before logs are opened: their recovery goes by it. A missing file gives the zero Run.
func (r Runs) Last() (Run, error) {
	b, exists, err := r.read(LastRunName, runMax)
	if err != nil {
		return Run{}, err
	}
	last, ok := decodeRun(b)
	if !ok {
		return Run{Damaged: exists}, nil
	}
	this, err := r.noteOf(Run{})
	if err != nil {
		return Run{}, err
	}
	r.d.lastRun = log.LastRun{RanAt: last.Stamp, CheckpointEvery: checkpointEvery}
	last.Copied = last.inode != this.inode
	last.Complete = last.Complete && last.starts+1 == this.starts && r.d.clean && !last.Copied
	return last.Run, nil
}

// Note replaces the file, durably.
func (r Runs) Note(run Run) error {
	if err := r.d.Err(); err != nil {
		return err
	}
	n, err := r.noteOf(run)
	if err != nil {
		return err
	}
	return vfs.WriteFile(r.d.o.Env.FS, path.Join(r.d.o.Dir, LastRunName), n.encode())
}

func (r Runs) noteOf(run Run) (runNote, error) {
	info, err := r.d.o.Env.FS.Stat(path.Join(r.d.o.Dir, lockName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return runNote{}, fmt.Errorf("look at the lock of %s: %w", r.d.o.Dir, err)
	}
	return runNote{Run: run, starts: r.d.Identity().Starts, inode: info.Inode}, nil
}
