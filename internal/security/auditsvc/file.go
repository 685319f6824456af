package auditsvc

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"holdfast/internal/platform/vfs"
)

const (
	// parts is the maximum number of files: the active log, and rotated files with the suffixes .1 (the newest) to
	// .9. The oldest file keeps only administrative changes.
	parts = 10
	// repairMax is how many bytes at the end of the log are checked for crash damage. It is larger than any single
	// write.
	repairMax = 16 << 20
	// linePrefix begins every audit line, and therefore identifies a file as an audit log.
	linePrefix = `{"time":"`
)

// file is the audit log on disk. The file is reopened for each write, so an administrator may move or truncate it
// at any time.
type file struct {
	fs         vfs.FS
	name       string
	partMax    int64
	tailIntact bool // tailIntact is true if the end of the file has been checked and no partial write has been left since.
}

// append writes complete lines to the log, and rotates the log first if needed. If append returns nil, the lines
// are durable. Otherwise none of the lines counts as written.
func (f *file) append(lines []byte) error {
	info, err := f.fs.Stat(f.name)
	if err == nil && f.tailIntact && info.Size > 0 && info.Size+int64(len(lines)) > f.partMax {
		err = f.rotate()
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	h, err := f.fs.OpenFile(f.name, vfs.Write|vfs.Create|vfs.Private)
	if err != nil {
		return err
	}
	return errors.Join(f.appendTo(h, lines), h.Close())
}

func (f *file) appendTo(h vfs.File, lines []byte) error {
	size, err := h.Size()
	if err == nil && !f.tailIntact {
		size, err = repairTail(h, size)
	}
	if err != nil {
		return err
	}
	_, err = h.WriteAt(lines, size)
	if err == nil {
		err = h.SyncData()
	}
	if err == nil && size == 0 {
		err = f.fs.SyncDir(path.Dir(f.name))
	}
	f.tailIntact = err == nil
	if err != nil { // Remove the partial write, because the caller retries the same lines.
		f.tailIntact = h.Truncate(size) == nil
	}
	return err
}

// rotate renames the active log to .1 and shifts the older files up. If all rotated files exist, it first frees the
// second oldest by merging that file's administrative changes into the oldest. Each step is made durable before the
// next step overwrites the moved file's old name.
func (f *file) rotate() error {
	free := 1
	for free < parts && f.exists(free) {
		free++
	}
	if free == parts {
		err := f.keepChanges()
		free = parts - 2
		if errors.Is(err, vfs.ErrNoSpace) {
			free, err = parts-1, nil // The disk is full. Drop the oldest file, because current events matter more.
		}
		if err != nil {
			return err
		}
	}
	for i := free; i > 0; i-- {
		err := f.fs.Rename(f.part(i-1), f.part(i))
		if err == nil {
			err = f.fs.SyncDir(path.Dir(f.name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *file) part(i int) string {
	if i == 0 {
		return f.name
	}
	return fmt.Sprintf("%s.%d", f.name, i)
}

func (f *file) exists(i int) bool {
	_, err := f.fs.Stat(f.part(i))
	return err == nil
}

// repairTail truncates the incomplete or damaged lines that a crash left at the end of the log, and returns the new
// size. If the file is not an audit log, repairTail returns an error and changes nothing.
func repairTail(h vfs.File, size int64) (int64, error) {
	head := make([]byte, min(size, int64(len(linePrefix))))
	if err := vfs.ReadFull(h, head, 0); err != nil {
		return 0, err
	}
	if !strings.HasPrefix(linePrefix, string(head)) && strings.Trim(string(head), "\x00") != "" {
		return 0, fmt.Errorf("%s is not an audit log: set audit.log.file to the name of another file", h.Name())
	}
	from := max(0, size-repairMax)
	tail := make([]byte, size-from)
	if err := vfs.ReadFull(h, tail, from); err != nil {
		return 0, err
	}
	if from > 0 {
		begin := bytes.IndexByte(tail, '\n') + 1
		from, tail = from+int64(begin), tail[begin:]
	}
	good := from + int64(wholeLines(tail))
	if good == size {
		return size, nil
	}
	return good, h.Truncate(good)
}

// wholeLines returns the length in bytes of the leading lines that are complete and valid JSON.
func wholeLines(text []byte) (n int) {
	for line := range bytes.Lines(text) {
		if !bytes.HasSuffix(line, []byte("\n")) || !json.Valid(line) {
			break
		}
		n += len(line)
	}
	return n
}
