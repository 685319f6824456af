package ackfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"holdfast/internal/platform/vfs"
)

// File is the destination of a Writer, normally an *os.File.
type File interface {
	io.Writer
	Sync() error
}

// Create creates an empty file and fsyncs its directory, so that the file survives a power failure. It fails if the
// file already exists.
func Create(name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return nil, err
	}
	if err := (vfs.OS{}).SyncDir(filepath.Dir(name)); err != nil {
		return nil, errors.Join(err, f.Close(), os.Remove(name))
	}
	return f, nil
}

// Writer records acknowledgements in a file. Ack and Paused never wait for the disk and are safe for concurrent
// use. Sync and End must be called by one goroutine at a time.
type Writer struct {
	file   File
	failed error

	mu      sync.Mutex
	waiting [][]Acks // waiting holds, by partition, the acknowledgements that are not yet written.
	pause   *Pause
}

// NewWriter writes the header to an empty file, fsyncs it, and returns a Writer for the file.
func NewWriter(file File, h Header) (*Writer, error) {
	if err := h.check(); err != nil {
		return nil, fmt.Errorf("begin the file of acknowledgements: %w", err)
	}
	header, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	w := &Writer{file: file, waiting: make([][]Acks, len(h.Starts))}
	if err := w.write(appendLine(fmt.Appendf(nil, "%s%d\n", magic, version), "run %s", header)); err != nil {
		return nil, err
	}
	return w, nil
}

// Ack buffers the acknowledgement of one record. Within a partition, `counter` must increase from call to call.
func (w *Writer) Ack(partition int32, counter uint32, offset int64, at time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if list := w.waiting[partition]; len(list) > 0 {
		last := &list[len(list)-1]
		if last.Count < countMax && counter == last.Counter+last.Count && offset == last.OffsetOf(last.Count) {
			last.Count++
			last.At = at.UnixMilli()
			return
		}
	}
	one := Acks{Partition: partition, Counter: counter, Count: 1, Offset: offset, At: at.UnixMilli()}
	w.waiting[partition] = append(w.waiting[partition], one)
}

// Paused buffers p as the run's longest pause so far.
func (w *Writer) Paused(p Pause) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pause = &p
}

// Sync writes the buffered acknowledgements to the file and fsyncs it.
func (w *Writer) Sync() error { return w.write(w.take()) }

// End calls Sync, and then writes the end line, which marks the file as complete.
func (w *Writer) End(at time.Time) error {
	if err := w.Sync(); err != nil {
		return err
	}
	return w.write(appendLine(nil, "end %d", at.UnixMilli()))
}

// take formats the buffered acknowledgements and pause as lines, and empties the buffer.
func (w *Writer) take() (lines []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for partition, list := range w.waiting {
		for _, a := range list {
			lines = appendLine(lines, "ack %d %d %d %d %d", a.Partition, a.Counter, a.Count, a.Offset, a.At)
		}
		w.waiting[partition] = list[:0]
	}
	if p := w.pause; p != nil {
		lines = appendLine(lines, "pause %d %d %d", p.Partition, p.Length.Milliseconds(), p.Ended.UnixMilli())
		w.pause = nil
	}
	return lines
}

func (w *Writer) write(lines []byte) error {
	if w.failed != nil || len(lines) == 0 {
		return w.failed
	}
	_, err := w.file.Write(lines)
	if err == nil {
		err = w.file.Sync()
	}
	if err != nil {
		w.failed = fmt.Errorf("write the file of acknowledgements: %w", err)
	}
	return w.failed
}
