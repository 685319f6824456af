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

// crew is the share consumers of one group. Each is a separate client, and accepts the records of a poll with its
// next poll.
type crew struct {
	*system
	name    string // label in the reported metrics
	group   string
	workers []*kgo.Client
	each    time.Duration           // processing time per record
	fails   func(offset int64) bool // fails selects the records to release. If it is nil, all records succeed.

	jobs     atomic.Int64 // first deliveries
	repeated atomic.Int64 // redeliveries
	refused  atomic.Int64 // acknowledgements that the broker rejected
}

func (s *system) startConsumers(b *testing.B, group string, workers int, opts ...kgo.Opt) *crew {
	c := &crew{system: s, name: s.name, group: group}
	for range workers {
		cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(strings.Split(s.Addr(), ",")...), kgo.DisableClientMetrics(),
			// the Java client's default
			kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(500 * time.Millisecond),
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

// awaitAssignments waits until every share consumer has received its group's final assignment.
func awaitAssignments(b *testing.B, crews []*crew) {
	for _, c := range crews {
		c.awaitMembers(b)
	}
	time.Sleep(6 * time.Second) // Wait for Kafka's next assignment and one heartbeat.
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

// work lets all consumers poll until the time limit, or until they have received `most` new records.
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

func (c *crew) closeAll() {
	var all sync.WaitGroup
	for _, cl := range c.workers {
		all.Go(func() {
			cl.MarkAcks(kgo.AckAccept)
			cl.Close()
		})
	}
	all.Wait()
}
