package resend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/produce"
	"holdfast/internal/protocol/record"
)

// LedgerOf returns the name of the resend ledger topic, which records which dead letters of deadLetterTopic were
// resent.
func LedgerOf(deadLetterTopic string) string { return deadLetterTopic + ".holdfast-resent" }

// openLedger reads the whole resend ledger topic. A ledger topic that does not exist counts as empty.
func (r *run) openLedger(ctx context.Context) error {
	name := LedgerOf(r.deadLetterTopic.name)
	x, silent, err := r.offsetsOf(ctx, name)
	if isGone(err) && len(silent) == 0 {
		return nil
	}
	if err = errors.Join(err, silent[0]); err != nil {
		return fmt.Errorf("find out which dead letters were sent before: %w", err)
	}
	r.ledgerTopic, r.ledger.next = &topicRef{name, x.id}, x.starts[0]
	return r.readLedger(ctx, x.ends[0])
}

func (r *run) createLedger(ctx context.Context) error {
	name := LedgerOf(r.deadLetterTopic.name)
	settings := map[string]*string{"cleanup.policy": new("delete"), "retention.ms": new("-1"), "retention.bytes": new("-1")}
	err := r.retry(ctx, func(ctx context.Context) error {
		answer, err := kadm.NewClient(r.Client).CreateTopic(ctx, 1, -1, settings, name)
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return &ops.BrokerError{Err: err, Message: answer.ErrMessage}
		}
		if _, err := r.lookUp(ctx, name); err != nil {
			// The error is not wrapped, so that an unknown topic is retried here rather than treated as permanent.
			return fmt.Errorf("the brokers do not show it yet: %v", err)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("create topic %s, which notes the dead letters that were sent: %w", name, err)
	}
	if err := r.openLedger(ctx); err != nil || r.ledgerTopic != nil {
		return err
	}
	return fmt.Errorf("topic %s was deleted meanwhile", name)
}

func (r *run) readLedger(ctx context.Context, end int64) error {
	err := r.eachBatch(ctx, *r.ledgerTopic, span{0, r.ledger.next, end}, func(_ record.Header, batch []byte) error {
		return record.Iterate(batch, r.plan.limits.Unpacked, func(x record.Record) error {
			if at := int64(x.Offset); at < r.ledger.next || at >= end || string(x.Key) != r.plan.Group {
				return nil
			}
			return r.apply(x)
		})
	})
	if err != nil {
		return fmt.Errorf("read topic %s: %w", r.ledgerTopic.name, err)
	}
	r.ledger.next = end
	return nil
}

func (r *run) apply(x record.Record) error {
	at := int64(x.Offset)
	e, err := parseEntry(x.Value)
	if e.Claim != nil {
		e.Claim.written = x.Timestamp
	}
	switch {
	case err != nil:
		return failure.WithFix(fmt.Errorf("offset %d is no note of `group resend`: %w", at, err),
			"Use the newest holdfast. If the topic is deleted, every dead letter counts as not sent.")
	case e.Outcome != nil:
		r.ledger.applyOutcome(e.Outcome)
	case r.ledger.applyClaim(at, e.Claim) && r.claiming != nil && e.Claim.Producer == r.claiming.Producer:
		r.won = e.Claim
	}
	return r.checkMemory()
}

// appendEntry appends an entry to the ledger topic, and then reads the ledger up to and including that entry. A
// retry may append the entry twice.
func (r *run) appendEntry(ctx context.Context, e entry) error {
	e.Version = entryVersion
	value, err := json.Marshal(e)
	if err != nil {
		return err
	}
	written := &kgo.Record{Topic: r.ledgerTopic.name, Key: []byte(r.plan.Group), Value: value, Timestamp: r.Clock.Now()}
	write := func(ctx context.Context) error { return produce.ProduceOne(ctx, r.Client, written, produce.Java) }
	if err := r.retry(ctx, write); err != nil {
		return fmt.Errorf("write to topic %s, which notes the dead letters that were sent: %w", written.Topic, err)
	}
	if written.Offset < r.ledger.next {
		return fmt.Errorf("topic %s has lost records meanwhile, or was made anew", written.Topic)
	}
	return r.readLedger(ctx, written.Offset+1)
}
