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

// LastRunName is the name of the file in which a broker process leaves information for the next start.
const LastRunName = "holdfast.last-run"

const (
	runFormat = "version=1\ntime=%d\nstamp=%d\nstarts=%d\ninode=%d\ncomplete=%t\n"
	runMax    = 1 << 10 // the maximum number of bytes read from the file
)

// Run is the information that a broker process stores for the next process that opens the data directory.
type Run struct {
	// Time is the latest time that the cluster's clocks had reached, or 0 if unknown.
	Time kafka.Timestamp
	// Stamp is the time that was last used as the append time, or 0 if unknown. Stamp is later than Time while a
	// clock is suspected to be wrong.
	Stamp kafka.Timestamp
	// Complete is true if the process shut down cleanly and none of its replicas had an isr.BlindSpot.
	Complete bool
	// Copied is true if the files are copies of those that the last process wrote, for example after cp, tar or
	// rsync. Only Runs.Last sets this field.
	Copied bool
	// Damaged is true if the last-run file exists but cannot be read. Only Runs.Last sets this field.
	Damaged bool
}

// runFile is the content of the last-run file.
type runFile struct {
	Run
	starts uint64
	inode  uint64 // the inode of the lock file, which is never replaced; a change reveals a copied directory
}

func (n runFile) encode() []byte {
	b := fmt.Appendf(nil, runFormat, n.Time, n.Stamp, n.starts, n.inode, n.Complete)
	return fmt.Appendf(b, "checksum=%08x\n", bin.CRC32C(b))
}

func decodeRun(b []byte) (n runFile, ok bool) {
	_, err := fmt.Sscanf(string(b), runFormat, &n.Time, &n.Stamp, &n.starts, &n.inode, &n.Complete)
	return n, err == nil && bytes.Equal(b, n.encode())
}

// Runs reads and writes the files in which one broker process passes information to the next.
type Runs struct{ d *Dir }

// Runs returns the accessor for the files that pass information from one broker process to the next.
func (d *Dir) Runs() Runs { return Runs{d} }

// read returns up to `most` bytes of a file in the data directory. A missing file or a bad sector is not an error,
// and yields no bytes.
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

// Last returns the information that the previous process stored, or the zero Run if the file is missing. Call Last
// before the first Note and before opening any log, because log recovery uses the information.
func (r Runs) Last() (Run, error) {
	b, exists, err := r.read(LastRunName, runMax)
	if err != nil {
		return Run{}, err
	}
	last, ok := decodeRun(b)
	if !ok {
		return Run{Damaged: exists}, nil
	}
	this, err := r.fileOf(Run{})
	if err != nil {
		return Run{}, err
	}
	r.d.lastRun = log.LastRun{RanAt: last.Stamp, CheckpointEvery: checkpointEvery}
	last.Copied = last.inode != this.inode
	last.Complete = last.Complete && last.starts+1 == this.starts && r.d.clean && !last.Copied
	return last.Run, nil
}

// Note durably replaces the last-run file with the given information.
func (r Runs) Note(run Run) error {
	if err := r.d.Err(); err != nil {
		return err
	}
	n, err := r.fileOf(run)
	if err != nil {
		return err
	}
	return vfs.WriteFile(r.d.o.Env.FS, path.Join(r.d.o.Dir, LastRunName), n.encode())
}

func (r Runs) fileOf(run Run) (runFile, error) {
	info, err := r.d.o.Env.FS.Stat(path.Join(r.d.o.Dir, lockName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return runFile{}, fmt.Errorf("look at the lock of %s: %w", r.d.o.Dir, err)
	}
	return runFile{Run: run, starts: r.d.Identity().Starts, inode: info.Inode}, nil
}
