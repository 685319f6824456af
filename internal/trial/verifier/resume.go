package verifier

import (
	"context"
	"fmt"
	"io"

	"holdfast/internal/platform/units"
	"holdfast/internal/trial/ackfile"
	"holdfast/internal/trial/history"
)

// FromFile loads the acknowledgement file of an earlier run, and returns a Verifier on which Check can be called.
func FromFile(ctx context.Context, o Options, file *ackfile.Reader) (*Verifier, error) {
	h := file.Header
	t, err := openTopic(o, h.Topic, identity{cluster: h.ClusterID, topic: h.TopicID})
	if err != nil {
		return nil, err
	}
	w := newVerifier(o, t, h)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.loadAcksLocked(ctx, file); err != nil {
		w.Close()
		return nil, err
	}
	w.longest = file.Pause
	if !file.Ended {
		w.notes = append(w.notes, "the run was killed or still goes on, so its last acknowledgements may be missing from the file")
	}
	if file.Torn > 0 {
		w.notes = append(w.notes, fmt.Sprintf("the last %s not count", units.PluralAs(file.Torn,
			"byte of the file was not written completely, and does", "bytes of the file were not written completely, and do")))
	}
	if file.Damaged > 0 {
		w.unverified = append(w.unverified, fmt.Sprintf("%s damaged: what was noted there cannot be checked",
			units.PluralAs(file.Damaged, "byte of the file is", "bytes of the file are")))
	}
	return w, nil
}

func (w *Verifier) loadAcksLocked(ctx context.Context, file *ackfile.Reader) error {
	for {
		acks, err := file.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		l := w.partitions[acks.Partition]
		if err := w.assumeSentLocked(ctx, l, acks.Counter+acks.Count-1); err != nil {
			return err
		}
		for i := range acks.Count {
			w.ackLocked(l, history.Value{Writer: l.writer, Counter: acks.Counter + i}, acks.OffsetOf(i))
		}
		if w.checker.Bytes() > historyMax {
			return errTooLong
		}
	}
}

// assumeSentLocked registers every record up to `counter` as sent. This is needed because the file lists only
// acknowledged records.
func (w *Verifier) assumeSentLocked(ctx context.Context, l *partitionState, counter uint32) error {
	for l.sent <= int64(counter) && ctx.Err() == nil {
		w.invokeLocked(l)
	}
	return ctx.Err()
}
