package resend

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/fanout"
	"holdfast/internal/ops/produce"
	"holdfast/internal/ops/scan"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// These constants limit one claim: its number of dead letters, its bytes (which the last dead letter may exceed),
// and its number of batches.
const claimRecordsMax, claimBytesMax, claimBatchesMax = 500, 4 << 20, 64

// Send resends the planned dead letters. The report counts only acknowledged records, and is valid even if an error
// is returned. If ctx is cancelled, the claim in progress is finished first.
func (p *Plan) Send(ctx context.Context) (Report, error) {
	r := p.newRun()
	err := r.sendAll(ctx)
	for i, t := range r.report.Topics {
		if planned := p.topic(t.Topic); planned != nil {
			r.report.Topics[i].OtherGroups = planned.OtherGroups
		}
	}
	r.report.GroupsUnknown, r.report.Unchecked = p.GroupsUnknown, p.Unchecked
	r.report.MaybeSent, r.report.MaybeSentUntil, r.report.Counts = p.MaybeSent, p.MaybeSentUntil, p.Counts
	return r.report, err
}

// topic returns the plan's entry for a destination topic, or nil if the plan sends nothing to that topic.
func (p *Plan) topic(name string) *Topic {
	if i := slices.IndexFunc(p.Topics, func(t Topic) bool { return t.Topic == name }); i >= 0 {
		return &p.Topics[i]
	}
	return nil
}

