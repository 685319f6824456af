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
	"holdfast/internal/ops/shares"
	"holdfast/internal/platform/shell"
)

const (
	// takenMax is how many records a worker holds at once.
	takenMax = 500
	// takeWait is short because one broker is asked at a time, and an idle one keeps the others waiting.
	takeWait = 100 * time.Millisecond
	// finishMax is how long a worker goes on writing what it holds after Ctrl-C.
	finishMax = 2 * time.Second
	// renewalsPerLock leaves time for a renewal that is slow.
	renewalsPerLock = 3
	renewalMin      = 100 * time.Millisecond
)

// work is consume as a member of a share group. A record that is taken and given back has used up an attempt, so it takes
// no more than -n has left. A client's limit is fixed: when less is left, another client goes on, with half of that.
func (c *consuming) work(ctx context.Context, opts []kgo.Opt) error {
	most := int64(takenMax)
	if c.left > 0 {
		most = min(most, c.left)
	}
	if c.exec != nil {
		most = 1
	}
	for ; c.left != 0 && ctx.Err() == nil; most = max(1, c.left/2) {
		w := &worker{consuming: c}
		var err error
		w.client, err = kgo.NewClient(append(slices.Clip(opts), kgo.ShareGroup(c.o.shareGroup), kgo.ConsumeTopics(c.chosen...),
			kgo.ShareMaxRecords(int32(most)), kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(takeWait),
			kgo.ShareAckCallback(w.acks.note), kgo.WithHooks(&w.intake))...)
		if err != nil {
			return failure.Usagef("%v", err)
		}
		for err == nil && ctx.Err() == nil && (c.left < 0 || c.left >= most) {
			err = w.take(ctx, int(most))
		}
		w.leave(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

// worker is one membership of a share group.
type worker struct {
	*consuming
	client *kgo.Client
	acks   refusals
	intake intake
}

// refusals remembers the first acknowledgement that has failed. The client tells from a goroutine of its own.
type refusals struct {
	mu    sync.Mutex
	first error
}

func (r *refusals) note(_ *kgo.Client, results kgo.ShareAckResults) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.first = display.CmpOr(r.first, results.Error())
}

func (r *refusals) take() (first error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first, r.first = r.first, nil
	return first
}

// take polls once. After an error nobody may poll again: the client would accept what was not written.
func (w *worker) take(ctx context.Context, most int) error {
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

func (w *worker) handle(ctx context.Context, records []*kgo.Record) error {
	if w.exec != nil {
		return w.execute(ctx, records[0]) // it has polled for one
	}
	return w.writeOut(ctx, records)
}

func (w *worker) renewalPause(r *kgo.Record) time.Duration {
	return max(r.AcquisitionDeadline().Sub(w.app.Streams.Clock.Now())/renewalsPerLock, renewalMin)
}

// writeOut accepts each record when the kernel has it, and keeps the locks of the others while stdout is slow.
func (w *worker) writeOut(ctx context.Context, records []*kgo.Record) error {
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
			w.app.Talk("stdout takes nothing: %d record(s) go back to the group", len(records))
			return ctx.Err()
		}
	}
	return nil
}

// write tells the result of each record, up to the first that fails. It may outlive the run in a write that never returns.
func (w *worker) write(ctx context.Context, records []*kgo.Record, written chan<- error) {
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

// renew waits for the answer: an acceptance that overtook it would be sent twice, and refused.
func (w *worker) renew(ctx context.Context, records []*kgo.Record) {
	if w.forbidsRenewal {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, commitMax)
	defer cancel()
	w.client.MarkAcks(kgo.AckRenew, records...)
	_ = w.client.FlushAcks(ctx) // a lock that was lost shows when its record is accepted
}

// confirm waits for the answers to the acceptances, also after Ctrl-C: what is on stdout should not come again.
func (w *worker) confirm(ctx context.Context) error {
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

// lockAdvice is empty unless a lock was lost in a group that forbids renewals. It asks anew, as that may have been set meanwhile.
func (w *worker) lockAdvice(ctx context.Context, refusal error) string {
	if !errors.Is(refusal, kerr.InvalidRecordState) {
		return ""
	}
	group := w.o.shareGroup
	if s := shares.SettingsOf(ctx, w.client, group)[group]; s.Err == nil {
		w.forbidsRenewal = s.ForbidsRenewal
	}
	if !w.forbidsRenewal {
		return ""
	}
	return fmt.Sprintf(". The group has share.renew.acknowledge.enable=false, so a job has to end within one lock: "+
		"raise its share.record.lock.duration.ms, or run `%s`",
		shell.Holdfast("group config set", group, "share.renew.acknowledge.enable=true"))
}

// leave releases what the worker still holds.
func (w *worker) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveMax)
	defer cancel()
	if err := w.client.LeaveGroupContext(ctx); err != nil && transient(err) { // a refusal means that this run is no member
		w.app.Talk("leaving the group is not confirmed (%v): it counts this member until its session ends", err)
		go w.client.Close() // it would wait for the same answer
		return
	}
	w.client.Close()
}
