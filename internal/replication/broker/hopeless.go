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
		if err := b.checkNobodyHasMore(ctx, p.ID(), w); err != nil {
			return wounds[:i], err
		}
	}
	return wounds, nil
}

// probesMax is for how many offsets of one wound each replica is asked.
const probesMax = 4096

// checkNobodyHasMore asks for the later offsets of a wound, the last one first. A gap would take their place on every replica.
func (b *Broker) checkNobodyHasMore(ctx context.Context, id kafka.TopicIDPartition, w *log.Wound) error {
	if w.IsOneBatch {
		return nil
	}
	for _, donor := range b.donors(id) {
		for at := w.To - 1; at > w.From; at -= 1 + (w.To-w.From)/probesMax {
			batches, _, err := b.o.Followers.Copy(ctx, donor, id, at, 1)
			if _, isRefusal := errors.AsType[kafka.ErrorCode](err); err != nil && !isRefusal {
				return fmt.Errorf("offset %d is not given up, since it may exist: %w", at, err)
			}
			if h, err := record.ParseHeader(batches); err == nil && h.BaseOffset < w.To && !h.IsGap() && !h.IsEmpty() {
				return fmt.Errorf("%s are not given up: broker %d has offset %d. Let it lead with `holdfast topic elect`, and recover "+
					"again. Or read its records with `holdfast log dump`, stop it, and add --without %[2]d",
					log.Lost{From: w.From, To: w.To}, donor, at)
			}
		}
	}
	return nil
}

func isTooSmallForGap(w log.Wound) bool { return w.Size < record.GapMin }

// checkNoneLeft comes after all wounds that have room for a gap were given up.
func checkNoneLeft(p *partition.Partition) error {
	small := offsetsOf(slices.DeleteFunc(p.Log().Wounds(), func(w log.Wound) bool { return !isTooSmallForGap(w) }))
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