func (r *run) sendAll(ctx context.Context) error {
	if err := r.openLedger(ctx); err != nil {
		return err
	}
	for _, l := range r.ledger.open {
		for _, p := range l.Batches {
			if p.state == open {
				p.role = inherited
			}
		}
	}
	for partition := range r.plan.offsets.ends {
		if err := r.sendPartition(ctx, int32(partition)); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) sendPartition(ctx context.Context, partition int32) error {
	var held []*deadLetter
	size := 0
	err := r.eachSelected(ctx, partition, func(ctx context.Context, l *deadLetter) error {
		if isDue, err := r.needsClaim(ctx, l); !isDue {
			return err
		}
		held, size = append(held, l.clone()), size+l.size()
		if len(held) < claimRecordsMax && size < claimBytesMax {
			return nil
		}
		full := held
		held, size = nil, 0
		return r.send(ctx, full)
	})
	if err != nil {
		return err
	}
	return r.send(ctx, held)
}

// needsClaim reports whether a dead letter still has to be claimed and sent. If not, the dead letter is counted in
// the report. An unfinished batch that covers the dead letter is finished first.
func (r *run) needsClaim(ctx context.Context, l *deadLetter) (bool, error) {
	p := r.ledger.covering(l)
	if p != nil && p.state == sent {
		r.countCovered(p, l)
		return false, nil
	}
	if r.isSentElsewhere(ctx, l) {
		r.report.SentBefore++
		return false, nil
	}
	o := r.obstacleOf(ctx, l)
	switch {
	case o != nil:
		r.report.noteUnsent(*o, l)
	case r.plan.topic(r.destination(l)) == nil:
		r.report.noteUnsent(obstacle{Refused, "its topic was not in the plan: try again"}, l)
	case p == nil:
		return true, nil
	case p.err != nil:
		r.report.noteUnsent(obstacle{Unconfirmed, p.err.Error()}, l)
	default:
		if err := r.finish(ctx, p); err != nil {
			return false, err
		}
		return r.needsClaim(ctx, l)
	}
	return false, nil
}

func (r *run) countCovered(p *claimedBatch, l *deadLetter) {
	switch {
	case p.role == foreign:
		r.report.SentBefore++
	case p.role == inherited && p.has(l):
		r.report.countRecords(p.Topic, 1)
	default:
		r.report.Duplicates++
	}
}

// send claims and resends dead letters from one partition of the dead letter topic, in as many claims as necessary.
func (r *run) send(ctx context.Context, deadLetters []*deadLetter) error {
	for len(deadLetters) > 0 {
		if r.ledgerTopic == nil {
			if err := r.createLedger(ctx); err != nil {
				return err
			}
		}
		// Take the ledger offset before the check. The check may read the ledger further, but the claim is valid
		// only for the state that all its dead letters were checked against.
		seen := r.ledger.next
		due, err := r.stillUnclaimed(ctx, deadLetters)
		if err != nil || len(due) == 0 {
			return err
		}
		l, loads, rest := r.pack(due)
		l.Seen = seen
		won, err := r.claim(ctx, l)
		if err != nil {
			return err
		}
		if won == nil {
			deadLetters = due
			continue
		}
		if err := r.deliverOwn(ctx, won, loads); err != nil {
			return err
		}
		deadLetters = rest
	}
	return nil
}

func (r *run) stillUnclaimed(ctx context.Context, deadLetters []*deadLetter) (due []*deadLetter, _ error) {
	for _, l := range deadLetters {
		if r.ledger.covering(l) != nil {
			isDue, err := r.needsClaim(ctx, l)
			if err != nil {
				return nil, err
			}
			if !isDue {
				continue
			}
		}
		t := r.targets[r.destination(l)]
		if why := t.unacknowledged[l.origin.partition%t.partitions]; why != nil {
			r.report.noteUnsent(obstacle{Refused, why.Error()}, l)
			continue
		}
		due = append(due, l)
	}
	return due, ctx.Err()
}

// pack builds one claim from the dead letters, and returns it with the dead letters of each batch and those that
// did not fit. A duplicate of a packed dead letter also goes into `rest`, where this claim will later cover it.
func (r *run) pack(deadLetters []*deadLetter) (l *claimSet, loads [][]*deadLetter, rest []*deadLetter) {
	l = &claimSet{TopicID: r.deadLetterTopic.id[:], Ends: r.plan.offsets.ends, Partition: deadLetters[0].partition}
	index, packed, room := map[topicPartition]int{}, map[fingerprint]bool{}, []int{}
	for _, x := range deadLetters {
		t := r.targets[r.destination(x)]
		to := topicPartition{r.destination(x), x.origin.partition % t.partitions}
		i, exists := index[to]
		if packed[x.fingerprint] || exists && x.size() > room[i] || !exists && len(l.Batches) == claimBatchesMax {
			rest = append(rest, x)
			if exists && !packed[x.fingerprint] {
				room[i] = 0 // Close the batch, so that no later record overtakes this one.
			}
			continue
		}
		if !exists {
			i, index[to] = len(loads), len(loads)
			l.Batches = append(l.Batches, &claimedBatch{Topic: to.topic, Partition: to.partition})
			loads, room = append(loads, nil), append(room, t.limit-record.HeaderSize)
		}
		p := l.Batches[i]
		p.Offsets, p.Fingerprints = append(p.Offsets, x.offset), append(p.Fingerprints, x.fingerprint[:]...)
		loads[i], room[i], packed[x.fingerprint] = append(loads[i], x), room[i]-x.size(), true
	}
	return l, loads, rest
}

// claim gets a new producer id and writes the claim l to the ledger. It returns the claim as read back from the
// ledger, or nil if another run wrote a claim first.
func (r *run) claim(ctx context.Context, l *claimSet) (*claimSet, error) {
	err := r.retry(ctx, func(ctx context.Context) error {
		answer, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, r.Client)
		if err != nil {
			return err
		}
		l.Producer, l.Epoch = answer.ProducerID, answer.ProducerEpoch
		return kerr.ErrorForCode(answer.ErrorCode)
	})
	if err != nil {
		return nil, fmt.Errorf("get a producer id: %w", err)
	}
	r.claiming, r.won = l, nil
	err = r.appendEntry(context.WithoutCancel(ctx), entry{Claim: l})
	return r.won, err
}

func (r *run) deliverOwn(ctx context.Context, l *claimSet, loads [][]*deadLetter) error {
	for _, p := range l.Batches {
		p.role = own
	}
	failures, err := r.deliver(ctx, l, loads)
	var suspects [][]*deadLetter
	for i, why := range failures {
		switch deadLetters := loads[i]; {
		case why == nil:
			r.report.countRecords(l.Batches[i].Topic, len(deadLetters))
		case len(deadLetters) > 1 && isAboutRecords(why):
			suspects = append(suspects, deadLetters[:len(deadLetters)/2], deadLetters[len(deadLetters)/2:])
		default:
			r.report.noteUnsent(obstacleIn(why), deadLetters...)
		}
	}
	for _, half := range suspects {
		if err == nil {
			err = r.send(ctx, half)
		}
	}
	return err
}

