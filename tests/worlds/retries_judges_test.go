package worlds_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/ops/resend"
)

// judgeIsolation checks that an uncommitted record was not delivered under read_committed. The delivery's time is
// only known to be after the record was sent and after its consumer started.
func (x *retries) judgeIsolation(r *kgo.Record, j job, born time.Time) {
	since := slices.MaxFunc([]time.Time{j.sent, born}, time.Time.Compare)
	if !r.Attrs.IsTransactional() || x.isolation.couldBe("read_uncommitted", since, time.Now()) {
		return
	}
	if j.committing.IsZero() {
		x.w.fail("%v is delivered under read_committed, and is not committed", placeOf(r))
	}
	x.w.tried("read committed")
}

// judgePauses checks the retry backoff between deliveries. It uses only attempts whose acknowledgement was
// confirmed, because a deposed leader may deliver early but cannot confirm.
func (x *retries) judgePauses() {
	for p, all := range x.attempts {
		confirmed := slices.DeleteFunc(slices.Clone(all), func(a *attempt) bool { return !a.isConfirmed })
		for i := 1; i < len(confirmed); i++ {
			before, next := confirmed[i-1], confirmed[i]
			if before.answer != kgo.AckRelease {
				x.w.fail("%v comes again at %s, after its answer %d was confirmed", p, x.w.stamp(next.at), before.answer)
			}
			first := time.Duration(x.backoff.lowest(before.at, next.at)) * time.Millisecond
			pause := min(first<<max(0, min(before.count, next.count-1)-1), pauseMost)
			if next.at.Sub(before.at) < pause {
				x.w.fail("%v was released at %s, and comes again at %s, in its pause of %v",
					p, x.w.stamp(before.at), x.w.stamp(next.at), pause)
			}
			if pause > 0 {
				x.w.tried("pause")
			}
		}
	}
}

// deadLetter is a parsed record of a dead letter topic.
type deadLetter struct {
	of      place
	value   string
	count   int
	written time.Time
}

func (x *retries) readLetters(ctx context.Context, topic string) (letters []deadLetter, _ error) {
	c, err := x.w.main.readOnce(ctx, topic, 0)
	for _, r := range c.records {
		told := map[string]string{}
		for _, h := range r.Headers {
			told[h.Key] = string(h.Value)
		}
		number := func(name string) int {
			n, err := strconv.Atoi(told["__dlq.errors."+name])
			if err != nil {
				x.w.fail("the letter at %v lacks its %s", placeOf(r), name)
			}
			return n
		}
		letters = append(letters, deadLetter{of: place{told["__dlq.errors.topic"], int32(number("partition")), int64(number("offset"))},
			value: string(r.Value), count: number("delivery.count"), written: r.Timestamp})
	}
	return letters, err
}

// queueContent is the committed records of the share group's topics, and the dead letters that were read after
// them.
type queueContent struct {
	jobs    []*kgo.Record
	letters map[string][]deadLetter // by dead letter topic
}

func (x *retries) read(ctx context.Context) (c queueContent, err error) {
	for _, topic := range []string{tasksTopic, bookingsTopic} {
		for partition := range partitionsOf[topic] {
			got, err := x.w.main.readOnce(ctx, topic, partition)
			if err != nil {
				return c, err
			}
			c.jobs = append(c.jobs, got.records...)
		}
	}
	c.letters = map[string][]deadLetter{}
	for _, topic := range letterTopics {
		if c.letters[topic], err = x.readLetters(ctx, topic); err != nil {
			return c, err
		}
	}
	return c, nil
}

// judgeEnds checks that each record that was dead-lettered or dropped failed for a reason that the manual allows.
func (x *retries) judgeEnds(finished time.Time) {
	var c queueContent
	x.w.insist("read the jobs and their letters", func(ctx context.Context) (err error) {
		c, err = x.read(ctx)
		return err
	})
	if err := x.checkSentBack(c, nil); err != nil {
		x.w.fail("%v", err)
	}
	letters := map[place][]deadLetter{}
	for _, topic := range letterTopics {
		for _, l := range c.letters[topic] {
			letters[l.of] = append(letters[l.of], l)
		}
	}
	for _, r := range c.jobs {
		p := placeOf(r)
		for _, l := range letters[p] {
			if _, isAllowed := x.finalFailureAt(r, x.writtenAt(l)); !isAllowed || l.value != string(r.Value) {
				x.w.fail("%v is a dead letter at %s for no reason of its own: job %s, delivery %d",
					p, x.w.stamp(l.written), l.value, l.count)
			}
			x.w.tried("dead letter")
		}
		if len(letters[p]) > 0 || slices.ContainsFunc(x.attempts[p], func(a *attempt) bool { return a.answer == kgo.AckAccept }) {
			continue
		}
		switch at, isAllowed := x.finalFailureAt(r, finished); {
		case !isAllowed:
			x.w.fail("%v is given up for no reason of its own", p)
		case !x.letterTopicName.couldBe("", at, finished):
			x.w.fail("%v is given up, although the group has had a dead letter topic since it failed at %s", p, x.w.stamp(at))
		}
		x.w.tried("given up")
	}
}

