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
	Cleaned bool // a cleaner wrote it
	Size    int64
	Batches []Batch
}

// Batch is a stored batch.
type Batch struct {
	record.Header
	Records []record.Record
}

// Log is the segments of a partition, in the order of their offsets.
type Log []Segment

var segmentName = regexp.MustCompile(`^(\d{20})(\.[^.]+)?\.log$`)

// IsCleaned reports whether a cleaner has written the .log file of this name.
func IsCleaned(name string) bool {
	m := segmentName.FindStringSubmatch(name)
	return m != nil && m[2] != ""
}

// ErrOverlap says that the files which a round reads and those which it writes are both there.
var ErrOverlap = errors.New("two files cover the same offset")

// ReadLog reads every .log file of a partition whose broker was stopped in order. It fails unless
// their batches follow each other without a hole or an overlap.
func ReadLog(dir string) (Log, error) {
	log, err := list(dir)
	if err != nil {
		return nil, err
	}
	return log, log.read()
}

// ReadCleaned does the same up to the last cleaned file, and so may be used on a broker that runs
// or was killed: its newest batches need not be in their files. It also returns the others, unread.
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

// End is the offset behind the last batch.
func (s Segment) End() kafka.Offset {
	if len(s.Batches) == 0 {
		return s.Base
	}
	return s.Batches[len(s.Batches)-1].End()
}

// Active is the segment that is written to.
func (l Log) Active() Segment { return l[len(l)-1] }

// End is the offset behind the last batch.
func (l Log) End() kafka.Offset { return l.Active().End() }

// Batches are those of all segments.
func (l Log) Batches() (all []Batch) {
	for _, s := range l {
		all = append(all, s.Batches...)
	}
	return all
}

// Records are those of all batches.
func (l Log) Records() (all []record.Record) {
	for _, b := range l.Batches() {
		all = append(all, b.Records...)
	}
	return all
}
