package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
)

func queueSettings(*world) []string {
	return []string{"group.share.min.record.lock.duration.ms", "1000", "group.share.record.lock.duration.ms", "5000",
		"group.share.min.heartbeat.interval.ms", "1000", "group.share.heartbeat.interval.ms", "1000"}
}

const deadLetters = "dlq.jobs"

// queue is a share group that must accept every record or send it to the dead letter topic.
type queue struct {
	*stream
	group    string
	accepted *work
	// confirmed has the records whose accept a broker has confirmed.
	confirmed *work
}

// beginQueues runs one long-lived share group and keeps creating new ones, whose first consumer joins as soon as
// the group's configs are confirmed.
func beginQueues(w *world) func() {
	s := w.lasting("jobs", replicasEach)
	w.main.createTopic(deadLetters, 1, config.DeadLettersKey, "true")
	s.writeRecords(3, w.dice("backlog"))
	s.load()
	lasting := s.newQueue("workers")
	w.repeat("worker", time.Second, func(dice *rand.Rand) {
		ctx, cancel := context.WithTimeout(w.loading, between(dice, 2*time.Second, 20*time.Second))
		defer cancel()
		lasting.serve(ctx, dice)
	})
	count := 0
	w.repeat("new queues", 4*time.Second, func(dice *rand.Rand) {
		count++
		s.newQueue(fmt.Sprint("newcomers", count)).finish(s.acknowledgedBefore(w.began.Add(5*time.Second)), dice)
	})
	return func() {
		s.judge()
		lasting.finish(s.acknowledgedBefore(time.Now()), w.dice("last worker"))
		w.meet("queues")
	}
}

func (s *stream) newQueue(group string) *queue {
	settings := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")},
			{Name: "errors.deadletterqueue.topic.name", Value: new(deadLetters)}}}
	s.w.insist("set the settings of "+group, func(ctx context.Context) error {
		q := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{settings}}
		answer, err := q.RequestWith(ctx, s.site.raw)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(answer.Resources[0].ErrorCode)
	})
	s.w.note("group %s is to begin at the earliest job", group)
	return &queue{stream: s, group: group, accepted: newWork(), confirmed: newWork()}
}

// serve runs one share consumer, which releases some records and rejects a few.
func (q *queue) serve(ctx context.Context, dice *rand.Rand) {
	var refusals atomic.Int64
	c := q.site.client(kgo.ShareGroup(q.group), kgo.ConsumeTopics(q.topic),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				refusals.Add(1)
				q.w.record("%s: an acknowledgement has failed: %v", q.group, err)
			}
		}))
	defer c.Close()
	for ctx.Err() == nil {
		before, taken := refusals.Load(), []*entry{}
		for _, r := range q.poll(ctx, c) {
			if e := q.identify("a worker", r); q.settle(r, e, dice) {
				taken = append(taken, e)
			}
		}
		if c.FlushAcks(ctx) == nil && refusals.Load() == before {
			for _, e := range taken {
				q.confirmed.add(e)
			}
		}
		<-time.After(200 * time.Millisecond)
	}
}

// settle acknowledges a record with a random type, and reports whether it was accepted.
func (q *queue) settle(r *kgo.Record, e *entry, dice *rand.Rand) bool {
	// A deposed leader that is not yet aware of it may redeliver a record whose accept its successor has confirmed.
	// That must stop soon after the fault ends.
	if q.confirmed.has(e) && q.w.calmFor() > soon {
		q.w.fail("group %s gets %v again, after its acceptance was confirmed", q.group, e)
	}
	status := kgo.AckAccept
	switch dice.IntN(30) {
	case 0:
		status = kgo.AckReject
	case 1, 2:
		status = kgo.AckRelease
	default:
		q.accepted.add(e)
	}
	q.w.record("%s: %v gets the acknowledgement %v", q.group, e, status)
	r.Ack(status)
	return status == kgo.AckAccept
}

// finish runs a share consumer until each record of `due` is accepted or in the dead letter topic.
func (q *queue) finish(due []*entry, dice *rand.Rand) {
	q.w.during(func(ctx context.Context) { q.serve(ctx, dice) }, func() {
		q.w.insist("group "+q.group+" finishes its jobs", func(ctx context.Context) error {
			letters, err := q.site.readOnce(ctx, deadLetters, 0)
			for _, r := range letters.records {
				if e := q.originalOf(r); e != nil {
					q.accepted.add(e)
				}
			}
			if open := q.accepted.covers(due); open != nil {
				return errors.Join(open, err)
			}
			return nil
		})
	})
}

// originalOf returns the original record of a dead letter, or nil if the dead letter belongs to another group.
func (q *queue) originalOf(letter *kgo.Record) *entry {
	for _, h := range letter.Headers {
		if h.Key == "__dlq.errors.group" && string(h.Value) != q.group {
			return nil
		}
	}
	value, err := nameOf(letter)
	q.mu.Lock()
	defer q.mu.Unlock()
	if err != nil || q.byValue[value] == nil {
		q.w.fail("the dead letter at offset %d is no job: %v, %v", letter.Offset, value, err)
	}
	return q.byValue[value]
}
