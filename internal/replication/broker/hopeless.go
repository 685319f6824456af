package broker

import (
	"context"
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// hopeless are the first of some wounds that no replica fills: the ledger must name no others. The error says why
// the next one cannot be given up.
func (b *Broker) hopeless(ctx context.Context, p *partition.Partition, wounds []log.Wound) ([]log.Wound, error) {
	for i := range wounds {
		w := &wounds[i]
		err := b.fill(ctx, p, w)
		if err == nil || ctx.Err() != nil { // no time to ask is no answer
			return wounds[:i], ctx.Err()
		}
		if unfit, is := errors.AsType[*unfitError](err); is {
			return wounds[:i], heldBy(unfit.donor, log.Lost{From: w.From, To: w.To}, unfit.Error())
		}
		if err := b.checkNobodyHas(ctx, p.ID(), log.Lost{From: w.From, To: w.To}); err != nil {
			return wounds[:i], err
		}
	}
	return wounds, nil
}

// errHeld: another replica has records that a gap would replace.
var errHeld = errors.New("not given up")

func heldBy(donor kafka.BrokerID, lost log.Lost, what string) error {
	return fmt.Errorf("the damage at %s is %w: %s. Let it lead with `holdfast topic elect` and --leader %d, and recover again. "+
		"If that fails too, save its records with `holdfast log dump`, stop it, and add --without %[4]d", lost, errHeld, what, donor)
}

func (b *Broker) checkNobodyHas(ctx context.Context, id kafka.TopicIDPartition, lost ...log.Lost) error {
	for _, x := range lost {
		for _, donor := range b.donors(id) {
			if err := b.checkLacks(ctx, donor, id, x); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkLacks makes sure that a replica has no record of some offsets: a gap would take their place there, too. An older version does
// not say how much it lacks, and is asked for each offset.
func (b *Broker) checkLacks(ctx context.Context, donor kafka.BrokerID, id kafka.TopicIDPartition, lost log.Lost) error {
	for at := lost.From; at < lost.To; {
		batches, _, err := b.o.Followers.Copy(ctx, donor, id, at, 1)
		if _, isRefusal := errors.AsType[kafka.ErrorCode](err); err != nil && !isRefusal {
			return fmt.Errorf("offset %d is not given up, since it may exist: %w", at, err)
		}
		next := lacksUpTo(at, batches, err)
		if next <= at {
			return heldBy(donor, lost, fmt.Sprintf("broker %d has offset %d", donor, at))
		}
		at = next
	}
	return nil
}

// lacksUpTo reads a replica's answer to the question for an offset.
func lacksUpTo(asked kafka.Offset, batches []byte, refusal error) kafka.Offset {
	if refused, is := errors.AsType[*partition.RefusedError](refusal); is && refused.LacksUpTo != 0 {
		return refused.LacksUpTo
	}
	h, err := record.ParseHeader(batches)
	switch {
	case err != nil:
		return asked + 1
	case h.IsGap() || h.IsEmpty():
		return h.End()
	}
	return h.BaseOffset
}

// offsetsOf joins those of wounds that follow each other.
func offsetsOf(wounds []log.Wound) (lost log.Losses) {
	for _, w := range wounds {
		if last := len(lost) - 1; last >= 0 && lost[last].To == w.From {
			lost[last].To = w.To
		} else {
			lost = append(lost, log.Lost{From: w.From, To: w.To})
		}
	}
	return lost
}
