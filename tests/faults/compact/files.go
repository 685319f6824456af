package compact

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Segment is a .log file of a partition.
type Segment struct {
	Path    string
	Base    kafka.Offset
	Cleaned bool // Cleaned is true if compaction wrote the file.
	Size    int64
	Batches []Batch
}

// Batch is a record batch that was read from a segment file.
type Batch struct {
	record.Header
	Records []record.Record
}

// Log holds the segments of a partition in offset order.
type Log []Segment

var segmentName = regexp.MustCompile(`^(\d{20})(\.[^.]+)?\.log$`)

// IsCleaned reports whether `name` is the name of a .log file that compaction has written.
func IsCleaned(name string) bool {
	m := segmentName.FindStringSubmatch(name)
	return m != nil && m[2] != ""
}

// ErrOverlap means that two segment files cover the same offset. This happens while both the input and the output
// files of a compaction round exist.
var ErrOverlap = errors.New("two files cover the same offset")

// ReadLog reads every .log file of a partition whose broker was shut down cleanly. It returns an error if the
// batches have a gap or an overlap in their offsets.
func ReadLog(dir string) (Log, error) {
	log, err := list(dir)
	if err != nil {
		return nil, err
	}
	return log, log.read()
}

// ReadCleaned reads a partition's segments up to the last compacted file, and returns the later segments unread as
// `dirty`. Unlike ReadLog, it works on a running or killed broker, whose newest batches may not be in the segment
// files yet.
func ReadCleaned(dir string) (clean, dirty Log, err error) {
	log, err := list(dir)
	n := len(log)
	for n > 0 && !log[n-1].Cleaned {
		n--
	}
	clean, dirty = log[:n], log[n:]
	if err = errors.Join(err, clean.read()); err == nil && n > 0 && len(dirty) > 0 {
		err = dirty[0].follows(clean.Active())
	}
	return clean, dirty, err
}

func list(dir string) (log Log, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		m := segmentName.FindStringSubmatch(e.Name())
		if m == nil {
			continue
		}
		base, err := strconv.ParseInt(m[1], 10, 64)
		if err != nil {
			return nil, err
		}
		if len(log) > 0 && log.Active().Base == kafka.Offset(base) {
			return nil, fmt.Errorf("%w: %s and %s", ErrOverlap, log.Active().Path, e.Name())
		}
		log = append(log, Segment{Path: filepath.Join(dir, e.Name()), Base: kafka.Offset(base), Cleaned: m[2] != ""})
	}
	if len(log) == 0 {
		return nil, fmt.Errorf("%s has no segment", dir)
	}
	return log, nil
}

func (l Log) read() error {
	for i := range l {
		if i > 0 {
			if err := l[i].follows(l[i-1]); err != nil {
				return err
			}
		}
		if err := l[i].read(); err != nil {
			return fmt.Errorf("%s, behind offset %d: %w", l[i].Path, l[i].End(), err)
		}
	}
	return nil
}

func (s Segment) follows(before Segment) error {
	switch {
	case s.Base < before.End():
		return fmt.Errorf("%w: %s and %s", ErrOverlap, before.Path, filepath.Base(s.Path))
	case s.Base > before.End():
		return fmt.Errorf("%s ends at %d, and the next file is %s", before.Path, before.End(), filepath.Base(s.Path))
	}
	return nil
}

func (s *Segment) read() error {
	rest, err := os.ReadFile(s.Path)
	if err != nil {
		return err
	}
	s.Size = int64(len(rest))
	for len(rest) > 0 {
		h, err := record.ParseHeader(rest)
		switch {
		case err != nil:
			return err
		case h.Size() > len(rest):
			return errors.New("a batch is incomplete")
		case h.BaseOffset != s.End():
			return fmt.Errorf("the next batch begins at %d", h.BaseOffset)
		}
		b := Batch{Header: h}
		err = errors.Join(record.Verify(rest[:h.Size()]), record.Iterate(rest[:h.Size()], 0, func(r record.Record) error {
			b.Records = append(b.Records, r)
			return nil
		}))
		if err != nil {
			return err
		}
		s.Batches, rest = append(s.Batches, b), rest[h.Size():]
	}
	return nil
}

// End returns the offset after the segment's last batch.
func (s Segment) End() kafka.Offset {
	if len(s.Batches) == 0 {
		return s.Base
	}
	return s.Batches[len(s.Batches)-1].End()
}

// Active returns the active (last) segment.
func (l Log) Active() Segment { return l[len(l)-1] }

// End returns the log end offset.
func (l Log) End() kafka.Offset { return l.Active().End() }

// Batches returns the batches of all segments.
func (l Log) Batches() (all []Batch) {
	for _, s := range l {
		all = append(all, s.Batches...)
	}
	return all
}

// Records returns the records of all batches in the log.
func (l Log) Records() (all []record.Record) {
	for _, b := range l.Batches() {
		all = append(all, b.Records...)
	}
	return all
}
