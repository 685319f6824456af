package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

const (
	// acquiredMax is the most records that a share consumer holds at once.
	acquiredMax = 500
	// shareFetchWait is the maximum wait of a ShareFetch. It is short because brokers are fetched from one at a
	// time, so an idle broker delays the others.
	shareFetchWait = 100 * time.Millisecond
	// finishMax is how long a share consumer keeps writing its acquired records after Ctrl-C. It is also the grace
	// period of a stopped --exec command.
	finishMax = 2 * time.Second
	// renewalsPerLock is the number of renewals within one acquisition lock's duration. Three leave time for a slow
	// renewal.
	renewalsPerLock = 3
	renewalMin      = 100 * time.Millisecond
)

// consumeShare consumes as a member of a share group. Releasing a record costs a delivery attempt, so it never
// acquires more records than -n has left. A client's fetch limit is fixed, so when fewer are left, a new client
// continues with half of the remainder.
func (c *consuming) consumeShare(ctx context.Context, opts []kgo.Opt) error {
	most := int64(acquiredMax)
	if c.left > 0 {
		most = min(most, c.left)
	}
	if c.exec != nil {
		most = 1
	}
	for ; c.left != 0 && ctx.Err() == nil; most = max(1, c.left/2) {
		w := &shareConsumer{consuming: c}
		var err error
		w.client, err = kgo.NewClient(append(slices.Clip(opts), kgo.ShareGroup(c.o.shareGroup), kgo.ConsumeTopics(c.chosen...),
			kgo.ShareMaxRecords(int32(most)), kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(shareFetchWait),
			kgo.ShareAckCallback(w.acks.note), kgo.WithHooks(&w.intake))...)
		if err != nil {
			return failure.Usagef("%v", err)
		}
		for err == nil && ctx.Err() == nil && (c.left < 0 || c.left >= most) {
			err = w.pollOnce(ctx, int(most))
		}
		w.leave(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

// shareConsumer is one member of a share group, with its own client.
type shareConsumer struct {
	*consuming
	client *kgo.Client
	acks   ackErrors
	intake intake
}

// ackErrors remembers the first failed acknowledgement of a share consumer. It needs a lock, because the client
// reports results from its own goroutine.
type ackErrors struct {
	mu    sync.Mutex
	first error
}

func (r *ackErrors) note(_ *kgo.Client, results kgo.ShareAckResults) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.first = display.CmpOr(r.first, results.Error())
}

func (r *ackErrors) take() (first error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first, r.first = r.first, nil
	return first
}

// pollOnce polls once, and handles and acknowledges the records. After an error the caller must not poll again,
// because the client would implicitly accept records that were not written.
func (w *shareConsumer) pollOnce(ctx context.Context, most int) error {
	records, faults := w.intake.next(ctx, w.client, most)
	if len(records) > 0 {
		stopped := w.handle(ctx, records)
		if err := display.CmpOr(stopped, w.confirm(ctx)); err != nil {
			return err
		}
	}
	for _, e := range faults {
		switch {
		case ctx.Err() != nil:
		case isAltered(e.Err):
			w.waitForCopy(ctx, e)
		case !w.passes(e.Err):
			return faultOf(e)
		}
	}
	return nil
}

func (w *shareConsumer) handle(ctx context.Context, records []*kgo.Record) error {
	if w.exec != nil {
		return w.execute(ctx, records[0]) // With --exec, only one record is acquired at a time.
	}
	return w.writeOut(ctx, records)
}

func (w *shareConsumer) renewalPause(r *kgo.Record) time.Duration {
	return max(r.AcquisitionDeadline().Sub(w.app.Streams.Clock.Now())/renewalsPerLock, renewalMin)
}

// writeOut prints the records and accepts each one once it has been flushed to stdout. While stdout is slow, it
// renews the acquisition locks of the rest.
func (w *shareConsumer) writeOut(ctx context.Context, records []*kgo.Record) error {
	writing, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	written := make(chan error, len(records))
	go w.write(writing, records, written)

	now := w.app.Streams.Clock
	every := w.renewalPause(records[0])
	renewal := now.NewTimer(every)
	defer renewal.Stop()
	interrupted := ctx.Done()
	var tooLate <-chan time.Time
	for len(records) > 0 {
		select {
		case err := <-written:
			if err != nil {
				return err
			}
			records[0].Ack(kgo.AckAccept)
			records = records[1:]
		case <-renewal.C():
			w.renew(ctx, records)
			renewal.Reset(every)
		case <-interrupted:
			interrupted, tooLate = nil, now.NewTimer(finishMax).C()
		case <-tooLate:
			w.app.Talk("stdout takes nothing: %s back to the group", units.PluralAs(len(records), "record goes", "records go"))
			return ctx.Err()
		}
	}
	return nil
}

// write prints the records and sends each result to `written`, stopping at the first error. Its goroutine may
// outlive the command if a write blocks forever.
func (w *shareConsumer) write(ctx context.Context, records []*kgo.Record, written chan<- error) {
	for _, r := range records {
		err := ctx.Err()
		if err == nil {
			err = w.print(ctx, r)
		}
		if err == nil {
			err = w.out.Flush()
		}
		if written <- err; err != nil {
			return
		}
	}
}

// renew renews the records' acquisition locks and waits for the response. An accept that overtook the renewal would
// be sent twice, and rejected.
func (w *shareConsumer) renew(ctx context.Context, records []*kgo.Record) {
	if w.forbidsRenewal {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, commitMax)
	defer cancel()
	w.client.MarkAcks(kgo.AckRenew, records...)
	_ = w.client.FlushAcks(ctx) // The error is ignored: a lost acquisition lock is reported when its record is accepted.
}

// confirm waits for the responses to the acknowledgements, even after Ctrl-C, so that printed records are not
// delivered again.
func (w *shareConsumer) confirm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commitMax)
	defer cancel()
	late := w.client.FlushAcks(ctx)
	switch err := display.CmpOr(w.acks.take(), late); {
	case err == nil:
	case errors.Is(err, kerr.GroupAuthorizationFailed), errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("accept records that were printed for share group %s (they will be delivered again): %w",
			display.Clean(w.o.shareGroup), err)
	case w.exec != nil:
		w.app.Talk("the answer for a job is not confirmed (%v); it may be delivered again%s", err, w.lockAdvice(ctx, err))
	default:
		w.app.Talk("records were printed, but their acceptance is not confirmed (%v); they may be delivered again%s",
			err, w.lockAdvice(ctx, err))
	}
	return nil
}

