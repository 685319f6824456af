//go:build rig

package queues_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/sites"
)

// crew is the workers of one group. Each is a client of its own, and accepts the jobs of a poll with the next poll.
type crew struct {
	*system
	name    string // in the figures
	group   string
	workers []*kgo.Client
	each    time.Duration           // that a job takes
	fails   func(offset int64) bool // nil: no job does

	jobs     atomic.Int64 // first deliveries
	repeated atomic.Int64 // later ones
	refused  atomic.Int64 // acknowledgements of a partition
}

func (s *system) hire(b *testing.B, group string, workers int, opts ...kgo.Opt) *crew {
	c := &crew{system: s, name: s.name, group: group}
	for range workers {
		cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(strings.Split(s.Addr(), ",")...), kgo.DisableClientMetrics(),
			kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(500 * time.Millisecond), // as in Java
			kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
				if !results.Ok() {
					c.refused.Add(1)
				}
			})}, opts...)...)
		must(b, err)
		c.workers = append(c.workers, cl)
	}
	return c
}

// awaitAssignments returns when every worker has heard of its group's last assignment.
func awaitAssignments(b *testing.B, crews []*crew) {
	for _, c := range crews {
		c.awaitMembers(b)
	}
	time.Sleep(6 * time.Second) // Kafka's next assignment, and a heartbeat
}

func (c *crew) awaitMembers(b *testing.B) {
	sites.Await(b, "the workers have joined", func() error {
		r, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{c.group}}).RequestWith(b.Context(), c.client)
		if err != nil {
			return err
		}
		if n := len(r.Groups[0].Members); n < len(c.workers) {
			return fmt.Errorf("%d of %d at %s", n, len(c.workers), c.name)
		}
		return nil
	})
}

// work lets all workers poll for a time, or until they have taken the most jobs.
func (c *crew) work(limit time.Duration, most int64) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	most += c.jobs.Load()
	var all sync.WaitGroup
	for _, cl := range c.workers {
		all.Go(func() {
			for ctx.Err() == nil {
				var first, later int64
				cl.PollRecords(ctx, 500).EachRecord(func(r *kgo.Record) {
					if c.fails != nil && c.fails(r.Offset) {
						r.Ack(kgo.AckRelease)
					}
					if r.DeliveryCount() == 1 {
						first++
					} else {
						later++
					}
				})
				c.repeated.Add(later)
				if c.jobs.Add(first) >= most {
					cancel()
				}
				time.Sleep(time.Duration(first+later) * c.each)
			}
		})
	}
	all.Wait()
}

func (c *crew) dismiss() {
	var all sync.WaitGroup
	for _, cl := range c.workers {
		all.Go(func() {
			cl.MarkAcks(kgo.AckAccept)
			cl.Close()
		})
	}
	all.Wait()
}