// finish sends an open batch of another run, which may have crashed. Afterwards the batch has an outcome, or p.err
// is set.
func (r *run) finish(ctx context.Context, p *claimedBatch) error {
	var deadLetters []*deadLetter
	var unreadable error
	where := span{p.claim.Partition, p.Offsets[0], p.Offsets[len(p.Offsets)-1] + 1}
	err := r.eachDeadLetter(ctx, where, func(l *deadLetter) error {
		// Check the topic, so that a forged claim cannot redirect a record to another topic.
		if p.has(l) && r.destination(l) == p.Topic && len(deadLetters) < claimRecordsMax {
			deadLetters = append(deadLetters, l.clone())
		}
		return nil
	}, func(why error) { unreadable = why })
	var prints []byte
	for _, l := range deadLetters {
		prints = append(prints, l.fingerprint[:]...)
	}
	index := slices.Index(p.claim.Batches, p)
	if slices.Equal(prints, p.Fingerprints) {
		loads := make([][]*deadLetter, len(p.claim.Batches))
		loads[index] = deadLetters
		_, err := r.deliver(ctx, p.claim, loads)
		return err
	}
	if p.err = errors.Join(err, unreadable); p.err != nil {
		return ctx.Err()
	}
	// The batch is for another destination than this run's, or some of its records have been deleted from the dead
	// letter topic, so the batch cannot be rebuilt. If the remaining records were sent with the batch's producer id, the
	// leader could not tell them from the whole batch. So record the batch as abandoned, which lets a run send the
	// remaining records with a new producer id.
	return r.appendEntry(ctx, entry{Outcome: &outcome{Claim: p.claim.at, Returned: []int{index}}})
}

// deliver produces, in parallel, each batch of the claim that has dead letters in `loads`, and records the outcomes
// in the ledger. The returned slice holds an error or nil for each batch.
func (r *run) deliver(ctx context.Context, l *claimSet, loads [][]*deadLetter) ([]error, error) {
	ctx = context.WithoutCancel(ctx)
	failures := make([]error, len(loads))
	var writers fanout.Group
	for i, deadLetters := range loads {
		if len(deadLetters) > 0 {
			writers.Go(func() { failures[i] = r.write(ctx, l, l.Batches[i], deadLetters) })
		}
	}
	writers.Wait()
	o := &outcome{Claim: l.at}
	for i, why := range failures {
		switch p := l.Batches[i]; {
		case len(loads[i]) == 0:
		case why == nil:
			o.Sent = append(o.Sent, i)
		case isPermanent(why):
			o.Returned = append(o.Returned, i)
		default:
			p.err = why
			r.targets[p.Topic].unacknowledged[p.Partition] = why
		}
	}
	if len(o.Sent)+len(o.Returned) == 0 {
		return failures, nil
	}
	return failures, r.appendEntry(ctx, entry{Outcome: o})
}

// write produces one claimed batch. The broker stores it only once, however many runs send it, because it always
// has the claim's producer id and starts at sequence 0.
func (r *run) write(ctx context.Context, l *claimSet, p *claimedBatch, deadLetters []*deadLetter) error {
	by := record.Producer{ID: kafka.ProducerID(l.Producer), Epoch: kafka.ProducerEpoch(l.Epoch)}
	batch, err := buildBatch(deadLetters, by, r.Clock.Now(), r.targets[p.Topic].limit)
	if err != nil {
		return permanentError{err}
	}
	return r.withTopic(ctx, p.Topic, func(ctx context.Context, t *scan.Topic) error {
		if _, exists := t.Partitions[p.Partition]; !exists {
			return permanentError{fmt.Errorf("its topic was made anew, without partition %d: try again", p.Partition)}
		}
		_, err := produce.ProduceBatch(ctx, r.Client, t, p.Partition, batch)
		return err
	})
}

func isTooLarge(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

// isAboutRecords reports whether err is an error that a single record may have caused for its whole batch.
func isAboutRecords(err error) bool { return isTooLarge(err) || errors.Is(err, kerr.InvalidRecord) }

func obstacleIn(err error) obstacle {
	switch {
	case !isPermanent(err):
		return obstacle{Unconfirmed, err.Error()}
	case isTooLarge(err):
		return obstacle{TooLarge, err.Error()}
	case isGone(err):
		return obstacle{TopicGone, err.Error()}
	}
	return obstacle{Refused, err.Error()}
}