// lockAdvice returns a hint if an acquisition lock expired in a group that forbids renewals, and "" otherwise. It
// fetches the group's config again, since that may have changed during the run.
func (w *shareConsumer) lockAdvice(ctx context.Context, refusal error) string {
	if !errors.Is(refusal, kerr.InvalidRecordState) {
		return ""
	}
	group := w.o.shareGroup
	if s := sharesettings.SettingsOf(ctx, w.client, group)[group]; s.Err == nil {
		w.forbidsRenewal = s.ForbidsRenewal
	}
	if !w.forbidsRenewal {
		return ""
	}
	return fmt.Sprintf(". The group has share.renew.acknowledge.enable=false, so a job has to end within one lock: "+
		"raise its share.record.lock.duration.ms, or run `%s`",
		shell.Holdfast("group config set", group, "share.renew.acknowledge.enable=true"))
}

// leave leaves the share group, which releases the records that this consumer still holds, and closes the client.
func (w *shareConsumer) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveMax)
	defer cancel()
	// A non-transient error means that this consumer is not a member anyway.
	if err := w.client.LeaveGroupContext(ctx); err != nil && transient(err) {
		w.app.Talk("leaving the group is not confirmed (%v): it counts this member until its session ends", err)
		go w.client.Close() // Close in the background, because Close would wait for the same response.
		return
	}
	w.client.Close()
}
