package repair

import (
	"context"
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// unrepairable tries to repair the given corrupt ranges in order, and returns the leading ranges that no replica
// can repair. Only those may be recorded as lost. The error explains why the next range must not be dropped, and is
// nil if that range was repaired.
func (b *Repairer) unrepairable(ctx context.Context, p *partition.Partition, corrupt []log.Wound) ([]log.Wound, error) {
	for i := range corrupt {
		w := &corrupt[i]
		err := b.fill(ctx, p, w)
		// Stop if the range was repaired. Also stop if ctx has ended, because a canceled request does not prove
		// that the records are gone.
		if err == nil || ctx.Err() != nil {
			return corrupt[:i], ctx.Err()
		}
		if unfit, is := errors.AsType[*unfitError](err); is {
			return corrupt[:i], heldByError(unfit.donor, log.Lost{From: w.From, To: w.To}, unfit.Error())
		}
		if err := b.checkAllLack(ctx, p.ID(), log.Lost{From: w.From, To: w.To}); err != nil {
			return corrupt[:i], err
		}
	}
	return corrupt, nil
}

func heldByError(donor kafka.BrokerID, lost log.Lost, what string) error {
	return fmt.Errorf("the damage at %s is not given up: %s. Let it lead with `holdfast topic elect` and --leader %d, and recover again. "+
		"If that fails too, save its records with `holdfast log dump`, stop it, and add --without %[3]d", lost, what, donor)
}

// checkAllLack returns an error unless every other replica confirms that it has none of the lost records. Replicas
// that are not live must confirm too, because they would copy the gap over their records when they return.
func (b *Repairer) checkAllLack(ctx context.Context, id kafka.TopicIDPartition, lost ...log.Lost) error {
	_, state, exists := b.stateOf(id)
	if !exists {
		return kafka.ErrUnknownTopicOrPartition
	}
	for _, replica := range state.Replicas {
		if replica == b.o.Self {
			continue
		}
		for _, x := range lost {
			if err := b.checkLacks(ctx, replica, id, x); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkLacks returns an error unless the given replica confirms that it has no record in the range `lost`. A gap on
// the leader would replace such a record on that replica too.
func (b *Repairer) checkLacks(ctx context.Context, replica kafka.BrokerID, id kafka.TopicIDPartition, lost log.Lost) error {
	for at := lost.From; at < lost.To; {
		next, err := b.o.Followers.LacksUpTo(ctx, replica, id, at)
		// The error is not wrapped, so that its Kafka error code does not become the reply to the operator's
		// request.
		if err != nil {
			return fmt.Errorf("offset %d is not given up, since it may exist: broker %d does not say that it lacks it (%s). Try again. "+
				"If it never will, save its records with `holdfast log dump`, stop it, "+
				"and add --without %[2]d", at, replica, err.Error())
		}
		if next <= at {
			return heldByError(replica, lost, fmt.Sprintf("broker %d has offset %d", replica, at))
		}
		at = next
	}
	return nil
}

// offsetsOf returns the offsets of the corrupt ranges, with adjacent ranges merged.
func offsetsOf(corrupt []log.Wound) (lost log.Losses) {
	for _, w := range corrupt {
		if last := len(lost) - 1; last >= 0 && lost[last].To == w.From {
			lost[last].To = w.To
		} else {
			lost = append(lost, log.Lost{From: w.From, To: w.To})
		}
	}
	return lost
}