// writtenAt returns a dead letter's timestamp, or the time of the delivery that it names if that is later. The timestamp is the
// cluster time, which is too early for a moment after heartbeats were delayed.
func (x *retries) writtenAt(l deadLetter) time.Time {
	attempts := x.attempts[l.of]
	if i := slices.IndexFunc(attempts, func(a *attempt) bool { return a.count == l.count }); i >= 0 && attempts[i].at.After(l.written) {
		return attempts[i].at
	}
	return l.written
}

// finalFailureAt returns the earliest time at which a record may have failed permanently, and whether that was no
// later than `limit`.
func (x *retries) finalFailureAt(r *kgo.Record, limit time.Time) (_ time.Time, isAllowed bool) {
	var times []time.Time
	since := r.Timestamp // The record's last delivery attempt did not begin before this time.
	for _, a := range x.attempts[placeOf(r)] {
		switch isLast := a.count >= x.limit.lowest(a.at, a.at.Add(lockMost)); {
		case a.answer == kgo.AckReject, isLast && a.answer != kgo.AckAccept:
			times = append(times, a.at)
		case a.isConfirmed && a.at.Before(limit) && len(times) == 0:
			since = a.at
		}
	}
	for _, at := range x.disruptions {
		if !at.Before(since) {
			times = append(times, at.Add(-headStart))
		}
	}
	if len(times) == 0 {
		return time.Time{}, false
	}
	first := slices.MinFunc(times, time.Time.Compare)
	return first, !first.After(limit.Add(time.Millisecond)) // A dead letter's timestamp is rounded down to milliseconds.
}

// resend resends the dead letters of a topic while a concurrent resend is killed, and checks that the records
// reported as sent have arrived.
func (x *retries) resend(topic string, dice *rand.Rand) {
	var report resend.Report
	send := func(ctx context.Context, c *ops.Conn) (resend.Report, error) {
		// Force is needed because the jobs of aborted transactions also become dead letters.
		plan, err := resend.Prepare(ctx, c, resend.Request{Group: retriesGroup, From: topic, Force: true})
		if err != nil {
			return resend.Report{}, err
		}
		return plan.Send(ctx)
	}
	var rival sync.WaitGroup
	lives, rivalDice := between(dice, 10*time.Millisecond, 150*time.Millisecond), diceOf(dice.Uint64(), "rival")
	rival.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), lives)
		defer cancel()
		err := x.w.main.runOnce(ctx, rivalDice, func(ctx context.Context, c *ops.Conn) error {
			// Close the client, because after a plain Ctrl-C the command would finish its current batch.
			defer context.AfterFunc(ctx, c.Client.Close)()
			_, err := send(ctx, c)
			return err
		})
		x.w.note("operator: a resend from %s, to be killed after %v, has ended: %v", topic, lives, err)
	})
	<-time.After(between(dice, 0, 2*lives))
	x.w.main.operate("resend from "+topic, dice, func(ctx context.Context, c *ops.Conn) (err error) {
		if report, err = send(ctx, c); err == nil && !report.IsWhole() {
			err = fmt.Errorf("it has left %+v, and not read %+v", report.LeftLetters, report.Unread)
		}
		return err
	})
	rival.Wait()
	x.w.note("operator: the resend says %+v", report)
	called := int(report.Jobs + report.SentBefore + report.Duplicates)
	if called == 0 {
		return
	}
	// Retry, because the read may hit a deposed leader.
	x.w.insist("the letters that are called sent are in their topics once", func(ctx context.Context) error {
		c, err := x.read(ctx)
		if err != nil {
			return err
		}
		if len(c.letters[topic]) < called {
			return fmt.Errorf("%s has %d letters, and %d are called sent", topic, len(c.letters[topic]), called)
		}
		return x.checkSentBack(c, c.letters[topic][:called])
	})
	x.w.tried("sent back")
}

// checkSentBack requires a new record for each dead letter in `sent`, and allows one for every other dead letter.
// Dead letters of the same original record may be resent as one.
func (x *retries) checkSentBack(c queueContent, sent []deadLetter) error {
	copies, least, most := map[string]int{}, map[string]int{}, map[string]int{}
	for _, r := range c.jobs {
		if !r.Attrs.IsTransactional() {
			copies[string(r.Value)]++
		}
	}
	seen := map[place]bool{}
	for _, l := range sent {
		if !seen[l.of] {
			least[l.value]++
		}
		seen[l.of] = true
	}
	for _, letters := range c.letters {
		for _, l := range letters {
			most[l.value]++
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for value, j := range x.jobs {
		back := copies[value]
		if j.topic == tasksTopic {
			back = max(0, back-1) // The first occurrence is the original record.
		}
		if back < least[value] || back > most[value] {
			return fmt.Errorf("job %s was sent back %d times; it has %d letters, and %d are called sent",
				value, back, most[value], least[value])
		}
	}
	return nil
}
