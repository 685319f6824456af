package resend

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops"
	"holdfast/internal/ops/leaders"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/record"
)

const (
	retryDelay = 200 * time.Millisecond
	fetchBytes = 1 << 20
)

// cluster sends requests to partition leaders, and reloads a topic's metadata after a failed attempt.
type cluster struct {
	*ops.Conn
	timeout time.Duration
	mu      sync.Mutex // mu guards topics. No other lock is taken while it is held.
	topics  map[string]*scan.Topic
	// fetched counts the bytes that eachBatch has read. If fetchedMax is not 0, eachBatch fails beyond that limit.
	fetched, fetchedMax int
}

// permanentError marks an error that a retry cannot fix.
type permanentError struct{ error }

func (f permanentError) Unwrap() error { return f.error }

func isPermanent(err error) bool {
	if _, is := errors.AsType[permanentError](err); is {
		return true
	}
	code, is := errors.AsType[*kerr.Error](err)
	return is && !code.Retriable
}

// retry calls `ask` until it succeeds, fails permanently, or c.timeout has passed.
func (c *cluster) retry(ctx context.Context, ask func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	for {
		err := ask(ctx)
		if err == nil || isPermanent(err) || !clock.Wait(ctx, c.Clock, retryDelay, nil) {
			return err
		}
	}
}

// withTopic calls `ask` with the topic's metadata and retries on errors, with fresh metadata each time. It fails at
// once if the topic does not exist.
func (c *cluster) withTopic(ctx context.Context, name string, ask func(context.Context, *scan.Topic) error) error {
	c.mu.Lock()
	t := c.topics[name]
	c.mu.Unlock()
	return c.retry(ctx, func(ctx context.Context) (err error) {
		if t == nil {
			if t, err = c.lookUp(ctx, name); err != nil {
				return err
			}
		}
		err = ask(ctx, t)
		t = nil
		return err
	})
}

func (c *cluster) lookUp(ctx context.Context, name string) (*scan.Topic, error) {
	t, err := scan.OpenTopic(ctx, c.Client, name)
	if isGone(err) {
		return nil, permanentError{err}
	}
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.topics[name] = t
	return t, nil
}

func isGone(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException)
}

// topicRef identifies a topic by name and id, so that a deleted and recreated topic is detected.
type topicRef struct {
	name string
	id   [16]byte
}

func (c *cluster) withSameTopic(ctx context.Context, l topicRef, ask func(context.Context, *scan.Topic) error) error {
	return c.withTopic(ctx, l.name, func(ctx context.Context, t *scan.Topic) error {
		if t.ID != l.id {
			return permanentError{fmt.Errorf("topic %s was made anew meanwhile", l.name)}
		}
		return ask(ctx, t)
	})
}

// offsetsOf returns the id of a topic, and the log start and end offsets of its partitions. `silent` holds the
// error of each partition whose leader did not report its offsets; those offsets are 0.
func (c *cluster) offsetsOf(ctx context.Context, name string) (x topicOffsets, silent map[int32]error, err error) {
	err = c.withTopic(ctx, name, func(ctx context.Context, t *scan.Topic) error {
		if !t.MayRead() {
			return fmt.Errorf("topic %s: %w", name, kerr.TopicAuthorizationFailed)
		}
		all := slices.Sorted(maps.Keys(t.Partitions))
		starts, ends := t.List(ctx, all, leaders.Start), t.List(ctx, all, leaders.Stable)
		x, silent = topicOffsets{t.ID, make([]int64, len(all)), make([]int64, len(all))}, map[int32]error{}
		var last error
		for i, p := range all {
			if err := errors.Join(starts[p].Err, ends[p].Err); err != nil {
				silent[p], last = err, err
				continue
			}
			x.starts[i], x.ends[i] = starts[p].Offset, ends[p].Offset
		}
		return last
	})
	if len(silent) > 0 && len(silent) < len(x.ends) && ctx.Err() == nil {
		err = nil
	}
	return x, silent, err
}

// unreadError is a failed fetch, as opposed to an error from the callback that processes the batches.
type unreadError struct {
	from int64
	err  error
}

func (e *unreadError) Error() string {
	return fmt.Sprintf("offset %d cannot be read: %v", e.from, e.err)
}
func (e *unreadError) Unwrap() error { return e.err }

// span is the half-open range of offsets [from, end) in one partition.
type span struct {
	partition int32
	from, end int64
}

// eachBatch calls `take` for each batch in the span. It skips transaction markers, aborted transactions, and
// offsets that retention has deleted.
func (c *cluster) eachBatch(ctx context.Context, l topicRef, s span, take func(record.Header, []byte) error) error {
	for s.from < s.end {
		if c.fetchedMax > 0 && c.fetched > c.fetchedMax {
			return ErrTooMany
		}
		var batches []scan.Batch
		err := c.withSameTopic(ctx, l, func(ctx context.Context, t *scan.Topic) (err error) {
			batches, err = scan.FetchBatches(ctx, t, t.At(s.partition, s.from, fetchBytes))
			if errors.Is(err, kerr.OffsetOutOfRange) {
				starts := t.List(ctx, []int32{s.partition}, leaders.Start)
				if start := starts[s.partition]; start.Err == nil && start.Offset > s.from {
					s.from, err = start.Offset, nil
				}
			}
			return err
		})
		if err != nil {
			return &unreadError{s.from, err}
		}
		for _, b := range batches {
			s.from, c.fetched = int64(b.End()), c.fetched+len(b.Bytes)
			if int64(b.BaseOffset) >= s.end || b.Attributes.Control() || b.Outcome == scan.Aborted {
				continue
			}
			if err := take(b.Header, b.Bytes); err != nil {
				return err
			}
		}
	}
	return nil
}
