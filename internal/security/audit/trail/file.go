package trail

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
	// parts is how many files there are at most: the log, and older parts of it with the
	// endings .1 (the newest) to .9. The oldest one keeps only what tells of changes.
	parts = 10
	// mendMax is how much of the end of the log may be damaged by a crash, in bytes: more
	// than is ever written at once.
	mendMax = 16 << 20
	// begins is what every line begins with, and so every audit log.
	begins = `{"time":"`
)

// file is the log on disk. It is opened for each write, so that an administrator may move or
// empty it at any time.
type file struct {
	fs      vfs.FS
	name    string
	partMax int64
	whole   bool // its end was looked at, and everything after that was written in full
}

// append adds whole lines. They are durable when it returns no error; otherwise none of them
// counts as written.
func (f *file) append(lines []byte) error {
	info, err := f.fs.Stat(f.name)
	if err == nil && f.whole && info.Size > 0 && info.Size+int64(len(lines)) > f.partMax {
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
	if err == nil && !f.whole {
		size, err = mend(h, size)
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
	f.whole = err == nil
	if err != nil { // they are written again
		f.whole = h.Truncate(size) == nil
	}
	return err
}

// rotate makes the log the newest of the older parts. Where all of them exist, the oldest one
// takes the changes of the one before it, which makes room. Each step is durable before the next,
// which would replace what it has moved.
func (f *file) rotate() error {
	free := 1
	for free < parts && f.exists(free) {
		free++
	}
	if free == parts {
		err := f.keepChanges()
		free = parts - 2
		if errors.Is(err, vfs.ErrNoSpace) {
			free, err = parts-1, nil // the oldest part goes: what happens today is worth more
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

// mend cuts what a crash has left of the last write, and returns the size after that. It
// changes no file that is not an audit log.
func mend(h vfs.File, size int64) (int64, error) {
	head := make([]byte, min(size, int64(len(begins))))
	if err := vfs.ReadFull(h, head, 0); err != nil {
		return 0, err
	}
	if !strings.HasPrefix(begins, string(head)) && strings.Trim(string(head), "\x00") != "" {
		return 0, fmt.Errorf("%s is not an audit log: set audit.log.file to the name of another file", h.Name())
	}
	from := max(0, size-mendMax)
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

// wholeLines is the length of the lines before the first one that is damaged.
func wholeLines(text []byte) (n int) {
	for line := range bytes.Lines(text) {
		if !bytes.HasSuffix(line, []byte("\n")) || !json.Valid(line) {
			break
		}
		n += len(line)
	}
	return n
}
