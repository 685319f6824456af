package repair

import (
	"context"
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// remake rewrites the segment that holds the corrupt range w with batches from the replica on broker `from`. If
// either replica has removed tombstones, further segments are rewritten too. The argument `donor` is the compaction
// state that the other replica reported last.
func (b *Repairer) remake(ctx context.Context, p *partition.Partition, w *log.Wound, from kafka.BrokerID,
	donor compaction.PeerState) error {
	r, err := beginRemake(p, w, donor)
	if err != nil {
		return err
	}
	defer r.Abandon()
	// Batches that the other replica cannot read may be taken from the local log. That is unsafe if one replica may
	// still have values whose tombstones the other has removed.
	mayMix := max(donor.Reaped, p.Log().CompactionState().Reaped) <= r.Remaining().From
	for left := r.Remaining(); left.From < left.To; {
		batches, donorState, err := b.o.Followers.Copy(ctx, from, p.ID(), left.From, MendBytes)
		if errors.Is(err, kafka.ErrKafkaStorageError) && mayMix {
			batches, err = ownBatches(p.Log(), left, 1)
			donorState = donor
		}
		if err == nil {
			donor = donorState
			err = r.AddCopy(batches, donorState)
		}
		if err != nil {
			return err
		}
		next := r.Remaining()
		if next.From <= left.From {
			return fmt.Errorf("broker %d has sent nothing for offset %d", from, left.From)
		}
		left = next
	}
	return r.Replace()
}

func beginRemake(p *partition.Partition, w *log.Wound, donor compaction.PeerState) (*log.Rewrite, error) {
	if closed := p.Log().Closed(); len(closed) == 0 || closed[len(closed)-1].End < max(w.To, p.Log().CompactionState().Reaped) {
		if err := p.CloseSegment(p.Log().Writes()); err != nil {
			return nil, err
		}
	}
	r, err := p.Log().Remake(w, donor)
	if err != nil {
		return nil, err
	}
	if end := r.Remaining().To; end > p.Offsets().HighWatermark {
		r.Abandon()
		return nil, fmt.Errorf("the segment up to %d is not committed yet", end)
	}
	return r, nil
}

// ownBatches reads about maxBytes of verified batches in the given offset range from the local log. A first batch
// that is larger than maxBytes is returned whole.
func ownBatches(l *log.Log, of log.Lost, maxBytes int) ([]byte, error) {
	rng, err := l.ReadVerified(of.From, of.To, maxBytes, true)
	if err != nil || rng.Source == nil {
		return nil, err
	}
	defer rng.Source.Release()
	batch := make([]byte, rng.Length)
	return batch, rng.Source.ReadConfirmed(batch, rng.Position)
}
