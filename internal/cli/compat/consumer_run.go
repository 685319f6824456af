package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
)

const (
	pollMax        = time.Second // pollMax limits one poll, and so how long a start offset can stay uncommitted.
	pollRecordsMax = 10_000
)

// consumerRun is the state of one run of kafka-console-consumer.
type consumerRun struct {
	*tool
	plan   *consumerPlan
	client *kgo.Client
	// clientReady is closed once `client` is set. Callbacks wait for it, because they can run before kgo.NewClient
	// returns.
	clientReady chan struct{}
	pending     pendingOffsets
	count       int       // count is the number of records printed or skipped.
	lastAt      time.Time // lastAt is when the last record was printed or skipped, or when the run started.
}

// deserializeError is the error for a record that the chosen deserializer rejects.
type deserializeError struct{ error }

// run consumes and prints records. As with Kafka's tool, broker errors and timeouts are printed but still give exit
// status 0.
func (c *consumerRun) run(ctx context.Context) error {
	c.lastAt = c.Streams.Clock.Now()
	err := c.awaitBroker(ctx)
	if err == nil {
		if err := c.join(); err != nil {
			return err
		}
		err = c.read(ctx)
		c.leave(ctx)
	}
	_, isUnreadable := errors.AsType[deserializeError](err)
	if err != nil && !isUnreadable && ctx.Err() == nil {
		c.Talk("error: %v", withException(err))
	}
	c.Talk("Processed a total of %d messages", c.count)
	if isUnreadable {
		return err
	}
	return nil
}

// awaitBroker waits until a broker responds. It detects a failed authentication, which the consuming client would
// retry forever.
func (c *consumerRun) awaitBroker(ctx context.Context) error {
	timeout := c.plan.idleMax
	if timeout < 0 {
		timeout = apiTimeout
	}
	s, err := c.open(c.plan.config, timeout)
	if err != nil {
		return err
	}
	defer s.close()
	for {
		_, err := s.awaitMetadata(ctx, noTopics)
		if err == nil || isFinal(err) || c.plan.idleMax >= 0 || ctx.Err() != nil {
			return err
		}
	}
}

func (c *consumerRun) join() (err error) {
	opts := slices.Concat(c.plan.config.Options(), c.plan.options)
	if c.plan.isMember {
		opts = append(opts, kgo.AdjustFetchOffsetsFn(c.resolveStartOffsets), kgo.OnPartitionsRevoked(c.pending.forget),
			kgo.OnPartitionsLost(c.pending.forget))
	}
	c.clientReady = make(chan struct{})
	defer close(c.clientReady)
	c.client, err = kgo.NewClient(opts...)
	return err
}

// leave closes the client and leaves the group, so that the next run gets the partitions at once. It gives up if
// the broker does not respond.
func (c *consumerRun) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ops.DialTimeout)
	defer cancel()
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		c.client.CloseAllowingRebalance()
	}()
	select {
	case <-closed:
	case <-ctx.Done():
	}
}

func (c *consumerRun) read(ctx context.Context) error {
	for ctx.Err() == nil && (c.plan.most == unlimited || c.count < c.plan.most) {
		wait, most := pollMax, pollRecordsMax
		if c.plan.idleMax >= 0 {
			if wait = min(wait, c.plan.idleMax-c.Streams.Clock.Since(c.lastAt)); wait <= 0 {
				return &timeoutError{after: c.plan.idleMax, last: c.noRecordsError()}
			}
		}
		if c.plan.most != unlimited {
			most = min(most, c.plan.most-c.count)
		}
		if err := c.poll(ctx, wait, most); err != nil {
			return err
		}
	}
	return nil
}

// noRecordsError explains why --timeout-ms expired without a record. It points out if the consumer had not joined
// its group yet, which takes a few seconds at first.
func (c *consumerRun) noRecordsError() error {
	if _, generation := c.client.GroupMetadata(); c.plan.isMember && generation < 0 {
		return errors.New("no record has come: the consumer had not joined its group yet, so try a longer --timeout-ms")
	}
	return errors.New("no record has come")
}

// poll prints the records of one poll and commits their offsets, before it allows a rebalance to move the
// partitions to another member.
func (c *consumerRun) poll(ctx context.Context, wait time.Duration, most int) error {
	pollCtx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	fetches := c.client.PollRecords(pollCtx, most)
	defer c.client.AllowRebalance()
	before := c.count
	err := c.write(fetches.Records())
	if c.plan.hasCommits {
		if err := c.pending.commit(ctx, c.client); err != nil {
			c.Talk("warning: the commit has failed, so the group may read some records again: %v", withException(err))
		}
	}
	// Restart the idle timer only after writing, so that a slow reader of stdout does not count as an idle topic.
	if c.count > before {
		c.lastAt = c.Streams.Clock.Now()
	}
	for _, failed := range fetches.Errors() {
		if endsReading(failed.Err) {
			err = cmp.Or(err, failed.Err)
		}
	}
	return err
}

// endsReading reports whether a fetch error is one that the client cannot recover from by itself.
func endsReading(err error) bool {
	rejoins := []error{kerr.IllegalGeneration, kerr.UnknownMemberID, kerr.RebalanceInProgress, kerr.FencedMemberEpoch,
		kerr.StaleMemberEpoch}
	return errors.Is(err, errNoOffset) || isFinal(err) && !slices.ContainsFunc(rejoins, func(e error) bool { return errors.Is(err, e) })
}

// write prints the records and advances the pending offsets past them. It stops at the first record that cannot be
// deserialized, unless --skip-message-on-error is set.
func (c *consumerRun) write(records []*kgo.Record) error {
	var text []byte
	var bad error
	count := 0
	for i, r := range records {
		if r.Attrs.IsControl() {
			continue
		}
		var err error
		if text, err = c.plan.format.appendRecord(text, r); err != nil && !c.plan.skipsBad {
			records, bad = records[:i], deserializeError{err}
			break
		}
		if err != nil {
			c.Talk("warning: skipped %v", err)
		}
		count++
	}
	if len(text) > 0 {
		if _, err := command.Verbatim(c.Streams.Out).Write(text); err != nil {
			return fmt.Errorf("unable to write to standard out: %w", err)
		}
	}
	c.count += count
	c.pending.advance(records)
	return bad
}
