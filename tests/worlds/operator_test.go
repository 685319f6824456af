package worlds_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
)

// command is the work of one CLI invocation after it has connected.
type command func(context.Context, *ops.Conn) error

// runOnce connects as the CLI does, with the brokers in random order, and runs the command once.
func (s *site) runOnce(ctx context.Context, dice *rand.Rand, do command) error {
	c := ops.DefaultClient()
	c.Secured.Network = s.w.ground.Network.Host(clientHost)
	c.Brokers = slices.Clone(s.addresses)
	dice.Shuffle(len(c.Brokers), func(i, j int) { c.Brokers[i], c.Brokers[j] = c.Brokers[j], c.Brokers[i] })
	client, links, err := c.NewClient(clock.Real{})
	s.w.must(err)
	defer client.Close()
	if err := client.Ping(ctx); err != nil {
		return err
	}
	return do(ctx, &ops.Conn{Client: client, Links: links, Config: &c, Target: c.Target(), Clock: clock.Real{}})
}

// run repeats a command until it succeeds.
func (s *site) run(what string, dice *rand.Rand, do command) {
	s.w.insist(what, func(ctx context.Context) error { return s.runOnce(ctx, dice, do) })
}

// operate runs a command like a nervous operator, who may first interrupt it with Ctrl-C, and may run it again
// after it has succeeded.
func (s *site) operate(what string, dice *rand.Rand, do command) {
	if dice.IntN(2) == 0 {
		limit := between(dice, 5*time.Millisecond, 10*time.Millisecond) << dice.IntN(9)
		s.w.note("operator: %s, with Ctrl-C after %v", what, limit)
		ctx, cancel := context.WithCancel(context.Background())
		press := time.AfterFunc(limit, cancel)
		err := s.runOnce(ctx, dice, do)
		press.Stop()
		cancel()
		s.w.note("operator: %s has ended: %v", what, err)
	}
	for range oneOf(dice, 1, 1, 1, 2) {
		s.w.note("operator: %s", what)
		s.run(what, dice, do)
	}
}

// removal selects whether a deleted topic is kept for undelete or purged.
type removal int

const (
	keeping removal = iota
	purging
)

// deleteTopic deletes the topic that currently has the name. It deletes by topic id, so that a delayed request
// cannot hit a later topic.
func (s *site) deleteTopic(name string, how removal, dice *rand.Rand) {
	var id [16]byte
	s.w.insist("find "+name, func(ctx context.Context) error {
		t, err := s.describe(ctx, name)
		id = t.TopicID
		return err
	})
	s.operate("delete "+name, dice, func(ctx context.Context, c *ops.Conn) error {
		q := kmsg.NewPtrDeleteTopicsRequest()
		q.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}
		if how == purging {
			ops.DeletePermanently(q)
		}
		answer, err := q.RequestWith(ctx, c.Client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(answer.Topics[0].ErrorCode); !errors.Is(err, kerr.UnknownTopicID) {
			return err
		}
		return nil
	})
}
