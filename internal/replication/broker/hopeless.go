package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// hopeless are the first of some wounds that no replica fills and a gap can: the ledger must name no others. The error says why
// the next one cannot be given up.
func (b *Broker) hopeless(ctx context.Context, p *partition.Partition, wounds []log.Wound, chosen log.Outcome) ([]log.Wound, error) {
	for i := range wounds {
		w := &wounds[i]
		err := b.fill(ctx, p, w)
		if err == nil || ctx.Err() != nil { // no time to ask is no answer
			return wounds[:i], ctx.Err()
		}
		if unfit, is := errors.AsType[*unfitError](err); is {
			return wounds[:i], fmt.Errorf("offset %d is not given up: %w. Read them there with `holdfast log dump`; "+
				"then stop that broker, and add --without %d", w.From, unfit, unfit.donor)
		}
		if _, err := p.Log().Gap(w, "", chosen); err != nil {
			return wounds[:i], err
		}
		for _, donor := range b.donors(p.ID()) {
			if err := b.checkLacks(ctx, donor, p.ID(), log.Lost{From: w.From, To: w.To}); err != nil {
				return wounds[:i], err
			}
		}
	}
	return wounds, nil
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
			return fmt.Errorf("the damage at %s is not given up: broker %d has offset %d. Let it lead with `holdfast topic elect`, and "+
				"recover again. Or read its records with `holdfast log dump`, stop it, and add --without %[2]d", lost, donor, at)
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

func isTooSmallForGap(w log.Wound) bool { return w.Size < record.GapMin }

// checkNoneLeft comes after all wounds that have room for a gap were given up.
func checkNoneLeft(p *partition.Partition) error {
	small := offsetsOf(slices.DeleteFunc(p.Log().Destroyed(), func(w log.Wound) bool { return !isTooSmallForGap(w) }))
	if len(small) == 0 {
		return nil
	}
	return fmt.Errorf("all was given up but %s: a batch of fewer than %d bytes is %w. Move readers past it with `holdfast group seek`",
		small, record.GapMin, record.ErrGapSize)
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
