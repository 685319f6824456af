package worlds_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// probeTimeout bounds one probe. A probe that gets no answer proves nothing, and is not repeated.
const probeTimeout = 5 * time.Second

// probe sends single requests for an acknowledged record of a tiered topic, and judges each answer.
func (t *tiering) probe(dice *rand.Rand) {
	s := oneOf(dice, t.history, t.history, t.ledger, t.pruned, t.pruned)
	written := s.acknowledgedBefore(time.Now())
	if len(written) == 0 {
		return
	}
	e, anyBroker := oneOf(dice, written...), oneOf(dice, t.w.main.brokers...)
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	topic, leader, err := s.site.leaderOf(ctx, s.topic, e.partition)
	if err != nil {
		return
	}
	if s.mayLack == nil {
		_, _, err := fetch(ctx, s.site.raw.Broker(int(anyBroker.id)), topic, e.partition, 0)
		if errors.Is(err, kerr.OffsetOutOfRange) {
			t.w.fail("%s answers OFFSET_OUT_OF_RANGE at offset 0 of %s, from which nothing was deleted", anyBroker.Host, s.topic)
		}
	}
	// A deposed leader may lack the record.
	if end, err := listOffset(ctx, leader, s.topic, e.partition, latest); err != nil || end <= e.offset {
		return
	}
	t.probeFetch(ctx, s, leader, topic, e)
	if s == t.history {
		t.probeTime(ctx, leader, written, e)
	}
}

// probeFetch fetches at the offset of record e. The answer may be empty or an error that clients retry.
func (t *tiering) probeFetch(ctx context.Context, s *stream, leader *kgo.Broker, topic kmsg.MetadataResponseTopic, e *entry) {
	// During a fault, a deposed leader may not know of a trim.
	isTrimmed := s == t.pruned && t.w.calmFor() > time.Second && e.offset < t.trims.confirmed.Load()
	got, next, err := fetch(ctx, leader, topic, e.partition, e.offset)
	s.mu.Lock()
	mayLack := s.mayLack != nil && s.mayLack(e, time.Now())
	s.mu.Unlock()
	switch {
	case errors.Is(err, kerr.OffsetOutOfRange) && !mayLack:
		t.w.fail("a fetch of %v of %s gets OFFSET_OUT_OF_RANGE, although nothing has deleted it", e, s.topic)
	case errors.Is(err, kerr.OffsetOutOfRange):
		if start, err := listOffset(ctx, leader, s.topic, e.partition, earliest); err == nil && start <= e.offset && t.w.calmFor() > soon {
			t.w.fail("a fetch of %v of %s gets OFFSET_OUT_OF_RANGE, although the log starts at %d", e, s.topic, start)
		}
	case err != nil || next == e.offset:
	case isTrimmed:
		t.w.fail("the trimmed %v of %s has returned", e, s.topic)
	case len(got.Records) == 0 || s.identify("a fetch", got.Records[0]) != e:
		t.w.fail("a fetch skips %v of %s, and goes on to offset %d", e, s.topic, next)
	default:
		t.w.tried("tiered, by a fetch")
	}
}

// probeTime looks up the timestamp of record e. `written` has the topic's records in the order of their timestamps.
func (t *tiering) probeTime(ctx context.Context, leader *kgo.Broker, written []*entry, e *entry) {
	want, at := e.offset, e.sent.UnixMilli()
	for _, other := range written {
		if other.partition == e.partition && other.sent.UnixMilli() >= at {
			want = min(want, other.offset)
		}
	}
	got, err := listOffset(ctx, leader, t.history.topic, e.partition, at)
	if err != nil {
		return
	}
	if got != want {
		t.w.fail("a look-up of the time of %v in %s gives offset %d, and not %d", e, t.history.topic, got, want)
	}
	t.w.tried("tiered, by a look-up by time")
}
