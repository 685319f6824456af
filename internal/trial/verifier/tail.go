package verifier

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
)

// tail reads a partition while it is being written. Every record that a consumer could read must still be there in
// the final check.
func (w *Verifier) tail(ctx context.Context, l *partitionState) {
	var at *partitionLocation
	for ctx.Err() == nil {
		var more bool
		var err error
		if at == nil {
			at, err = w.topic.locate(ctx, w.topic.client, l.partition())
		}
		if err == nil {
			more, err = w.follow(ctx, l, at)
		}
		if err != nil {
			at = nil
		}
		if ctx.Err() == nil {
			w.setReadError(l, err)
		}
		if !more {
			sleep(ctx, w.o.Clock, retryDelay)
		}
	}
}

func (w *Verifier) setReadError(l *partitionState, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l.readErr = err
}

// follow fetches once from the partition, passes the records to the checker, and reports whether more are
// available.
func (w *Verifier) follow(ctx context.Context, l *partitionState, at *partitionLocation) (bool, error) {
	w.mu.Lock()
	reader, offset := l.reader, l.next
	w.mu.Unlock()
	got, err := w.topic.fetch(ctx, at, offset)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return false, w.skipDeleted(ctx, l, at)
	}
	if err != nil {
		return false, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if l.reader != reader { // An acknowledgement has rewound the reader during the fetch, so the response is stale.
		return true, nil
	}
	for _, r := range got.records {
		switch v, err := history.Decode(r.Value); {
		case !w.isOurs(r):
			w.checker.PollForeign(reader, l.tp, kafka.Offset(r.Offset))
		case err != nil:
			w.checker.PollCorrupt(reader, l.tp, kafka.Offset(r.Offset), err)
		default:
			w.checker.Poll(reader, l.tp, kafka.Offset(r.Offset), v)
		}
	}
	l.next = got.next
	return got.more, nil
}

// skipDeleted handles OFFSET_OUT_OF_RANGE by advancing the reader to the log start offset. A reader that is past
// the log end stays where it is, because the next acknowledgement shows where the log continues.
func (w *Verifier) skipDeleted(ctx context.Context, l *partitionState, at *partitionLocation) error {
	start, err := w.topic.offset(ctx, at, logStart)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if start <= l.next {
		return errors.New("the log ends before what was already read")
	}
	l.next, l.reader = start, w.newReaderLocked()
	return nil
}
