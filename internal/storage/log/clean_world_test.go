package log_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// cleaning is a segment replacement that may or may not have taken effect. If it has, only the batches `kept`
// remain in [from, to), and empty batches cover the other offsets.
type cleaning struct {
	from, to kafka.Offset
	kept     []appended
}

// clean replaces closed segments by compacted ones, while other operations run in between.
func (w *world) clean() error {
	if err := w.checkpoint(); err != nil {
		return err
	}
	closed := w.l.Closed()
	if len(closed) == 0 {
		return nil
	}
	first := w.r.IntN(len(closed))
	last := min(len(closed)-1, first+w.r.IntN(3))
	c := &cleaning{from: closed[first].Base, to: closed[last].End}
	r, err := w.l.Rewrite(c.from, c.to)
	if errors.Is(err, log.ErrOpen) { // The last segment was closed after the checkpoint began.
		return nil
	}
	if err != nil {
		return fmt.Errorf("begin to rewrite: %w", err)
	}
	for _, b := range w.batches {
		if b.base < c.from || b.end > c.to {
			continue
		}
		h := headerOf(b.data)
		switch keep := w.r.IntN(3) == 0; {
		case h.HasProducer() && !keep:
			b.data = record.AppendEmptied(nil, h)
		case !keep:
			continue
		}
		c.kept = append(c.kept, b)
		if err := r.Add(b.data); err != nil {
			r.Abandon()
			return ignoreFull(err)
		}
	}
	for range w.r.IntN(3) {
		if err := w.between(); err != nil {
			return err
		}
	}
	w.cleaning = c
	err = r.Replace()
	if errors.Is(err, log.ErrChanged) || errors.Is(err, log.ErrNoSpace) {
		w.cleaning = nil
		return nil
	}
	if err != nil {
		return err
	}
	return w.settleCleaning()
}

// between runs one random operation while segments are being rewritten.
func (w *world) between() error {
	switch w.r.IntN(8) {
	case 0:
		return w.truncate()
	case 1:
		return w.retain()
	case 2:
		return w.raise()
	case 3:
		return w.checkpoint()
	case 4:
		return w.flush()
	}
	return w.append()
}

// settleCleaning determines whether the log has the old or the new segments of a replacement. It must have one of
// the two sets completely.
func (w *world) settleCleaning() error {
	c := w.cleaning
	w.cleaning = nil
	if c == nil || c.to <= w.l.Start() {
		return nil
	}
	got, err := w.readBatches(max(c.from, w.l.Start()), c.to)
	if err != nil {
		return err
	}
	same := func(list []appended, b appended) bool {
		return slices.ContainsFunc(list, func(x appended) bool { return x.base == b.base && bytes.Equal(x.data, b.data) })
	}
	if !slices.ContainsFunc(got, func(b appended) bool { return !same(w.batches, b) }) {
		return nil // the old segments, or new ones with the same content
	}
	for _, b := range c.kept {
		if b.end > w.l.Start() && !same(got, b) {
			return fmt.Errorf("replaced [%d, %d): the batch at %d, which was kept, is missing or different", c.from, c.to, b.base)
		}
	}
	for _, b := range got {
		if h := headerOf(b.data); !same(c.kept, b) && (!h.IsEmpty() || h.HasProducer()) {
			return fmt.Errorf("replaced [%d, %d): the batch at %d is neither kept nor empty", c.from, c.to, b.base)
		}
	}
	before := slices.DeleteFunc(slices.Clone(w.batches), func(b appended) bool { return b.end > c.from })
	behind := slices.DeleteFunc(slices.Clone(w.batches), func(b appended) bool { return b.base < c.to })
	w.batches = slices.Concat(before, got, behind)
	return nil
}

// readBatches reads the batches that cover the offsets [from, to).
func (w *world) readBatches(from, to kafka.Offset) (got []appended, err error) {
	for from < min(to, w.l.End()) {
		r, err := w.l.Read(from, w.l.End(), 1<<20, true)
		if err != nil {
			return nil, err
		}
		b := make([]byte, r.Length)
		err = vfs.ReadFull(r.Source, b, r.Position)
		r.Source.Release()
		if err != nil {
			return nil, err
		}
		for from = r.End; len(b) > 0; {
			h := headerOf(b)
			if h.BaseOffset < to {
				got = append(got, appended{h.BaseOffset, h.End(), b[:h.Size()]})
			}
			b = b[h.Size():]
		}
	}
	return got, nil
}
