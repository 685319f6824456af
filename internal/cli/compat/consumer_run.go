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
	pollMax        = time.Second // so long a first offset may stay uncommitted
	pollRecordsMax = 10_000
)

// consuming is one run of kafka-console-consumer.
type consuming struct {
	*tool
	plan      *consumerPlan
	client    *kgo.Client
	made      chan struct{} // closed when client is set: the client calls back from its first moment
	positions positions
	count     int       // of records that were written out or skipped
	lastAt    time.Time // of the last of them, or of the start
}

// unreadable is the error of a record that a deserializer does not take.
type unreadable struct{ error }

// run has the status of Kafka's tool: whatever a broker says or fails to say, it is 0.
func (c *consuming) run(ctx context.Context) error {
	c.lastAt = c.Streams.Clock.Now()
	err := c.awaitBroker(ctx)
	if err == nil {
		if err := c.join(); err != nil {
			return err
		}
		err = c.read(ctx)
		c.leave(ctx)
	}
	_, isUnreadable := errors.AsType[unreadable](err)
	if err != nil && !isUnreadable && ctx.Err() == nil {
		c.Talk("error: %v", withException(err))
	}
	c.Talk("Processed a total of %d messages", c.count)
	if isUnreadable {
		return err
	}
	return nil
}

// awaitBroker finds a refused login, which the reading client would try again and again.
func (c *consuming) awaitBroker(ctx context.Context) error {
	patience := c.plan.idleMax
	if patience < 0 {
		patience = apiTimeout
	}
	s, err := c.open(c.plan.config, patience)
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

func (c *consuming) join() (err error) {
	opts := slices.Concat(c.plan.config.Options(), c.plan.options)
	if c.plan.isMember {
		opts = append(opts, kgo.AdjustFetchOffsetsFn(c.begin), kgo.OnPartitionsRevoked(c.positions.forget),
			kgo.OnPartitionsLost(c.positions.forget))
	}
	c.made = make(chan struct{})
	defer close(c.made)
	c.client, err = kgo.NewClient(opts...)
	return err
}

// leave gives the partitions to the next run at once, unless the broker is gone.
func (c *consuming) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ops.DialMax)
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

func (c *consuming) read(ctx context.Context) error {
	for ctx.Err() == nil && (c.plan.most == unlimited || c.count < c.plan.most) {
		wait, most := pollMax, pollRecordsMax
		if c.plan.idleMax >= 0 {
			if wait = min(wait, c.plan.idleMax-c.Streams.Clock.Since(c.lastAt)); wait <= 0 {
				return &timeoutError{after: c.plan.idleMax, last: c.silence()}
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

// silence says why nothing was read: the first join of a group takes some seconds.
func (c *consuming) silence() error {
	if _, generation := c.client.GroupMetadata(); c.plan.isMember && generation < 0 {
		return errors.New("no record has come: the consumer had not joined its group yet, so try a longer --timeout-ms")
	}
	return errors.New("no record has come")
}

// poll writes out what one poll brings, and commits it before the group may give the partitions to another member.
func (c *consuming) poll(ctx context.Context, wait time.Duration, most int) error {
	pollCtx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	fetches := c.client.PollRecords(pollCtx, most)
	defer c.client.AllowRebalance()
	before := c.count
	err := c.write(fetches.Records())
	if c.plan.hasCommits {
		if err := c.positions.commit(ctx, c.client); err != nil {
			c.Talk("warning: the commit has failed, so the group may read some records again: %v", withException(err))
		}
	}
	if c.count > before { // only now: a slow reader of the output is no silence of the topic
		c.lastAt = c.Streams.Clock.Now()
	}
	for _, failed := range fetches.Errors() {
		if endsReading(failed.Err) {
			err = cmp.Or(err, failed.Err)
		}
	}
	return err
}

// endsReading reports an error that the client does not get over by itself.
func endsReading(err error) bool {
	rejoins := []error{kerr.IllegalGeneration, kerr.UnknownMemberID, kerr.RebalanceInProgress, kerr.FencedMemberEpoch,
		kerr.StaleMemberEpoch}
	return errors.Is(err, errNoOffset) || isFinal(err) && !slices.ContainsFunc(rejoins, func(e error) bool { return errors.Is(err, e) })
}

// write shows records up to the first that cannot be shown, and moves the positions behind those that are out.
func (c *consuming) write(records []*kgo.Record) error {
	var text []byte
	var bad error
	count := 0
	for i, r := range records {
		if r.Attrs.IsControl() {
			continue
		}
		var err error
		if text, err = c.plan.format.appendRecord(text, r); err != nil && !c.plan.skipsBad {
			records, bad = records[:i], unreadable{err}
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
	c.positions.pass(records)
	return bad
}
