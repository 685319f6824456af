package coordruntime

import (
	"fmt"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
)

// pieceBytes is how many bytes of the log are read at a time during a load.
const pieceBytes = 1 << 20

// scanPiece calls fn, in log order, with the records, transaction markers and gaps in about pieceBytes of the offset
// range [from, to), and returns the offset at which to continue. fn may retain its argument. A read error is reported
// to the partition, so that corruption is repaired from another replica. Nothing else might find the corruption,
// because no client reads this log and the scrub skips the active segment.
func scanPiece(p *partition.Partition, from, to kafka.Offset, fn func(effect.Stored) error) (kafka.Offset, error) {
	batches, end, err := readBatches(p, from, to)
	if err != nil {
		p.ReportUnreadable(err)
		return from, err
	}
	for len(batches) > 0 {
		h, err := record.ParseHeader(batches)
		if err == nil && h.Size() > len(batches) {
			err = record.ErrTruncated
		}
		if err == nil {
			err = EachOf(batches[:h.Size()], h, fn)
		}
		if err != nil {
			return from, fmt.Errorf("read %s-%d at %d: %w", p.Topic(), p.ID().Partition, h.BaseOffset, err)
		}
		batches = batches[h.Size():]
	}
	return end, nil
}

// EachOf verifies the batch b, whose header is h, and calls fn with each record, or with the batch's transaction
// marker or gap.
func EachOf(b []byte, h record.Header, fn func(effect.Stored) error) error {
	if err := record.Verify(b); err != nil {
		return err
	}
	stored := effect.Stored{LeaderEpoch: h.LeaderEpoch}
	if h.IsGap() {
		stored.Kind, stored.Offset = effect.Gap, h.BaseOffset
		return fn(stored)
	}
	if h.Attributes.Transactional() {
		stored.Kind, stored.Producer = effect.Transactional, effect.Producer{ID: h.ProducerID, Epoch: h.ProducerEpoch}
	}
	return record.Iterate(b, 0, func(r record.Record) error {
		stored.Offset, stored.Timestamp = r.Offset, r.Timestamp
		if !h.Attributes.Control() {
			stored.Key, stored.Value = r.Key, r.Value
			return fn(stored)
		}
		marker, isMarker, err := record.ParseEndTxn(r.Key, r.Value)
		if !isMarker {
			return err
		}
		stored.Kind = effect.AbortMarker
		if marker.Commit {
			stored.Kind = effect.CommitMarker
		}
		return fn(stored)
	})
}

// readBatches reads whole batches in the offset range [from, to) from one segment, and returns them with their end
// offset. The buffer is newly allocated, so the caller may retain parts of it.
func readBatches(p *partition.Partition, from, to kafka.Offset) ([]byte, kafka.Offset, error) {
	rng, err := p.Log().ReadVerified(from, to, pieceBytes, true)
	if err != nil {
		return nil, from, err
	}
	if rng.Source == nil {
		return nil, from, fmt.Errorf("load %s-%d: nothing to read at %d, the log ended at %d", p.Topic(), p.ID().Partition, from, to)
	}
	defer rng.Source.Release()
	b := make([]byte, rng.Length)
	if n, err := rng.Source.ReadAt(b, rng.Position); n < len(b) {
		return nil, from, fmt.Errorf("load %s-%d at %d: %w", p.Topic(), p.ID().Partition, from, err)
	}
	return b, rng.End, nil
}
